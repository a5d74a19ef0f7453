//! The clocks and versions that the other nodes report, and when each was last heard from.

use std::collections::BTreeMap;
use std::time::Duration;

use jeton_core::token::UnixSeconds;
use parking_lot::Mutex;

use super::message::Envelope;
use crate::raft::runtime::Instant;
use crate::{CLOCK_OFFSET_MAX, NodeId, StateVersion};

/// How long a reported clock or address is used.
const FRESH: Duration = Duration::from_secs(10);

/// The last report of each other node.
#[derive(Debug, Default)]
pub(crate) struct PeerReports {
    last: Mutex<BTreeMap<NodeId, PeerReport>>,
    /// The addresses to which nodes have moved, and when they last said so.
    moves: Mutex<BTreeMap<NodeId, (String, Instant)>>,
}

/// The last report of one node.
#[derive(Clone, Debug)]
pub(crate) struct PeerReport {
    pub(crate) at: Instant,
    /// Its clock at that moment.
    clock: UnixSeconds,
    /// This node's clock at that moment.
    own: UnixSeconds,
    pub(crate) version: String,
    /// The highest state version that it supports.
    newest_version: StateVersion,
}

impl PeerReport {
    /// Returns how far its clock is ahead of this node's, in seconds, while this node's shows
    /// `own`.
    ///
    /// The difference accounts for steps of this node's clock since the report.
    pub(crate) fn offset(&self, own: UnixSeconds) -> i64 {
        let then = ahead(self.clock, self.own);
        let step = ahead(own, self.own.plus(self.at.elapsed().as_secs()));
        // Two readings in whole seconds may differ by one.
        if step.unsigned_abs() <= 1 { then } else { then.saturating_sub(step) }
    }
}

/// Returns how far `one` is ahead of `other`, in seconds.
fn ahead(one: UnixSeconds, other: UnixSeconds) -> i64 {
    let ahead = i128::from(one.get()) - i128::from(other.get());
    i64::try_from(ahead.clamp(i64::MIN.into(), i64::MAX.into())).unwrap_or(0)
}

impl PeerReports {
    /// Notes the header of a message that arrived when this node's clock showed `own`.
    pub(crate) fn note(&self, head: Envelope, own: UnixSeconds) {
        let Envelope { from, clock, version, newest_version, .. } = head;
        let report = PeerReport { at: Instant::now(), clock, own, version, newest_version };
        self.last.lock().insert(from, report);
    }

    /// Returns the last report of `node_id`.
    pub(crate) fn of(&self, node_id: NodeId) -> Option<PeerReport> {
        self.last.lock().get(&node_id).cloned()
    }

    /// Returns how far the clock of `node_id` is ahead of this node's, which shows `own`, in
    /// seconds, if there is a fresh report.
    pub(crate) fn offset(&self, node_id: NodeId, own: UnixSeconds) -> Option<i64> {
        let all = self.last.lock();
        all.get(&node_id).filter(|one| one.at.elapsed() <= FRESH).map(|one| one.offset(own))
    }

    /// Returns the highest state version that `node_id` supports, if there is a fresh report.
    pub(crate) fn newest_version(&self, node_id: NodeId) -> Option<StateVersion> {
        let fresh = self.of(node_id).filter(|one| one.at.elapsed() <= FRESH);
        fresh.map(|one| one.newest_version)
    }

    /// Returns the [offset](Self::offset) of each of `nodes` that has a fresh report.
    pub(crate) fn offsets(&self, nodes: &[NodeId], own: UnixSeconds) -> Vec<i64> {
        nodes.iter().filter_map(|node_id| self.offset(*node_id, own)).collect()
    }

    pub(super) fn forget(&self, node_id: NodeId) {
        self.last.lock().remove(&node_id);
        self.moves.lock().remove(&node_id);
    }

    /// Notes that `node_id` has moved. Committing its new address may need that node's own copy.
    pub(crate) fn note_move(&self, node_id: NodeId, address: String) {
        let mut moves = self.moves.lock();
        moves.insert(node_id, (address, Instant::now()));
    }

    /// Returns where `node_id` has moved to, if there is a fresh report.
    pub(super) fn moved_to(&self, node_id: NodeId) -> Option<String> {
        let moves = self.moves.lock();
        let (address, at) = moves.get(&node_id)?;
        (at.elapsed() <= FRESH).then(|| address.clone())
    }
}

/// Returns `true` if this node's clock is off: more than half of all clocks, its own included,
/// differ from it by more than [`CLOCK_OFFSET_MAX`].
pub(crate) fn is_off(offsets: &[i64]) -> bool {
    let far = offsets.iter().filter(|offset| offset.unsigned_abs() > CLOCK_OFFSET_MAX).count();
    far * 2 > offsets.len() + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_account_for_steps_of_the_own_clock() {
        let now = 1_790_000_000;
        let at = UnixSeconds::new;
        let reports = PeerReports::default();
        for (node, clock) in [(1, now + 5), (2, now)] {
            let head = Envelope::first([7; 16], NodeId(node), NodeId(3));
            reports.note(Envelope { clock: at(clock), ..head }, at(now));
        }
        for (own, offsets) in [
            (now, [5, 0]),
            (now + 1, [5, 0]),
            (now + 3_600, [-3_595, -3_600]),
            (now - 3_600, [3_605, 3_600]),
        ] {
            assert_eq!(reports.offsets(&[NodeId(1), NodeId(2)], at(own)), offsets, "{own}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_report_is_used_for_ten_seconds() {
        let (now, node) = (UnixSeconds::new(1_790_000_000), NodeId(1));
        let reports = PeerReports::default();
        reports.note(Envelope::first([7; 16], node, NodeId(3)), now);
        reports.note_move(node, "elsewhere".to_owned());
        for (wait, is_used) in [(FRESH, true), (Duration::from_millis(1), false)] {
            tokio::time::advance(wait).await;
            let own = now.plus(FRESH.as_secs());
            assert_eq!(reports.offset(node, own).is_some(), is_used);
            assert_eq!(reports.offsets(&[node], own).len(), usize::from(is_used));
            assert_eq!(reports.newest_version(node).is_some(), is_used);
            assert_eq!(reports.moved_to(node).is_some(), is_used);
        }
    }

    #[test]
    fn a_clock_is_off_if_most_others_contradict_it() {
        for (offsets, off) in [
            (&[][..], false),
            (&[3_600], false),
            (&[0, 3_600], false),
            (&[-60, 60], false),
            (&[-61, -61], true),
            (&[61, 3_600], true),
            (&[0, 0, 61, 61], false),
            (&[0, 61, 61, 61], true),
        ] {
            assert_eq!(is_off(offsets), off, "{offsets:?}");
        }
    }
}
