//! Keeps one VPN server current, and says what is in effect there.
//!
//! The order matters. The files come first, so that a disconnected client cannot come back. The
//! facts come last, and describe what was just seen on the disk and at the management socket.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Instant;

use jeton_api::json::enforcement::{AdoptionRequest, DesiredState, RevokedBy, ServerFacts};
use jeton_api::json::probe::ServerIdentity;
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::token::UnixSeconds;
use jeton_ledger::{Checkpoint, RevocationPosition};
use jeton_openvpn::findings::{self, GATE_RULES, ROOT_RULES};
use jeton_openvpn::management::{Management, ManagementError};
use jeton_openvpn::server::{ServerFault, ServerFaultKind};

use super::control_loop::{EnforcementSettings, EnforcementTarget, RETRY_AFTER};
use super::crl_writer::CrlWriter;
use super::progress::{ProgressFile, ServerProgress};
use super::rules_writer::RulesWriter;
use super::tunnels::Tunnels;
use super::watch::ServerWatch;
use super::{paths, root_files};
use crate::people::connections;

/// Enforces revocations at one server.
#[derive(Debug)]
pub struct Enforcer {
    name: String,
    settings: EnforcementSettings,
    watch: ServerWatch,
    /// `None` if the server has no `crl-verify FILE`.
    crl: Option<CrlWriter>,
    /// Empty if the server asks no gate.
    rules: Vec<RulesWriter>,
    /// The version of the desired state that was last applied.
    version: String,
    tunnels: Tunnels,
    /// Why clients cannot be disconnected, if that is not a fault.
    tunnels_left: Option<String>,
    /// The last failure to disconnect clients, and its time.
    disconnect_fault: Option<(ServerFault, Instant)>,
    progress: ServerProgress,
    progress_file: Option<ProgressFile>,
}

/// Returns the names under which the servers with these configuration files report: the name of each
/// file, or its whole path if two files have the same name.
pub fn instance_names(files: &[PathBuf]) -> Vec<String> {
    let name = |file: &PathBuf| {
        let namesakes = files.iter().filter(|other| other.file_name() == file.file_name()).count();
        match file.file_name() {
            Some(name) if namesakes == 1 => name.display().to_string(),
            Some(_) | None => file.display().to_string(),
        }
    };
    files.iter().map(name).collect()
}

impl EnforcementTarget for Enforcer {
    fn name(&self) -> String {
        self.name.clone()
    }

    fn configure(&mut self, settings: &EnforcementSettings) {
        self.settings.clone_from(settings);
        self.follow_configuration();
        self.follow_progress_file();
    }

    fn disconnected_until(&self) -> RevocationPosition {
        self.progress.disconnected_until
    }

    fn checkpoint(&self) -> Option<Checkpoint> {
        self.progress.checkpoint
    }

    fn disconnect_again(&mut self, position: RevocationPosition) {
        self.progress.disconnected_until = self.progress.disconnected_until.min(position);
    }

    fn recheck(&mut self) {
        self.watch.recheck_process();
        self.rules.iter_mut().for_each(RulesWriter::recheck);
    }

    fn has_work_left(&self) -> bool {
        self.tunnels.has_unnamed() || self.crl.as_ref().is_some_and(CrlWriter::has_work_left)
    }

    fn restore(&mut self, now: UnixSeconds) {
        if self.check_reach().is_err() {
            return;
        }
        if let Some(crl) = &mut self.crl {
            crl.restore(now);
        }
        for rules in &mut self.rules {
            rules.restore(now);
        }
    }

    fn apply(&mut self, desired: &DesiredState, now: UnixSeconds) -> ServerFacts {
        if self.version != desired.version {
            self.version.clone_from(&desired.version);
            self.watch.forget_verdict();
            // The configuration may have changed while the node made the new state.
            self.follow_configuration();
        }

        // Only a revocation changes the checkpoint, so that a restart rewrites no file.
        if self.progress.disconnected_until != desired.position {
            self.progress.checkpoint = desired.checkpoint;
        }
        let fault = self.enforce(desired, now).err();
        if let Some(file) = &mut self.progress_file {
            file.save(&self.progress);
        }

        ServerFacts {
            fault,
            tunnels_left: self.tunnels_left.as_deref().map(ServerFault::shortened),
            disconnections: self.tunnels.disconnections.clone(),
            identity: Some(ServerIdentity {
                crl_restorations: self.crl.as_ref().map_or(0, CrlWriter::restorations),
                ..self.watch.identity.clone()
            }),
            ..ServerFacts::default()
        }
        .with_alarm(self.alarm(now))
    }

    fn lost_revocations(&self, now: UnixSeconds) -> Option<AdoptionRequest> {
        let crls = self.crl.as_ref().map(CrlWriter::crls_to_adopt).unwrap_or_default();
        let rules = if self.settings.is_remote {
            None
        } else {
            self.rules.iter().find_map(RulesWriter::rules_to_adopt)
        };
        AdoptionRequest::unless_empty(crls, rules, now)
    }
}

impl Enforcer {
    /// Creates the enforcer of the server with the configuration `file`.
    pub fn new(name: String, file: PathBuf) -> Self {
        Self {
            name,
            settings: EnforcementSettings::default(),
            tunnels: Tunnels::of_server(&file),
            watch: ServerWatch::new(file),
            crl: None,
            rules: Vec::new(),
            version: String::new(),
            tunnels_left: None,
            disconnect_fault: None,
            progress: ServerProgress::default(),
            progress_file: None,
        }
    }

    fn enforce(&mut self, desired: &DesiredState, now: UnixSeconds) -> Result<(), ServerFault> {
        if desired.revoked_by == RevokedBy::Nothing {
            return Ok(());
        }

        // The running server still reads these files if its configuration has become unreadable.
        let written = self.write_files(desired, now);
        if let Some(fault) = &self.watch.unreadable {
            return Err(fault.clone());
        }
        if let Err(fault) = written {
            // The server must be checked again once its files are written.
            self.watch.forget_verdict();
            return Err(fault);
        }

        // A handshake may show that the server needs no restart, so its clients are disconnected.
        let checked =
            self.watch.check(desired, &self.settings.named_pkis, &mut self.progress.lines);
        if checked.as_ref().is_err_and(|fault| fault.kind != ServerFaultKind::Restart) {
            return checked;
        }
        if desired.revoked_by == RevokedBy::TlsKey && self.rules.is_empty() {
            let cause = "the server does not run `jeton gate` with a rules file that jeton can \
                         write from here";
            let remedy =
                "give `jeton gate` a file next to the server's configuration, with --rules";
            return Err(ServerFault::new(ServerFaultKind::Finding, cause, remedy));
        }

        // The server logs each connection to its management socket, so retries are spaced out.
        if let Some((fault, failed_at)) = &self.disconnect_fault
            && failed_at.elapsed() < RETRY_AFTER
        {
            return Err(fault.clone());
        }
        let disconnected = self.disconnect(desired);
        self.disconnect_fault = disconnected.clone().err().map(|fault| (fault, Instant::now()));
        disconnected.and(checked)
    }

    /// Fails if a file to write is only in the server's container, or behind a link out of it.
    fn check_reach(&self) -> Result<(), Failure> {
        let Some(server) = &self.watch.server else { return Ok(()) };
        if let Some(crl) = server.crl_file()
            && self.settings.ca_cert.is_some()
        {
            server.check_reach(crl)?;
        }
        findings::gate_rules(server).map_or(Ok(()), |rules| server.check_reach(&rules))
    }

    /// Writes every file, even after a failure, and returns the first fault.
    fn write_files(&mut self, desired: &DesiredState, now: UnixSeconds) -> Result<(), ServerFault> {
        self.check_reach()?;
        let mut results = Vec::new();
        if let Some(crl) = &mut self.crl
            && desired.revoked_by == RevokedBy::Certificate
        {
            results.push(crl.write_desired(desired, now));
        }
        for rules in &mut self.rules {
            results.push(rules.update(Some(&desired.rules), now).map_err(ServerFault::from));
        }
        results.into_iter().collect()
    }

    /// Disconnects the devices that were revoked since the last call.
    fn disconnect(&mut self, desired: &DesiredState) -> Result<(), ServerFault> {
        let Some(server) = &self.watch.server else { return Ok(()) };
        let no_suffixes = BTreeSet::new();
        let suffixes = self.crl.as_ref().map_or(&no_suffixes, CrlWriter::revoked_suffixes);
        let explain =
            |error| connections::explain(&error, server, desired.revoked_by, self.watch.is_running);

        let has_revoked_users = desired.has_unknown_users || !desired.users.is_empty();
        if server.management.is_none() {
            self.tunnels_left = Some(explain(ManagementError::Missing)?);
        } else if has_revoked_users && self.progress.disconnected_until != desired.position {
            let result = Management::open(server).and_then(|mut socket| {
                self.tunnels.disconnect(server, &mut socket, desired, suffixes)
            });
            self.tunnels_left = match result {
                Ok(remark) => remark,
                Err(error) => Some(explain(error)?),
            };
        }

        self.tunnels.follow_up(server, desired.position, suffixes);
        self.progress.disconnected_until = desired.position;
        Ok(())
    }

    fn alarm(&self, now: UnixSeconds) -> Option<Problem> {
        if let Some(alarm) = self.crl.as_ref().and_then(|crl| crl.alarm(now)) {
            return Some(alarm);
        }
        // A node on this machine adopts lost rules, and raises its own alarm.
        if !self.settings.is_remote {
            return None;
        }
        let rules = self.rules.iter().find(|rules| rules.rules_to_adopt().is_some())?;
        let cause = format!(
            "{} has revocations that the ledger has lost; they stay in that file",
            rules.path().display()
        );
        Some(Problem::fault(cause).with_remedy("repeat those revocations"))
    }

    /// Points the writers at the files that the server's configuration names now.
    fn follow_configuration(&mut self) {
        self.watch.refresh(&self.settings.management);
        if self.check_reach().is_err() {
            self.crl = None;
            self.rules.clear();
            return;
        }
        let Some(server) = &self.watch.server else { return };

        let crl_file = server.crl_file().map(|file| root_files::resolved(file));
        if crl_file.as_deref() != self.crl.as_ref().map(CrlWriter::path) {
            self.crl = crl_file.map(CrlWriter::new);
        }
        if let Some(crl) = &mut self.crl {
            crl.configure(&self.settings);
        }

        let rules_files = paths::rules_files(server, self.settings.node_rules.as_deref());
        if !self.rules.iter().map(RulesWriter::path).eq(&rules_files) {
            self.rules = rules_files.into_iter().map(RulesWriter::new).collect();
        }
    }

    /// Switches to the progress file beside the file that this enforcer writes now.
    fn follow_progress_file(&mut self) {
        let written = match (&self.crl, self.rules.first()) {
            (Some(crl), _) if self.settings.ca_cert.is_some() => crl.path(),
            (_, Some(rules)) => rules.path(),
            (_, None) => {
                if self.progress_file.take().is_some() {
                    self.progress = ServerProgress::default();
                }
                return;
            }
        };
        let path = paths::progress_path(written, &self.name);
        if self.progress_file.as_ref().is_some_and(|file| file.path == path) {
            return;
        }

        // An existing installation may have this file in the service's directory.
        let former = paths::progress_path(Path::new(GATE_RULES), &self.name);
        let file = ProgressFile::open(path, written.ends_with(ROOT_RULES).then_some(&former));
        self.progress = file.saved.clone();
        self.progress_file = Some(file);
    }
}
