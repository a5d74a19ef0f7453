//! The cluster as openraft on this node currently sees it: the leader, the voters, and how far the
//! other members are. Read-only.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::type_config::async_runtime::watch::WatchReceiver as _;
use openraft::{Instant, ServerState};

use super::transport::PeerAddress;
use crate::NodeId;
use crate::autopilot::ANSWERED;
use crate::raft::runtime::{Panics, timeout};
use crate::raft::store::Raft;
use crate::raft::types::{LeaderId, Member, MetricsWatch, RaftMetrics, StoredMembership};

/// How often an idle lone node checks what causes no entry: its clock, and the space on its disk.
const IDLE_CHECK: Duration = Duration::from_secs(5);

/// Reads openraft's metrics.
#[derive(Clone)]
pub(crate) struct View {
    raft: Raft,
    watch: MetricsWatch,
    /// This node.
    own: NodeId,
    panics: Panics,
}

impl View {
    pub(crate) fn new(raft: Raft, own: NodeId, panics: Panics) -> Self {
        Self { watch: raft.metrics(), raft, own, panics }
    }

    pub(crate) fn metrics<T>(&self, read: impl FnOnce(&RaftMetrics) -> T) -> T {
        read(&self.watch.borrow_watched())
    }

    /// Returns `true` while the engine runs, see [`View::why_stopped`].
    pub(crate) fn runs(&self) -> bool {
        self.why_stopped().is_none()
    }

    /// Returns why the engine appends nothing more: a write failed, or a task panicked.
    pub(crate) fn why_stopped(&self) -> Option<String> {
        if self.panics.happened() {
            // openraft's metrics stay as they were.
            return Some("it panicked; see the log, then restart jeton".to_owned());
        }
        self.metrics(|metrics| metrics.running_state.as_ref().err().map(ToString::to_string))
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.metrics(|metrics| metrics.state == ServerState::Leader)
    }

    /// Returns this node with its term if it leads and has applied an entry of its own. Until then,
    /// its state may lack entries of earlier leaders.
    pub(crate) fn established_leader(&self) -> Option<LeaderId> {
        self.metrics(|metrics| {
            let last = metrics.last_applied?.leader_id;
            (metrics.state == ServerState::Leader && last == metrics.vote.leader_id).then_some(last)
        })
    }

    /// Returns `true` if this node is a member, as far as its log says.
    pub(crate) fn is_member(&self) -> bool {
        self.metrics(|metrics| metrics.membership_config.get_node(&self.own).is_some())
    }

    /// Returns `true` if there is no other member.
    pub(crate) fn is_lone(&self) -> bool {
        self.metrics(|metrics| metrics.membership_config.nodes().count() <= 1)
    }

    /// Returns the index of the last entry if this node leads, is the only member, and has applied
    /// that entry. The engine then has nothing to do until the next entry.
    pub(crate) fn idle_at(&self) -> Option<u64> {
        let is_alone = self.runs() && self.is_leader() && self.is_lone() && self.is_member();
        self.metrics(|metrics| {
            let applied = metrics.last_applied?.index();
            (is_alone && metrics.last_log_index == Some(applied)).then_some(applied)
        })
    }

    /// Waits while this node is [idle at](Self::idle_at) `index`, for at most [`IDLE_CHECK`]. Returns
    /// `true` if it still is.
    pub(crate) async fn stays_idle(&self, index: u64) -> bool {
        let mut metrics = self.raft.metrics();
        let woken =
            async { while self.idle_at() == Some(index) && metrics.changed().await.is_ok() {} };
        timeout(IDLE_CHECK, woken).await.is_err()
    }

    /// Returns `true` if this node is the only voter, so that no other node has to confirm its
    /// decisions.
    pub(crate) fn is_sole_voter(&self) -> bool {
        // Each download asks this, and `voter_ids` would allocate.
        self.metrics(|metrics| {
            let configs = metrics.membership_config.membership().get_joint_config();
            configs.iter().flatten().all(|id| *id == self.own)
        })
    }

    /// Returns the leader, which may be this node.
    pub(crate) fn leader(&self) -> Option<PeerAddress> {
        let (leader, member) = self.metrics(|metrics| {
            let leader = metrics.current_leader?;
            Some((leader, metrics.membership_config.get_node(&leader).cloned()))
        })?;
        Some(PeerAddress { node_id: leader, address: member.unwrap_or_default().address })
    }

    /// Returns once this node knows a leader other than `leader`.
    pub(crate) async fn leader_changes(&self, leader: NodeId) {
        let mut metrics = self.raft.metrics();
        let is_other =
            |metrics: &RaftMetrics| metrics.current_leader.is_some_and(|now| now != leader);
        while !is_other(&metrics.borrow_watched()) {
            if metrics.changed().await.is_err() {
                // The engine has stopped; the caller's deadline ends the wait.
                return std::future::pending().await;
            }
        }
    }

    pub(crate) fn members(&self) -> BTreeMap<NodeId, Member> {
        self.metrics(|metrics| members_of(&metrics.membership_config))
    }

    /// Returns all members and the ids of the voters, for display. On the leader, these are the
    /// committed ones: a change that no majority has confirmed may never take effect.
    pub(crate) fn listed(&self) -> (BTreeMap<NodeId, Member>, BTreeSet<NodeId>) {
        self.metrics(|metrics| {
            // Other nodes may know a change that they were sent, but not that it is committed.
            let config = if metrics.state == ServerState::Leader {
                &metrics.committed_membership_config
            } else {
                &metrics.membership_config
            };
            (members_of(config), config.voter_ids().collect())
        })
    }

    /// Returns all members but this node.
    pub(crate) fn others(&self) -> Vec<PeerAddress> {
        let others = self.members().into_iter().filter(|(id, _)| *id != self.own);
        others.map(|(node_id, member)| PeerAddress { node_id, address: member.address }).collect()
    }

    /// Returns all voters but this node, once the engine has started.
    pub(crate) async fn other_voters(&self) -> Vec<PeerAddress> {
        // The engine answers after it has set its metrics.
        let _ = self.raft.is_initialized().await;
        let voters = self.voter_ids();
        self.others().into_iter().filter(|other| voters.contains(&other.node_id)).collect()
    }

    /// Returns the voters; during a change, the old and the new ones.
    fn voter_ids(&self) -> BTreeSet<NodeId> {
        self.metrics(|metrics| metrics.membership_config.voter_ids().collect())
    }

    /// Returns the other voters, if this node is a voter.
    pub(crate) fn fellow_voters(&self) -> BTreeSet<NodeId> {
        let mut voters = self.voter_ids();
        if voters.remove(&self.own) { voters } else { BTreeSet::new() }
    }

    /// Returns the voters, or `None` during a change.
    pub(crate) fn uniform_voters(&self) -> Option<BTreeSet<NodeId>> {
        self.metrics(|metrics| {
            match metrics.membership_config.membership().get_joint_config().as_slice() {
                [voters] => Some(voters.clone()),
                _ => None,
            }
        })
    }

    /// Returns `true` if a change of the voters has begun, is committed, and is not finished.
    pub(crate) fn is_change_half_done(&self) -> bool {
        self.metrics(|metrics| {
            let joint = metrics.membership_config.membership().get_joint_config().len() > 1;
            joint && metrics.membership_config == metrics.committed_membership_config
        })
    }

    /// Returns the index of the last entry that a member is known to have. Only a leader knows it.
    pub(crate) fn matched(&self, id: NodeId) -> Option<u64> {
        self.metrics(|metrics| {
            let matched = metrics.replication.as_ref()?.get(&id).copied().flatten()?;
            Some(matched.index())
        })
    }

    /// Returns how long ago a member acknowledged a heartbeat. Only a leader knows it.
    ///
    /// A member falls silent here, even if it answers other messages, when its engine has stopped,
    /// while it installs a snapshot, and while its log hangs (see `RaftLedger::append`). A slow disk
    /// does not delay the acknowledgement, which therefore says nothing about stored entries.
    pub(crate) fn acknowledged(&self, id: NodeId) -> Option<Duration> {
        self.metrics(|metrics| {
            let last = metrics.heartbeat.as_ref()?.get(&id).copied().flatten()?;
            Some(Instant::elapsed(&*last))
        })
    }

    /// Returns `true` if a member has answered recently. Only a leader knows it.
    pub(crate) fn answers(&self, id: NodeId) -> bool {
        self.acknowledged(id).is_some_and(|ago| ago <= ANSWERED)
    }
}

fn members_of(config: &StoredMembership) -> BTreeMap<NodeId, Member> {
    config.nodes().map(|(id, member)| (*id, member.clone())).collect()
}
