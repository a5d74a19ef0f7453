//! Raises `LimitNPROC` of a VPN server that has a gate, or whose limit counts jeton's own threads.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_openvpn::findings::{
    ServerInspection, TASK_LIMIT_MIN, TASK_LIMIT_SETTING, is_task_limit_low,
};
use jeton_openvpn::server::VpnServer;
use rustix::process::geteuid;

use super::confinement::Confinement;
use super::server_file::WRITABLE;
use crate::host::plan::{ChangeKind, PlanStep};
use crate::host::{systemd, wording};

/// jeton's drop-in file for the unit of a VPN server.
pub(crate) struct TaskLimitDropIn {
    pub(crate) path: PathBuf,
}

impl TaskLimitDropIn {
    pub(crate) fn new(unit: &str) -> Self {
        Self { path: format!("/etc/systemd/system/{unit}.service.d/jeton-gate.conf").into() }
    }

    /// Returns the file if `server` needs it. If the file exists, a low limit is the administrator's
    /// choice.
    pub(crate) fn missing(
        server: &VpnServer,
        confinement: &Confinement,
        has_gate: bool,
    ) -> Option<Self> {
        let file = Self::new(confinement.unit.as_ref()?);
        let gate_user = ServerInspection::account(server).filter(|_| has_gate).map(|it| it.user);
        let is_limited = is_too_low(confinement, gate_user);
        (is_limited && geteuid().is_root() && !file.path.exists()).then_some(file)
    }

    pub(crate) fn step(&self) -> PlanStep {
        let line = format!("{TASK_LIMIT_SETTING}  # OpenVPN exits if it cannot start a script");
        let path = self.path.display();
        PlanStep::new(
            ChangeKind::RaiseTaskLimit,
            format!("create {path}:{}", wording::indented([line])),
        )
        .briefly(format!("raise OpenVPN's task limit in {path}"))
    }

    /// Writes the file. It takes effect when the server restarts.
    pub(crate) fn install(&self) -> Result<(), Failure> {
        let text = format!(
            "# From `jeton setup`. OpenVPN exits if its user has too many threads to start a script.\n\
             [Service]\n{TASK_LIMIT_SETTING}\n"
        );
        durable::create_dirs(durable::parent(&self.path), 0o755)
            .and_then(|()| durable::replace(&self.path, 0o644, text.as_bytes()))
            .map_err(Failure::cannot("create", &self.path, WRITABLE))?;
        systemd::run(&["daemon-reload"], &[])
    }
}

/// Returns `true` if the limit can stop the gate of `gate_user`, or any script in an unprivileged
/// container. There, the threads of jeton's root services count toward the limit of the server.
fn is_too_low(confinement: &Confinement, gate_user: Option<u32>) -> bool {
    confinement.sandbox.task_limit.is_some_and(|limit| {
        confinement.is_in_user_namespace && limit < TASK_LIMIT_MIN
            || gate_user.is_some_and(|user| is_task_limit_low(limit, user))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::sandbox::UnitSandbox;

    #[test]
    fn raises_a_limit_below_256_for_an_unprivileged_gate_or_container() {
        for (limit, gate_user, is_in_user_namespace, expected) in [
            (255, Some(1), false, true),
            (256, Some(1), true, false),
            (10, Some(0), false, false),
            (10, None, false, false),
            (10, None, true, true),
        ] {
            let sandbox = UnitSandbox::parse(&format!("LimitNPROCSoft={limit}"));
            let confinement =
                Confinement { is_in_user_namespace, sandbox, ..Confinement::default() };
            assert_eq!(is_too_low(&confinement, gate_user), expected, "{limit} {gate_user:?}");
        }
    }
}
