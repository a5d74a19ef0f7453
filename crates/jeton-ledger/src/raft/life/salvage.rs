//! Recovers the newest state that a damaged ledger and its daily backups still contain.
//!
//! The recovery starts from the newest readable snapshot or daily backup, and applies the log up to
//! the first entry that is lost. The result is a state that the ledger once had, so restoring it is
//! as safe as restoring a backup.

use std::path::Path;

use super::daily::{DailyBackup, DailyBackups};
use super::moved::MovedLedger;
use super::restore::LedgerCopy;
use crate::State;
use crate::log::{FileDisk, readable_entries};
use crate::raft::store::{
    Identity, Incarnations, OpenError, RollbackGuard, SnapshotFiles, check_clone_guard,
};

/// Checks all files of a ledger that no node serves, and changes nothing.
///
/// # Errors
///
/// The [`OpenError`] that prevents the node from starting, or from serving links.
pub fn check_ledger(dir: &Path) -> Result<(), OpenError> {
    LedgerCopy::read_directory(dir, &DailyBackups::beside(dir))?;
    let is_old = Incarnations::read_is_old(&FileDisk::new(dir))?;
    check_clone_guard(dir)?;
    // Any other node with an old directory joins its cluster again, and needs no restore.
    if RollbackGuard::stored_finding(dir).is_some()
        || is_old && MovedLedger::read(dir)?.is_of_sole_voter()
    {
        return Err(OpenError::RolledBack(dir.to_owned()));
    }
    Ok(())
}

/// A daily backup that has been read.
#[derive(Debug)]
pub struct DailyCopy {
    file: DailyBackup,
    copy: LedgerCopy,
}

impl DailyCopy {
    /// Reads the newest of `backups` that is not damaged.
    #[must_use]
    pub fn newest(backups: &DailyBackups) -> Option<Self> {
        backups
            .list()
            .into_iter()
            .find_map(|file| Some(Self { copy: LedgerCopy::read(&file.path).ok()?, file }))
    }

    /// Returns the content.
    #[must_use]
    pub fn into_copy(self) -> LedgerCopy {
        self.copy
    }
}

/// Returns the newest state of the damaged ledger in `dir`, or `None` if nothing is readable. This
/// takes `daily` if it is a backup of that very directory. It changes no file.
///
/// # Errors
///
/// [`OpenError`] if a node serves the ledger, or if a newer jeton wrote it.
pub fn salvage(dir: &Path, daily: &mut Option<DailyCopy>) -> Result<Option<LedgerCopy>, OpenError> {
    let disk = LedgerCopy::lock(dir)?;
    let identity = Identity::read(dir).ok();
    let own = identity.map(|identity| identity.node_id);
    let snapshots = SnapshotFiles::new(Box::new(FileDisk::new(dir.join("snapshot"))));
    let (meta, state) = snapshots.newest_readable().unwrap_or_else(|| {
        let born_at = identity.map(|identity| identity.born_at).unwrap_or_default();
        (Default::default(), State::new(born_at))
    });
    let entries = readable_entries(&disk);
    let (mut copy, mut next) = LedgerCopy::from_snapshot(dir, own, state, &meta);
    next = copy.apply_log(own, &entries, next)?;
    if let Some(daily) =
        daily.take_if(|daily| Some(daily.file.node) == own && next <= daily.file.index)
    {
        copy = daily.copy;
        copy.apply_log(own, &entries, daily.file.index.saturating_add(1))?;
    }
    copy.rolled_back_to = RollbackGuard::stored_finding(dir);
    Ok((copy.log_time().get() > 0).then_some(copy))
}
