//! How nodes notice that their states differ.
//!
//! Nodes that have applied the same entries must hold the same state. So each node hashes its whole
//! state at the same entries: the first ones of each minute of the log's time. Every message names
//! the sender's last hash, and the receiver compares it with its own.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jeton_core::token::UnixSeconds;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::{NodeId, State, snapshot};

/// The time between two hashes, in seconds of the log's time. A hash reads the whole state, on a
/// thread of its own.
const PERIOD: u64 = 60;

/// How many own hashes are kept, for nodes that are behind or ahead.
const KEPT: usize = 10;

/// A hash of the state after one entry.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct ReplicaHash {
    index: u64,
    hash: [u8; 8],
}

impl ReplicaHash {
    /// Hashes the state after the entry `index`.
    pub(crate) fn of(index: u64, state: &State) -> Self {
        let [a, b, c, d, e, f, g, h, ..] = snapshot::state_hash(state);
        Self { index, hash: [a, b, c, d, e, f, g, h] }
    }

    /// Returns `true` if a hash is due after an entry that advanced the log's time like this.
    pub(crate) const fn is_due(before: UnixSeconds, after: UnixSeconds) -> bool {
        before.get() / PERIOD != after.get() / PERIOD
    }
}

/// The last hashes of this node and of the others.
#[derive(Debug, Default)]
pub(crate) struct ReplicaHashes(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    own: VecDeque<ReplicaHash>,
    peers: BTreeMap<NodeId, Comparison>,
}

/// How the state of another node compares with this node's.
#[derive(Debug)]
struct Comparison {
    last: ReplicaHash,
    /// The last entry after which both were equal.
    equal_at: Option<u64>,
    /// The first entry after which they differed, if they still do.
    differs_since: Option<u64>,
}

impl ReplicaHashes {
    /// Returns this node's last hash.
    pub(crate) fn last(&self) -> Option<ReplicaHash> {
        self.0.lock().own.back().copied()
    }

    /// Adds a hash of this node's state.
    pub(crate) fn add(&self, hash: ReplicaHash) {
        let mut inner = self.0.lock();
        let Inner { own, peers } = &mut *inner;
        if own.len() == KEPT {
            own.pop_front();
        }
        own.push_back(hash);
        peers.values_mut().for_each(|peer| peer.compare(own));
    }

    /// Notes the last hash of `peer`. Returns `true` if this shows that its state differs now.
    pub(crate) fn receive(&self, peer: NodeId, hash: ReplicaHash) -> bool {
        let mut inner = self.0.lock();
        let Inner { own, peers } = &mut *inner;
        let new = Comparison { last: hash, equal_at: None, differs_since: None };
        let peer = peers.entry(peer).or_insert(new);
        let was_equal = peer.differs_since.is_none();
        peer.last = hash;
        peer.compare(own);
        was_equal && peer.differs_since.is_some()
    }

    pub(crate) fn forget(&self, peer: NodeId) {
        self.0.lock().peers.remove(&peer);
    }

    /// Returns the nodes whose state differs from this node's.
    pub(crate) fn differing(&self) -> Vec<NodeId> {
        let inner = self.0.lock();
        let differing = inner.peers.iter().filter(|(_, peer)| peer.differs_since.is_some());
        differing.map(|(id, _)| *id).collect()
    }

    /// Returns `true` if the state of a voter differs from that of this node, `own`, and no majority
    /// of the voters is known to agree with `own` since.
    pub(crate) fn is_doubtful(&self, own: NodeId, voters: &BTreeSet<NodeId>) -> bool {
        let inner = self.0.lock();
        let compared = || inner.peers.iter().filter(|(id, _)| voters.contains(id));
        let Some(since) = compared().filter_map(|(_, peer)| peer.differs_since).min() else {
            return false;
        };
        let agrees =
            |peer: &Comparison| peer.differs_since.is_none() && peer.equal_at >= Some(since);
        let agree = compared().filter(|(_, peer)| agrees(peer)).count();
        let agree = agree + usize::from(voters.contains(&own));
        agree * 2 <= voters.len()
    }
}

impl Comparison {
    fn compare(&mut self, own: &VecDeque<ReplicaHash>) {
        let Some(own) = own.iter().find(|own| own.index == self.last.index) else { return };
        if *own == self.last {
            (self.equal_at, self.differs_since) = (Some(own.index), None);
        } else {
            self.differs_since.get_or_insert(own.index);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(index: u64, hash: u8) -> ReplicaHash {
        ReplicaHash { index, hash: [hash; 8] }
    }

    #[test]
    fn a_node_is_in_doubt_while_no_majority_agrees_with_it() {
        let voters = BTreeSet::from([1, 2, 3].map(NodeId));
        let hashes = ReplicaHashes::default();
        let doubts = || hashes.is_doubtful(NodeId(1), &voters);
        assert!(!hashes.receive(NodeId(2), hash(60, 7)), "nothing to compare with");
        hashes.add(hash(60, 7));
        assert!(!hashes.receive(NodeId(3), hash(60, 7)));
        assert_eq!((hashes.differing(), doubts()), (vec![], false));

        hashes.add(hash(120, 8));
        assert!(hashes.receive(NodeId(2), hash(120, 9)));
        assert!(!hashes.receive(NodeId(2), hash(120, 9)), "reported once");
        assert_eq!(hashes.differing(), [NodeId(2)]);
        assert!(doubts(), "the third node agreed before, not yet now");
        hashes.receive(NodeId(3), hash(120, 8));
        assert!(!doubts());
        // The majority is remembered while the difference lasts.
        hashes.add(hash(180, 1));
        hashes.receive(NodeId(2), hash(180, 2));
        assert!(!doubts());
        hashes.receive(NodeId(3), hash(180, 2));
        assert!(doubts());
        hashes.receive(NodeId(2), hash(180, 1));
        assert_eq!((hashes.differing(), doubts()), (vec![NodeId(3)], false));
    }

    #[test]
    fn learners_decide_nothing_but_need_a_majority_of_the_voters() {
        let hashes = ReplicaHashes::default();
        hashes.add(hash(60, 7));
        hashes.receive(NodeId(4), hash(60, 8));
        assert_eq!(hashes.differing(), [NodeId(4)]);
        assert!(!hashes.is_doubtful(NodeId(1), &BTreeSet::from([NodeId(1)])));
        assert!(hashes.is_doubtful(NodeId(1), &BTreeSet::from([NodeId(4)])));
    }

    #[test]
    fn compares_a_hash_that_comes_early_or_up_to_ten_minutes_late() {
        let hashes = ReplicaHashes::default();
        hashes.receive(NodeId(2), hash(0, 8));
        (0..=10).for_each(|index| hashes.add(hash(index, 7)));
        assert_eq!(hashes.differing(), [NodeId(2)]);
        assert!(!hashes.receive(NodeId(3), hash(0, 8)));
        assert!(hashes.receive(NodeId(3), hash(1, 8)));
    }

    #[test]
    fn half_of_the_voters_are_not_a_majority() {
        let hashes = ReplicaHashes::default();
        hashes.add(hash(60, 7));
        hashes.receive(NodeId(2), hash(60, 8));
        assert!(hashes.is_doubtful(NodeId(1), &BTreeSet::from([1, 2].map(NodeId))));
    }
}
