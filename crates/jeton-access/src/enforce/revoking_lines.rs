//! Checks that a running server has the lines by which it refuses revoked devices: `crl-verify` and
//! the gate. This decides only where no handshake is possible.
//!
//! [`Restart`] usually answers that. The management socket is asked only for what it cannot know: a
//! reload by SIGHUP, and the start of a process that is not visible from here.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use jeton_ledger::RevocationPosition;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::management::{Management, ManagementError};
use jeton_openvpn::server::{Restart, ServerFault, ServerFaultKind, VpnServer};

use super::server_identity;

/// How often to ask a server without a visible process whether it has restarted.
const ASK_EVERY: Duration = Duration::from_mins(1);

/// The last time that a server was found to lack its lines. OpenVPN logs each visit to its socket,
/// so the server is asked again only for a reason.
#[derive(Debug, Default)]
pub(super) struct RevokingLines(Option<(LinesQuestion, Instant)>);

#[derive(Debug, Eq, PartialEq)]
struct LinesQuestion {
    /// The digest of the lines and of the process.
    lines: String,
    /// When the files with the lines were last written, in Unix time.
    edited_at: i64,
    /// Each revocation gets a fresh answer.
    position: RevocationPosition,
}

impl RevokingLines {
    /// Fails if the server, which runs as `process`, may lack the lines.
    ///
    /// Without a record, only the dates of whole files are known. So once a process was seen to run
    /// with the lines, `known_lines` remembers both, and an edit of other lines needs no restart.
    pub(super) fn check(
        &mut self,
        inspection: &ServerInspection,
        process: &str,
        position: RevocationPosition,
        known_lines: &mut String,
    ) -> Result<(), ServerFault> {
        let server = &inspection.server;
        let gate = server.gate.command.as_ref().filter(|_| server.asks_gate());
        let gate_command = gate.map(|gate| gate.value.as_slice());
        let lines = lines_digest(server.crl_file().map(PathBuf::as_path), gate_command, process);

        let restart = inspection.restart();
        let is_visible = inspection.started_at.is_some();
        // The lines were confirmed for this process before, or its start proves that it has them.
        if *known_lines == lines || (is_visible && !may_lack_lines(server, &restart)) {
            *known_lines = lines;
            return Ok(());
        }

        let is_pending = matches!(restart, Restart::Pending(_));
        let Some(edited_at) = edited_at(server, is_pending) else { return Ok(()) };
        let question = LinesQuestion { lines, edited_at, position };
        // Repeat the last answer. A visible process that restarts changes the question, whereas an
        // invisible one has to be asked from time to time.
        if let Some((asked, at)) = &self.0
            && *asked == question
            && (is_visible || at.elapsed() < ASK_EVERY)
        {
            return Err(fault());
        }

        let is_edited_since_start =
            inspection.started_at.is_some_and(|at| at.get().cast_signed() <= edited_at);
        let loaded_at = Management::open(server).and_then(|mut socket| socket.started_at());
        let is_older = match loaded_at.map(|at| at.get().cast_signed()) {
            Ok(loaded_at) if loaded_at != edited_at => loaded_at < edited_at,
            // Another program holds the socket, so there is no evidence against the server.
            Err(ManagementError::Busy) if !is_visible => return Ok(()),
            // Without an answer, or within the second of the edit, only the files' dates can decide.
            Ok(_) | Err(_) => is_pending || (inspection.is_config_newer && is_edited_since_start),
        };
        if !is_older {
            *known_lines = question.lines;
            return Ok(());
        }
        known_lines.clear();
        self.0 = Some((question, Instant::now()));
        Err(fault())
    }
}

/// Returns the digest of the values of a server's revoking lines, and of its `process`.
fn lines_digest(crl_file: Option<&Path>, gate_command: Option<&[String]>, process: &str) -> String {
    server_identity::short_digest(&format!("{crl_file:?} {gate_command:?}{process}"))
}

fn may_lack_lines(server: &VpnServer, restart: &Restart) -> bool {
    let gate = ["tls-crypt-v2-verify", "script-security"];
    (server.crl.is_some() && restart.may_lack("crl-verify"))
        || (server.asks_gate() && gate.iter().any(|option| restart.may_lack(option)))
}

/// Returns when a file with the lines was last written. If the lines are known to differ, moving an
/// older file into place counts, too.
fn edited_at(server: &VpnServer, is_pending: bool) -> Option<i64> {
    let gate = server.gate.command.iter().filter(|_| server.asks_gate());
    let places = server.crl.iter().map(|crl| &crl.place).chain(gate.map(|gate| &gate.place));
    // The main file counts, too: the new line may be the `config` line that includes the others.
    let files = places.map(|place| &place.file).chain([&server.file]);
    let time = |file: fs::Metadata| if is_pending { file.ctime() } else { file.mtime() };
    files.filter_map(|file| fs::metadata(file).ok()).map(time).max()
}

fn fault() -> ServerFault {
    let cause = "the running server started before its configuration was last changed, so it may \
                 be missing the `crl-verify` or gate line";
    ServerFault::new(ServerFaultKind::Restart, cause, "restart the OpenVPN server")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The digest covers `Debug` output, and the progress file stores it.
    #[test]
    fn the_lines_have_the_same_digest_in_every_release() {
        let (crl, gate) = (Path::new("/etc/openvpn/crl.pem"), ["jeton", "gate"].map(String::from));
        assert_eq!(lines_digest(Some(crl), Some(&gate), "0123"), "2028edbba622eb6e");
        assert_eq!(lines_digest(None, None, ""), "6b5a7708ea515827");
    }
}
