//! How far a node has acknowledged votes and entries.
//!
//! The other nodes rely on what a node has acknowledged: a candidate on its vote, a leader on its
//! copy of an entry. So a node must never come back with less.
//!
//! Within one vote, a node never truncates an entry of the leader that it voted for, and a leader
//! commits nothing before a majority holds an entry of its own. So the last vote, and the last entry
//! of that leader, are all that others rely on, and both only grow.

use serde::{Deserialize, Serialize};

use crate::NodeId;
use crate::raft::types::{LogId, Vote};

/// The last vote on a node's disk, and the last entry there of the leader that it voted for.
///
/// They compare as votes and log ids do in Raft: by term before index.
#[derive(
    Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize,
)]
pub(crate) struct Acknowledged {
    term: u64,
    candidate: NodeId,
    /// Whether the candidate is known to have won.
    is_leader: bool,
    /// The index of the last entry of that leader; 0 if there is none.
    index: u64,
}

impl Acknowledged {
    /// Returns what a log acknowledges that holds this vote and ends with this entry.
    pub(crate) fn new(vote: Option<Vote>, last: Option<LogId>) -> Self {
        let mut acknowledged = Self::default();
        if let Some(vote) = vote {
            acknowledged.add_vote(&vote);
        }
        if let Some(last) = last {
            acknowledged.add_entry(&last);
        }
        acknowledged
    }

    pub(crate) fn add_vote(&mut self, vote: &Vote) {
        let leader = vote.leader_id;
        let (term, candidate, is_leader) = (leader.term, leader.node_id, vote.committed);
        *self = (*self).max(Self { term, candidate, is_leader, index: 0 });
    }

    pub(crate) fn add_entry(&mut self, entry: &LogId) {
        let leader = entry.leader_id;
        if (leader.term, leader.node_id) == (self.term, self.candidate) {
            self.index = self.index.max(entry.index());
        }
    }
}

#[cfg(test)]
mod tests {
    use openraft::vote::RaftLeaderId as _;

    use super::*;

    fn entry(term: u64, leader: u64, index: u64) -> LogId {
        LogId::new(Vote::new(term, NodeId(leader)).leader_id.to_committed(), index)
    }

    #[test]
    fn grows_with_each_vote_and_with_each_entry_of_its_leader() {
        let mut acknowledged = Acknowledged::default();
        let mut last = acknowledged;
        let mut grows = |change: &dyn Fn(&mut Acknowledged)| {
            change(&mut acknowledged);
            let has_grown = acknowledged > last;
            last = acknowledged;
            has_grown
        };
        assert!(grows(&|all| all.add_vote(&Vote::new(1, NodeId(2)))));
        assert!(grows(&|all| all.add_vote(&Vote::new_committed(1, NodeId(2)))));
        assert!(grows(&|all| all.add_entry(&entry(1, 2, 50))));
        assert!(grows(&|all| all.add_vote(&Vote::new(2, NodeId(1)))));
        // Entries of an older leader may be truncated.
        assert!(!grows(&|all| all.add_entry(&entry(1, 2, 51))));
        assert!(grows(&|all| all.add_vote(&Vote::new_committed(2, NodeId(1)))));
        assert!(grows(&|all| all.add_entry(&entry(2, 1, 7))), "term before index");
        assert!(!grows(&|all| all.add_vote(&Vote::new_committed(2, NodeId(1)))));
        let reopened =
            Acknowledged::new(Some(Vote::new_committed(2, NodeId(1))), Some(entry(2, 1, 7)));
        assert_eq!(reopened, acknowledged);
    }
}
