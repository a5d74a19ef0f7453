//! Compares a ledger that no node serves with the evidence outside its directory.

use std::path::Path;

use super::daily::DailyBackups;
use super::lost_end;
use super::open::last_state;
use super::restore::LedgerCopy;
use crate::log::{FileDisk, LedgerId, Log};
use crate::raft::store::{Identity, LogEnd, OpenError, SnapshotFiles, proves_rollback};
use crate::{Checkpoint, State, StateVersion};

/// A ledger that was moved, as its node would find it at the next start.
#[derive(Clone, Copy, Debug)]
pub struct MovedLedger {
    identity: Identity,
    /// Where the log ends; `None` unless the node is the only voter.
    end: Option<LogEnd>,
}

impl MovedLedger {
    /// Reads the ledger in `dir`, and changes nothing.
    ///
    /// # Errors
    ///
    /// [`OpenError::BehindBackup`] if one of its daily backups is newer, and other errors if it is
    /// incomplete or damaged, or if a node serves it.
    pub fn read(dir: &Path) -> Result<Self, OpenError> {
        let identity = Identity::read(dir)?;
        let disk = LedgerCopy::lock(dir)?;
        let log = Log::read(&disk, LedgerId(identity.ledger_id)).map_err(OpenError::log(dir))?;
        let snapshots = SnapshotFiles::new(Box::new(FileDisk::new(dir.join("snapshot"))));
        let born = State::new(identity.born_at);
        let (state, meta) = last_state(dir, born, &snapshots, &log, StateVersion::NEWEST)?;
        lost_end::check(dir, identity.node_id, &meta, &log, &DailyBackups::beside(dir))?;
        Ok(Self {
            identity,
            end: lost_end::end_of_sole_voter(identity.node_id, &meta, &state, &log),
        })
    }

    pub(super) const fn is_of_sole_voter(&self) -> bool {
        self.end.is_some()
    }

    /// Returns `true` if the node would take `checkpoint` as proof of a rollback.
    #[must_use]
    pub fn is_behind(&self, checkpoint: Checkpoint) -> bool {
        self.end.is_some_and(|end| proves_rollback(checkpoint, self.identity, end))
    }
}
