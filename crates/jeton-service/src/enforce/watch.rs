//! Follows the configuration of one server, and decides whether the running server reads the files
//! that the configuration names.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_openvpn::findings::{self, RevocationMethod, ServerInspection};
use jeton_openvpn::management::{Management, ManagementError};
use jeton_openvpn::server::{
    ManagementSettings, ServerError, ServerFault, ServerFaultKind, VpnServer,
};

use super::root_files::AS_ROOT;
use super::server_identity;
use crate::api::enforcement::RevokedBy;
use crate::api::probe::ServerIdentity;

/// How long a verdict holds while neither the configuration nor the desired state changes.
const VERDICT_LIFETIME: Duration = Duration::from_secs(5);

/// The configuration of one server.
#[derive(Debug)]
pub(super) struct ServerWatch {
    file: PathBuf,
    /// The last configuration that could be read. The running server may still use it.
    pub(super) server: Option<VpnServer>,
    /// Why the current configuration cannot be read.
    pub(super) unreadable: Option<ServerFault>,
    /// The configuration file, and the files that it includes.
    files: FileWatch,
    /// The result of the last check, and its time.
    verdict: Option<(Result<(), ServerFault>, Instant)>,
    /// Whether the last check found the server's process.
    pub(super) is_running: bool,
    pub(super) identity: ServerIdentity,
    /// When the server's process was last looked for.
    process_seen_at: Option<Instant>,
}

impl ServerWatch {
    pub(super) fn new(file: PathBuf) -> Self {
        Self {
            file,
            server: None,
            unreadable: None,
            files: FileWatch::default(),
            verdict: None,
            is_running: false,
            identity: ServerIdentity::default(),
            process_seen_at: None,
        }
    }

    /// Reads the configuration if it has changed, or if the server was restarted.
    pub(super) fn refresh(&mut self, management: &ManagementSettings) {
        let has_restarted = self.follow_process();
        if self.unreadable.is_none() && !has_restarted && !self.files.has_changed() {
            return;
        }

        let mut stamps = vec![FileStamp::new(&self.file)];
        match VpnServer::read_noting(&self.file, |path| stamps.push(FileStamp::new(path))) {
            Ok(server) => {
                // A stopped container shows neither its mounts nor its command line.
                let was_in_container =
                    self.server.as_ref().is_some_and(VpnServer::runs_in_container);
                if server.process.is_some() || !was_in_container {
                    self.server = Some(management.apply_to(server));
                }
                self.unreadable = None;
            }
            Err(error) => self.unreadable = Some(read_fault(error)),
        }
        self.files = FileWatch::from_stamps(stamps);
        self.forget_verdict();
    }

    /// Returns `true` if the server has another process than before, or none any more.
    fn follow_process(&mut self) -> bool {
        let Some(server) = &self.server else { return false };
        if self.process_seen_at.is_some_and(|at| at.elapsed() < VERDICT_LIFETIME) {
            return false;
        }
        self.process_seen_at = Some(Instant::now());

        let process = server_identity::process(server);
        let has_changed = process != self.identity.process;
        self.identity.process = process;
        has_changed
    }

    /// Makes the next [`check`](Self::check) look at the server again.
    pub(super) fn forget_verdict(&mut self) {
        self.verdict = None;
        self.process_seen_at = None;
    }

    /// Fails if the server would admit a revoked device although its files are current.
    /// `known_lines` is the digest of the lines that the server is known to run with.
    pub(super) fn check(
        &mut self,
        revoked_by: RevokedBy,
        known_lines: &mut String,
    ) -> Result<(), ServerFault> {
        if let Some((verdict, checked_at)) = &self.verdict
            && checked_at.elapsed() < VERDICT_LIFETIME
        {
            return verdict.clone();
        }
        let Some(server) = &self.server else { return Ok(()) };

        let inspection = ServerInspection::read(server.clone());
        self.is_running = inspection.started_at.is_some();
        self.identity = server_identity::read(server, self.identity.process.take());
        let process = self.identity.process.as_deref().unwrap_or_default();
        let restart = check_restart(server, &inspection, process, known_lines);

        let has_only_gate = server.login.ignores_certificates && server.asks_gate();
        let method = match revoked_by {
            RevokedBy::Nothing => return Ok(()),
            RevokedBy::Certificate if !has_only_gate => RevocationMethod::Certificates,
            RevokedBy::Certificate | RevokedBy::TlsKey => RevocationMethod::Keys { rules: None },
        };
        let found = findings::check_revocation(&inspection, method);
        let verdict = match found.iter().find(|finding| finding.is_fault()) {
            Some(fault) => {
                Err(ServerFault::new(ServerFaultKind::Finding, &fault.cause, &fault.remedy))
            }
            None => restart,
        };

        self.verdict = Some((verdict.clone(), Instant::now()));
        verdict
    }
}

fn read_fault(error: ServerError) -> ServerFault {
    let is_denied = error.is_permission_denied();
    let failure = Failure::from(error);
    if is_denied {
        ServerFault::new(ServerFaultKind::Passing, failure.reason(), AS_ROOT)
    } else {
        ServerFault::new(ServerFaultKind::Finding, failure.reason(), failure.hint())
    }
}

/// Fails if the server started before its `crl-verify` and gate lines were written.
///
/// This decides only where no handshake is possible. Only the time of the whole file is known. So
/// once a `process` was seen to run with these lines, `known_lines` remembers both, and an edit of
/// other lines needs no restart.
fn check_restart(
    server: &VpnServer,
    inspection: &ServerInspection,
    process: &str,
    known_lines: &mut String,
) -> Result<(), ServerFault> {
    let gate = if server.asks_gate() { server.gate.command.as_ref() } else { None };
    let lines = format!("{:?} {:?}{process}", server.crl_file(), gate.map(|gate| &gate.value));
    let digest = server_identity::short_digest(&lines);
    if *known_lines == digest {
        return Ok(());
    }

    let places = server.crl.iter().map(|crl| &crl.place).chain(gate.map(|gate| &gate.place));
    // The main file counts, too: the new line may be the `config` line that includes the others.
    let files = places.map(|place| &*place.file).chain([&*server.file]);
    let Some(edited_at) = files.filter_map(modified_at).max() else { return Ok(()) };

    let is_process_older =
        inspection.is_config_newer && inspection.started_at.is_some_and(|at| at.get() <= edited_at);
    let is_older = match Management::open(server).and_then(|mut socket| socket.started_at()) {
        Ok(started_at) if started_at.get() != edited_at => started_at.get() < edited_at,
        Err(ManagementError::Busy) if inspection.started_at.is_none() => return Ok(()),
        Ok(_) | Err(_) => is_process_older,
    };
    if !is_older {
        *known_lines = digest;
        return Ok(());
    }

    known_lines.clear();
    let cause = "the running server started before its configuration was last changed, so it may \
                 lack the `crl-verify` or gate line";
    Err(ServerFault::new(ServerFaultKind::Restart, cause, "restart the OpenVPN server"))
}

fn modified_at(file: &Path) -> Option<u64> {
    fs::metadata(file).ok()?.mtime().try_into().ok()
}
