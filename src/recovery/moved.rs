//! Checks that nothing on this machine is newer than a ledger that was moved here.

use std::path::PathBuf;

use jeton_access::activity::AuditEnd;
use jeton_access::enforce::{instance_names, progress_files, stored_checkpoint};
use jeton_core::failure::Failure;
use jeton_ledger::Checkpoint;
use jeton_ledger::raft::{MovedLedger, OpenError};
use jeton_service::node::config::Config;
use jeton_service::node::opening::explain_ledger;

use super::unprivileged::as_controller_of;

/// The checkpoints that this machine has outside the ledger, each with its file.
pub(crate) struct OutsideCheckpoints(Vec<(PathBuf, Checkpoint)>);

impl OutsideCheckpoints {
    /// Reads the audit log and the progress at each VPN server. Only root may be able to find them.
    pub(crate) fn read(config: &Config) -> Result<Self, Failure> {
        let mut found = Vec::new();
        if let Some(log) = &config.log.audit {
            let end = as_controller_of(log, || AuditEnd::read(log))?;
            found.extend(end.checkpoints().map(|checkpoint| (end.file.clone(), checkpoint)));
        }
        let servers = &config.openvpn.config;
        for (name, server) in instance_names(servers).iter().zip(servers) {
            for file in progress_files(name, server, config.gate_rules.as_deref()) {
                let checkpoint = as_controller_of(&file, || stored_checkpoint(&file))?;
                found.extend(checkpoint.map(|checkpoint| (file, checkpoint)));
            }
        }
        Ok(Self(found))
    }

    /// Fails if the service would find the ledger of `config` rolled back, which only a restore ends.
    pub(crate) fn check_ledger_is_newest(self, config: &Config) -> Result<(), Failure> {
        let ledger = match MovedLedger::read(&config.ledger.dir) {
            Ok(ledger) => ledger,
            Err(OpenError::BehindBackup { backup, .. }) => return Err(contradicted_by(&[backup])),
            Err(error @ OpenError::Permissions(_)) => return Err(explain_ledger(&error)),
            // The service does not start on a damaged ledger, and explains its repair.
            Err(_) => return Ok(()),
        };
        let newer = self.0.into_iter().filter(|(_, checkpoint)| ledger.is_behind(*checkpoint));
        let mut files: Vec<_> = newer.map(|(file, _)| file).collect();
        files.dedup();
        if files.is_empty() { Ok(()) } else { Err(contradicted_by(&files)) }
    }
}

fn contradicted_by(files: &[PathBuf]) -> Failure {
    let files: Vec<_> = files.iter().map(|file| file.display().to_string()).collect();
    Failure::say(
        format!(
            "this is not the newest copy of the ledger: a later state of it has written {}",
            files.join(", ")
        ),
        "nothing was changed. If that was only a trial of this move, whose downloads and \
         revocations do not count, move what it has written away and run this again. Otherwise, \
         copy the newest ledger here, or run `jeton ledger restore`, which refuses all older links",
    )
}
