//! Detects a log that has lost its end.
//!
//! Such a log looks like one whose last write was interrupted by a crash. But a sole voter applies an
//! entry only after it has synced it, so no crash leaves its log behind its own daily backup. With
//! several voters, a node may apply an entry before its own disk has it, and the others detect a loss.

use std::path::Path;

use openraft::EntryPayload;

use super::backup::read_backup;
use super::daily::DailyBackups;
use crate::NodeId;
use crate::log::LogState;
use crate::raft::store::{OpenError, log_store};
use crate::raft::types::{RaftEntry, SnapshotMeta};

/// Fails if `node` is the only voter, and one of its readable `backups` is ahead of both the
/// `snapshot` and the `log` in `dir`.
pub(super) fn check(
    dir: &Path,
    node: NodeId,
    snapshot: &SnapshotMeta,
    log: &LogState,
    backups: &DailyBackups,
) -> Result<(), OpenError> {
    let snapshot_end = snapshot.last_log_id.map(|last| last.index());
    let end = snapshot_end.max(log.entries().keys().next_back().copied());
    let ahead = backups.list().into_iter().find(|backup| {
        backup.node == node && end < Some(backup.index) && read_backup(&backup.path).is_ok()
    });
    match ahead {
        Some(backup) if voters(snapshot, log).iter().all(|voter| *voter == node) => {
            Err(OpenError::BehindBackup { dir: dir.to_owned(), backup: backup.path })
        }
        Some(_) | None => Ok(()),
    }
}

/// Returns the voters of the newest membership.
fn voters(snapshot: &SnapshotMeta, log: &LogState) -> Vec<NodeId> {
    let next = snapshot.last_log_id.map_or(0, |last| last.index().saturating_add(1));
    for (_, bytes) in log.entries().range(next..).rev() {
        let entry: Option<RaftEntry> = log_store::decode(bytes).ok();
        if let Some(EntryPayload::Membership(members)) = entry.map(|entry| entry.payload) {
            return members.voter_ids().collect();
        }
    }
    snapshot.last_membership.membership().voter_ids().collect()
}

#[cfg(test)]
mod tests {
    use jeton_core::token::UnixSeconds;
    use openraft::Membership;

    use super::*;
    use crate::raft::types::StoredMembership;
    use crate::{State, StateAt};

    #[test]
    fn applies_only_to_a_sole_voter_with_or_without_learners() {
        let parent = tempfile::tempdir().unwrap();
        let (dir, now) = (parent.path().join("ledger"), UnixSeconds::new(1));
        let backups = DailyBackups::beside(&dir);
        backups.save(NodeId(1), StateAt { applied: 5, state: State::new(now) }, &[], now).unwrap();
        for (voters, is_damaged) in [(&[1][..], true), (&[2], false), (&[1, 2, 3], false)] {
            let ids = voters.iter().copied().map(NodeId).collect();
            let members = Membership::new_with_defaults(vec![ids], [1, 2, 3].map(NodeId));
            let last_membership = StoredMembership::new(None, members);
            let snapshot = SnapshotMeta { last_membership, ..SnapshotMeta::default() };
            let checked = check(&dir, NodeId(1), &snapshot, &LogState::default(), &backups);
            assert_eq!(checked.is_err(), is_damaged, "{voters:?}");
        }
    }
}
