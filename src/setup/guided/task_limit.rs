//! Raises `LimitNPROC` of a VPN server that has a gate.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_openvpn::findings::{ServerInspection, TASK_LIMIT_SETTING, is_task_limit_low};
use jeton_openvpn::server::VpnServer;
use rustix::process::geteuid;

use super::confinement::Confinement;
use super::server_file::WRITABLE;
use super::{systemd, wording};

/// jeton's drop-in file for the unit of a VPN server.
pub(super) struct TaskLimitDropIn {
    pub(super) path: PathBuf,
}

impl TaskLimitDropIn {
    pub(super) fn new(unit: &str) -> Self {
        Self { path: format!("/etc/systemd/system/{unit}.service.d/jeton-gate.conf").into() }
    }

    /// Returns the file if `server` needs it for a gate. If the file exists, a low limit is the
    /// administrator's choice.
    pub(super) fn missing(server: &VpnServer, confinement: &Confinement) -> Option<Self> {
        let file = Self::new(confinement.unit.as_ref()?);
        let is_limited = is_task_limit_low(
            confinement.sandbox.task_limit?,
            ServerInspection::account(server)?.user,
        );
        (is_limited && geteuid().is_root() && !file.path.exists()).then_some(file)
    }

    pub(super) fn step(&self) -> String {
        let line = format!("{TASK_LIMIT_SETTING}  # OpenVPN exits if it cannot start the gate");
        format!("create {}:{}", self.path.display(), wording::indented([line]))
    }

    /// Writes the file. It takes effect when the server restarts.
    pub(super) fn install(&self) -> Result<(), Failure> {
        let text = format!(
            "# From `jeton setup`. OpenVPN exits if its user has too many threads to start the gate.\n\
             [Service]\n{TASK_LIMIT_SETTING}\n"
        );
        durable::create_dirs(durable::parent(&self.path), 0o755)
            .and_then(|()| durable::replace(&self.path, 0o644, text.as_bytes()))
            .map_err(Failure::cannot("create", &self.path, WRITABLE))?;
        systemd::run(&["daemon-reload"], &[])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raises_a_limit_below_256_unless_the_user_is_root() {
        for (limit, user, expected) in [(255, 1, true), (256, 1, false), (10, 0, false)] {
            assert_eq!(is_task_limit_low(limit, user), expected, "{limit} {user}");
        }
    }
}
