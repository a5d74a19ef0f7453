//! Checks that a server asks `jeton gate`, and that the gate can answer.

use std::path::{Path, PathBuf};

use jeton_core::os::acl::READ;
use jeton_core::os::file_version::FileStamp;

use super::permissions::{cannot_run, open_up};
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::Pairing;
use crate::findings::reading::inspection::ServerInspection;
use crate::server::{ControlChannelKind, KeyHandover, VpnServer};

/// Where `jeton gate` looks for its rules by default.
pub const GATE_RULES: &str = "/var/cache/jeton/gate.rules";

/// The name of root's copy of the gate's rules, in the working directory of the server.
///
/// The service cannot write there, and the SELinux and AppArmor policies for OpenVPN let the gate
/// read below `/etc/openvpn`. Neither is true of [`GATE_RULES`].
pub const ROOT_RULES: &str = "jeton-gate.rules";

/// After how many seconds `jeton gate` takes its rules for out of date, by default.
const RULES_AGE_MAX_S: u64 = 60;

/// The end of a cause that says why revoking has no effect.
pub(super) const REVOKED_DEVICES_CONNECT: &str = "so revoked devices still connect";

/// The remedy for a server with a `tls-crypt-v2-verify` of its own, which a further line would drop.
const SHARE_THE_LINE: &str = "run `jeton setup`, and restart the server. The gate then checks \
                              jeton's keys, and hands all others to the server's own command";

/// Returns why the gate would not refuse a revoked device. The node writes the rules to `written`.
pub(super) fn check(inspection: &ServerInspection, written: Option<&Path>) -> Option<VpnFinding> {
    let server = &inspection.server;
    server.control_key(ControlChannelKind::CryptV2)?;
    if let Some(finding) = command_cannot_run(inspection) {
        return Some(finding);
    }
    if !server.asks_gate() {
        return Some(missing(server, written));
    }

    // A script passes its own arguments to the gate, and a container has its own users.
    let is_script = server.gate.command.as_ref()?.value.len() < 2;
    if is_script || server.mounted_at.is_some() {
        return None;
    }

    // Beside the default file, the gate reads the rules that root keeps.
    let rules = gate_rules(server)?;
    let root_rules = server.path_while_running(ROOT_RULES);
    if rules == server.path_while_running(GATE_RULES)
        && root_rules.is_file()
        && rules_unread(server, &root_rules, written).is_none()
    {
        return None;
    }
    rules_unread(server, &rules, written)
}

/// Reports a profile that the server refuses because `tls-crypt-v2-verify` cannot run, whether that
/// command is the gate or not.
pub(in crate::findings) fn check_profile(pair: &Pairing<'_>) -> Option<VpnFinding> {
    if pair.client.wrapping_key.is_none() && !pair.client.options.has("tls-crypt-v2") {
        return None;
    }
    command_cannot_run(pair.side.inspection)
}

/// Reports a `tls-crypt-v2-verify` of the administrator's that also judges jeton's keys, or that
/// jeton's line overrides. Only a handshake shows what the command answers, so this is a warning.
pub(in crate::findings) fn own_key_check(server: &VpnServer) -> Option<VpnFinding> {
    server.control_key(ControlChannelKind::CryptV2)?;
    let cause = match server.gate.handover {
        Some(KeyHandover::Current) => return None,
        Some(KeyHandover::Outdated) => format!(
            "the gate at {} hands keys to a command that your `tls-crypt-v2-verify` no longer names",
            server.gate.command.as_ref()?.place
        ),
        None if server.asks_gate() => format!(
            "the gate's line overrides `tls-crypt-v2-verify` at {}, so that command does not run",
            server.own_key_check()?.place
        ),
        None => {
            let own = server.own_key_check()?;
            format!(
                "{} ({}) checks the keys that jeton creates. If it admits only the keys that it \
                 knows, as PiVPN's script does, no device from jeton connects",
                own.value, own.place
            )
        }
    };
    Some(VpnFinding::warning(FindingName::OwnKeyCheck, cause, SHARE_THE_LINE))
}

/// Returns the file that the gate of a server reads, which is the default for a script. Returns
/// `None` if the server asks no gate, or if the file exists only in the server's container.
pub fn gate_rules(server: &VpnServer) -> Option<PathBuf> {
    if !server.asks_gate() {
        return None;
    }
    let named = rules_argument(&server.gate.command.as_ref()?.value).unwrap_or(GATE_RULES);

    if let Some(mount) = &server.mounted_at
        && named.starts_with('/')
    {
        let relative = Path::new(named).strip_prefix(mount).ok()?;
        return Some(server.file.parent()?.join(relative));
    }
    Some(server.path_while_running(named))
}

fn rules_argument(words: &[String]) -> Option<&str> {
    match words.iter().skip_while(|word| *word != "--rules").nth(1) {
        Some(path) => Some(path),
        None => words.iter().find_map(|word| word.strip_prefix("--rules=")),
    }
}

fn command_cannot_run(inspection: &ServerInspection) -> Option<VpnFinding> {
    cannot_run(
        inspection,
        &inspection.server.gate.command.as_ref()?.place,
        FindingName::GateCannotRun,
    )
}

fn missing(server: &VpnServer, written: Option<&Path>) -> VpnFinding {
    let cause = format!("the server does not ask `jeton gate`, {REVOKED_DEVICES_CONNECT}");
    if server.own_key_check().is_some() {
        return VpnFinding::fault(FindingName::GateMissing, cause, SHARE_THE_LINE);
    }

    let program = std::env::current_exe().unwrap_or_else(|_| "/usr/bin/jeton".into());
    let mut command = format!("{} gate", program.display());
    if let Some(path) = written
        && path != Path::new(GATE_RULES)
    {
        command += &format!(" --rules {}", std::path::absolute(path).unwrap_or_default().display());
    }

    let remedy = format!(
        "add `script-security 2` and `tls-crypt-v2-verify \"{command}\"` to {}, and restart the \
         server",
        server.file.display()
    );
    VpnFinding::fault(FindingName::GateMissing, cause, remedy)
}

/// Returns why the gate does not find the current rules in the file `rules`.
fn rules_unread(server: &VpnServer, rules: &Path, written: Option<&Path>) -> Option<VpnFinding> {
    let name = FindingName::GateRulesUnread;
    let shown = rules.display();
    if let Some(user) = ServerInspection::account(server)
        && let Some(place) = user.obstacle(rules, ServerInspection::root(server), READ)
    {
        let cause =
            format!("the server's user cannot read {shown}, so the gate knows no revoked device");
        return Some(VpnFinding::fault(name, cause, open_up(server, &place)));
    }

    let written = written?;
    let written_at = FileStamp::new(written).changed_at()?;
    let copied_at = FileStamp::new(rules).changed_at();
    let is_current = copied_at.is_some_and(|at| written_at <= at.plus(RULES_AGE_MAX_S));
    let is_out_of_reach = rules.try_exists().is_err();
    if is_current || is_out_of_reach {
        return None;
    }

    let cause = format!(
        "the gate reads {shown}, but the rules are in {}, {REVOKED_DEVICES_CONNECT}",
        written.display()
    );
    let remedy =
        format!("start `jeton enforce`, or set `gate.rules = \"{shown}\"` and restart jeton");
    Some(VpnFinding::fault(name, cause, remedy))
}
