//! Follows the configuration of one server, and decides whether the running server reads the files
//! that the configuration names.

use std::mem;
use std::path::PathBuf;
use std::time::Duration;

use jeton_api::json::enforcement::{DesiredState, RevokedBy};
use jeton_api::json::probe::ServerIdentity;
use jeton_core::failure::Failure;
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_openvpn::findings::{self, RevocationMethod, ServerInspection};
use jeton_openvpn::server::process::NewProcesses;
use jeton_openvpn::server::{
    ManagementSettings, ServerError, ServerFault, ServerFaultKind, VpnServer,
};

use super::revoking_lines::RevokingLines;
use super::root_files::AS_ROOT;
use super::{old_progress, server_identity};

/// How long a verdict holds while no file, process or desired state changes.
const VERDICT_LIFETIME: Duration = Duration::from_mins(1);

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
    /// The result of the last check, and the files that it depends on.
    verdict: Option<(Result<(), ServerFault>, FileWatch)>,
    revoking_lines: RevokingLines,
    /// Whether the last check found the server's process.
    pub(super) is_running: bool,
    pub(super) identity: ServerIdentity,
    /// Whether the next refresh has to search for the server's process.
    must_search: bool,
    new_processes: NewProcesses,
}

impl ServerWatch {
    pub(super) fn new(file: PathBuf) -> Self {
        Self {
            file,
            server: None,
            unreadable: None,
            files: FileWatch::default(),
            verdict: None,
            revoking_lines: RevokingLines::default(),
            is_running: false,
            identity: ServerIdentity::default(),
            must_search: true,
            new_processes: NewProcesses::default(),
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
                old_progress::rename_all(&server);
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
        if !mem::take(&mut self.must_search) {
            return false;
        }

        let process = server_identity::process(server);
        let has_changed = process != self.identity.process;
        self.identity.process = process;
        has_changed
    }

    /// Makes the next [`refresh`](Self::refresh) search for the server's process, unless that still
    /// runs and no other OpenVPN has started.
    pub(super) fn recheck_process(&mut self) {
        let running = self.server.as_ref().and_then(|server| server.process?.running());
        self.must_search |= self.new_processes.include_openvpn() || running.is_none();
    }

    /// Makes the next [`check`](Self::check) look at the server again.
    pub(super) fn forget_verdict(&mut self) {
        self.verdict = None;
        self.must_search = true;
    }

    /// Fails if the server would admit a revoked device although its files are current.
    /// `known_lines` is the digest of the lines that the server is known to run with.
    pub(super) fn check(
        &mut self,
        desired: &DesiredState,
        named_pkis: &[PathBuf],
        known_lines: &mut String,
    ) -> Result<(), ServerFault> {
        if let Some((verdict, files)) = &self.verdict
            && !files.is_due(VERDICT_LIFETIME)
        {
            return verdict.clone();
        }
        let Some(server) = &self.server else { return Ok(()) };

        let inspection = ServerInspection::read_with_pkis(server.clone(), named_pkis);
        self.is_running = inspection.started_at.is_some();
        self.identity = server_identity::read(&inspection, self.identity.process.take());
        let process = self.identity.process.as_deref().unwrap_or_default();
        let restart =
            self.revoking_lines.check(&inspection, process, desired.position, known_lines);

        let has_only_gate = server.login.ignores_certificates && server.asks_gate();
        let method = match desired.revoked_by {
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

        self.verdict = Some((verdict.clone(), FileWatch::from_stamps(inspection.all_stamps())));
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
