//! Finds the members that answer the leader, but take none of the entries that they lack.
//!
//! Heartbeats are short, so they pass a line that loses or starves long messages. The lag does not
//! show it either: a few entries can have megabytes, and a snapshot lowers the lag only at its end.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;

use super::view::View;
use crate::raft::runtime::Instant;
use crate::{NodeId, StalledMember};

/// How long a member may make no progress. A message of the usual length has at most half as long.
const STALLED_AFTER: Duration = Duration::from_secs(20);

/// A member that has not answered for longer than this is down rather than stalled.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// The members that lack entries, each with the last entry that it has, and when it last made
/// progress.
#[derive(Debug, Default)]
pub(crate) struct Stalls(Mutex<BTreeMap<NodeId, (Option<u64>, Instant)>>);

impl Stalls {
    /// Notes how far the members are. Only a leader hears from them.
    pub(crate) fn observe(&self, view: &View) {
        let last = view.metrics(|metrics| metrics.last_log_index);
        let answers = |id: &NodeId| view.acknowledged(*id).is_some_and(|ago| ago <= SILENCE_MAX);
        let others = view.others().into_iter().map(|other| other.node_id).filter(answers);
        self.note_behind(others.map(|id| (id, view.matched(id))).filter(|(_, at)| *at < last));
    }

    fn note_behind(&self, members: impl IntoIterator<Item = (NodeId, Option<u64>)>) {
        let mut behind = self.0.lock();
        let before = std::mem::take(&mut *behind);
        for (node_id, matched) in members {
            let unchanged = before.get(&node_id).filter(|(earlier, _)| *earlier == matched);
            behind.insert(node_id, unchanged.copied().unwrap_or_else(|| (matched, Instant::now())));
        }
    }

    /// Notes that a member has taken a piece of a snapshot.
    pub(super) fn note_piece(&self, node_id: NodeId) {
        self.0.lock().remove(&node_id);
    }

    /// Returns the members that have made no progress for at least [`STALLED_AFTER`].
    pub(crate) fn list(&self) -> Vec<StalledMember> {
        let behind = self.0.lock();
        let waiting = behind.iter().map(|(node_id, (_, since))| (*node_id, since.elapsed()));
        waiting
            .filter(|(_, waited)| *waited >= STALLED_AFTER)
            .map(|(node_id, waited)| StalledMember { node_id, seconds: waited.as_secs() })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_member_that_stays_at_one_entry_and_takes_no_piece_is_stalled() {
        let stalls = Stalls::default();
        let [stuck, slow, by_snapshot, level] = [1, 2, 3, 4].map(NodeId);
        stalls.note_behind([(stuck, None), (slow, Some(5)), (by_snapshot, None), (level, Some(5))]);

        advance(STALLED_AFTER / 2).await;
        stalls.note_piece(by_snapshot);
        stalls.note_behind([(stuck, None), (slow, Some(6)), (by_snapshot, None)]);
        assert_eq!(stalls.list(), []);

        advance(STALLED_AFTER / 2).await;
        assert_eq!(stalls.list(), [StalledMember { node_id: stuck, seconds: 20 }]);
    }
}
