//! Detects a log that has lost its end.
//!
//! Such a log looks like one whose last write was interrupted by a crash. But a sole voter applies an
//! entry only after it has synced it, so no crash leaves its log behind its own daily backup. With
//! several voters, a node may apply an entry before its own disk has it, and the others detect a loss.

use std::path::Path;

use openraft::EntryPayload;

use super::backup::read_backup;
use super::daily::DailyBackups;
use crate::log::LogState;
use crate::raft::store::{LogEnd, OpenError, log_store};
use crate::raft::types::{RaftEntry, SnapshotMeta};
use crate::{NodeId, State};

/// Fails if `node` is the only voter, and one of its readable `backups` is ahead of both the
/// `snapshot` and the `log` in `dir`.
pub(super) fn check(
    dir: &Path,
    node: NodeId,
    snapshot: &SnapshotMeta,
    log: &LogState,
    backups: &DailyBackups,
) -> Result<(), OpenError> {
    let end = last_index(snapshot, log);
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

/// Returns where the `log` ends that follows a `snapshot` of `state`, if `node` is the only voter.
pub(super) fn end_of_sole_voter(
    node: NodeId,
    snapshot: &SnapshotMeta,
    state: &State,
    log: &LogState,
) -> Option<LogEnd> {
    let index = last_index(snapshot, log).filter(|_| voters(snapshot, log) == [node])?;
    let time = newest_first(snapshot, log).find_map(|entry| match entry.payload {
        EntryPayload::Normal(entry) => Some(entry.timestamp),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    });
    Some(LogEnd { index, time: time.unwrap_or_else(|| state.log_time()) })
}

fn last_index(snapshot: &SnapshotMeta, log: &LogState) -> Option<u64> {
    let snapshot_end = snapshot.last_log_id.map(|last| last.index());
    snapshot_end.max(log.entries().keys().next_back().copied())
}

/// Returns the entries of `log` that follow the `snapshot`.
fn newest_first(snapshot: &SnapshotMeta, log: &LogState) -> impl Iterator<Item = RaftEntry> {
    let next = snapshot.last_log_id.map_or(0, |last| last.index().saturating_add(1));
    log.entries().range(next..).rev().filter_map(|(_, bytes)| log_store::decode(bytes).ok())
}

/// Returns the voters of the newest membership.
fn voters(snapshot: &SnapshotMeta, log: &LogState) -> Vec<NodeId> {
    for entry in newest_first(snapshot, log) {
        if let EntryPayload::Membership(members) = entry.payload {
            return members.voter_ids().collect();
        }
    }
    snapshot.last_membership.membership().voter_ids().collect()
}

#[cfg(test)]
mod tests {
    use jeton_core::token::UnixSeconds;
    use openraft::Membership;
    use openraft::vote::RaftLeaderId as _;

    use super::*;
    use crate::StateAt;
    use crate::raft::types::{LogId, StoredMembership, Vote};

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
            let leader = Vote::new(1, NodeId(1)).leader_id.to_committed();
            let last_log_id = Some(LogId::new(leader, 3));
            let snapshot = SnapshotMeta { last_membership, last_log_id };
            let end =
                end_of_sole_voter(NodeId(1), &snapshot, &State::new(now), &LogState::default());
            assert_eq!(end.map(|end| end.index), is_damaged.then_some(3), "{voters:?}");
            let checked = check(&dir, NodeId(1), &snapshot, &LogState::default(), &backups);
            assert_eq!(checked.is_err(), is_damaged, "{voters:?}");
        }
    }
}
