//! [`Membership`] for [`RaftLedger`]: lists the members, and forwards changes to the leader.

use std::collections::BTreeSet;
use std::io;
use std::pin::Pin;
use std::time::Duration;

use jeton_core::problem::{Level, Problem, ProblemName};

use super::RaftLedger;
use crate::autopilot::VoterCount;
use crate::membership::{Membership, MembershipFuture};
use crate::raft::members::{CHANGE_MAX, list_members};
use crate::raft::peers::{CallError, MemberChange, Request, Response, RoleChange};
use crate::raft::runtime::{Instant, sleep, timeout};
use crate::{
    ChangeUnavailable, MemberList, MemberStatus, MemberTraits, MembershipError, NodeId,
    OutcomeUnknown, StalledMember, State, StateVersion, Unavailable, Unready,
};

/// How long a node that stops tries to leave, beyond the time that an election may take.
const LEAVE_MARGIN: Duration = Duration::from_secs(1);

/// How long to wait before the next attempt.
const RETRY: Duration = Duration::from_millis(100);

/// How long the leader may take to list the members.
const LIST_WITHIN: Duration = Duration::from_secs(1);

impl RaftLedger {
    /// Notes that this node is ephemeral. The log records that too, but a node that the leader cannot
    /// reach has no log.
    pub fn mark_ephemeral(&self) {
        self.reachability.mark_ephemeral();
    }

    /// Removes this ephemeral node from the cluster. Call this after its last download.
    ///
    /// # Errors
    ///
    /// [`MembershipError`] if no leader has confirmed that within the time of an election. The leader
    /// then removes the node once it has been silent for a minute.
    pub async fn leave(&self) -> Result<(), MembershipError> {
        let give_up = Instant::now() + self.failover_time() + LEAVE_MARGIN;
        loop {
            match self.try_change(&MemberChange::Leave, give_up).await {
                Ok(()) | Err(MembershipError::NotAMember(_)) => return Ok(()),
                Err(_) if self.peers.is_non_member() => return Ok(()),
                Err(error) if Instant::now() + RETRY >= give_up => return Err(error),
                Err(_) => sleep(RETRY).await,
            }
        }
    }

    /// Returns `true` if the members refuse this node as a non-member, and it hears from no leader.
    /// A removed node finds that out within about five seconds, also after a restart, if it reaches
    /// any persistent member that it knows.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.peers.is_non_member() && self.live_leader().is_none()
    }

    /// Waits until this node, as the leader, has changed the members without an operator's request.
    /// Returns the change in words, for the audit log.
    pub async fn next_automatic_change(&self) -> Option<String> {
        self.changes.next_step_taken().await
    }

    /// Has the leader change the members, and follows changes of the leader.
    async fn change_members(&self, change: MemberChange) -> Result<(), MembershipError> {
        let give_up = Instant::now() + CHANGE_MAX;
        loop {
            match self.try_change(&change, give_up).await {
                Err(MembershipError::Unavailable(_) | MembershipError::InProgress)
                    if Instant::now() + RETRY < give_up =>
                {
                    sleep(RETRY).await;
                }
                result => return result,
            }
        }
    }

    async fn try_change(
        &self,
        change: &MemberChange,
        give_up: Instant,
    ) -> Result<(), MembershipError> {
        let unavailable = |reason| Err(MembershipError::Unavailable(reason));
        let unknown = |reason| Err(MembershipError::OutcomeUnknown(reason));
        let Some(leader) = self.view.leader() else {
            return unavailable(ChangeUnavailable::NoLeader);
        };
        if matches!(change, MemberChange::Admit(..)) {
            match self.require(StateVersion::OLDEST_SERVED) {
                Ok(()) => {}
                Err(Unavailable::Unready(Unready::OldStateVersion(_))) => {
                    return Err(MembershipError::OldMember);
                }
                Err(_) => return unavailable(ChangeUnavailable::NoLeader),
            }
        }
        if leader.node_id == self.identity.node_id {
            return self.change_here(leader.node_id, change.clone()).await;
        }
        let within = give_up.saturating_duration_since(Instant::now());
        let request = Request::Change(change.clone());
        match self.peers.ask(&leader, &request, within).await {
            Ok(Response::Change(changed)) => changed,
            Ok(Response::NotLeader) => unavailable(ChangeUnavailable::LeaderChanged),
            Ok(_) => unknown(OutcomeUnknown::LeaderFailed),
            Err(CallError::NotDone(error)) => {
                unavailable(ChangeUnavailable::NotForwarded(error.to_string()))
            }
            Err(CallError::Unknown(error)) => unknown(OutcomeUnknown::NoAnswer(error.to_string())),
        }
    }

    /// Changes the members as the leader; node `from` asks for it.
    pub(crate) async fn change_here(
        &self,
        from: NodeId,
        change: MemberChange,
    ) -> Result<(), MembershipError> {
        let changed = timeout(CHANGE_MAX, self.changes.carry_out(from, change));
        let unconfirmed = MembershipError::OutcomeUnknown(OutcomeUnknown::NotConfirmed);
        changed.await.unwrap_or(Err(unconfirmed))
    }

    /// Lists the members as this node sees them.
    pub(crate) fn members_here(&self) -> Vec<MemberStatus> {
        let mut members = list_members(&self.view, &self.peers, self.live_leader());
        let has_traits = self.applied.version() >= StateVersion::NODES;
        if members.len() > 1 && has_traits && !self.staleness().is_stale() {
            // For a moment, the log can list a new node whose traits are not applied yet. It must
            // not be taken for a silent host of a VPN server.
            members.retain(|one| {
                one.traits != MemberTraits::UNKNOWN
                    || one.node_id == self.identity.node_id
                    || self.applied.member(one.node_id).is_some()
                        && !self.traits(one.node_id).is_ephemeral
            });
        }
        members
    }

    /// Answers another node's request for the members.
    pub(super) fn members_response(&self) -> Response {
        let members = self.members_here();
        let traits: Vec<_> = members.iter().map(|member| member.traits).collect();
        Response::MembersWithTraits(members.into_iter().zip(traits).collect())
    }

    fn change_roles(&self, change: RoleChange) -> MembershipFuture<'_, ()> {
        Box::pin(self.change_members(MemberChange::Roles(change)))
    }
}

impl Membership for RaftLedger {
    fn members(&self) -> Pin<Box<dyn Future<Output = MemberList> + Send + '_>> {
        Box::pin(async move {
            let leader = self.view.leader();
            let other = leader.filter(|leader| leader.node_id != self.identity.node_id);
            let Some(leader) = other else { return self.members_known_here() };
            let members = match self.peers.ask(&leader, &Request::Members, LIST_WITHIN).await {
                Ok(Response::Members(members)) => members,
                Ok(Response::MembersWithTraits(members)) => members
                    .into_iter()
                    .map(|(one, traits)| MemberStatus { traits, ..one })
                    .collect(),
                Ok(_) | Err(_) => return self.members_known_here(),
            };
            // A leader that lost its majority may not know its successor.
            let is_by_leader = members.iter().any(|member| member.is_leader);
            let is_half_changed = self.view.uniform_voters().is_none();
            MemberList { members, is_by_leader, is_half_changed }
        })
    }

    fn members_known_here(&self) -> MemberList {
        let is_by_leader = self.live_leader() == Some(self.identity.node_id);
        let is_half_changed = self.view.uniform_voters().is_none();
        MemberList { members: self.members_here(), is_by_leader, is_half_changed }
    }

    fn spends_forwarded(&self) -> u64 {
        self.forwarder.spends_forwarded()
    }

    fn peer_errors(&self) -> Vec<Problem> {
        // If the cluster refuses this node, its readiness says so.
        if self.peers.refusal().is_some() {
            return Vec::new();
        }
        let members = self.members_here();
        let differing = if self.peers.is_doubtful() { Vec::new() } else { self.peers.differing() };
        let errors = self.peers.errors.list();
        let mut problems = Vec::from_iter(self.reachability.alarm());
        for member in &members {
            // A state that differs is a bug, whichever member has it.
            for (all, level) in [(&errors, member.absence()), (&differing, Some(Level::Fault))] {
                let found = all.iter().find(|(node_id, _)| *node_id == member.node_id);
                let Some(((node_id, why), level)) = found.zip(level) else { continue };
                let problem = Problem::fault(format!("node {node_id}: {why}"))
                    .named(ProblemName::NodeError)
                    .with_remedy("`jeton status` on that node, or its log, says more");
                problems.push(Problem { level, ..problem });
            }
        }
        problems
    }

    fn surviving_state(&self) -> io::Result<State> {
        self.state_after_whole_log()
    }

    fn stalled_members(&self) -> Vec<StalledMember> {
        self.peers.stalls.list()
    }

    fn add_learner(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()> {
        Box::pin(self.change_members(MemberChange::AddLearner(node_id, address)))
    }

    fn admit(
        &self,
        node_id: NodeId,
        address: String,
        traits: MemberTraits,
    ) -> MembershipFuture<'_, ()> {
        Box::pin(self.change_members(MemberChange::Admit(node_id, address, traits)))
    }

    fn traits(&self, node_id: NodeId) -> MemberTraits {
        self.applied.traits(node_id)
    }

    fn wanted_voters(&self) -> Option<VoterCount> {
        self.voters
    }

    fn set_address(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()> {
        Box::pin(self.change_members(MemberChange::SetAddress(node_id, address)))
    }

    fn promote(&self, node_ids: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        self.change_roles(RoleChange { promote: node_ids, ..RoleChange::default() })
    }

    fn demote(&self, node_ids: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        self.change_roles(RoleChange { demote: node_ids, ..RoleChange::default() })
    }

    fn replace(&self, old: NodeId, new: NodeId) -> MembershipFuture<'_, ()> {
        let (promote, remove) = (BTreeSet::from([new]), BTreeSet::from([old]));
        self.change_roles(RoleChange { promote, remove, ..RoleChange::default() })
    }

    fn remove(&self, node_ids: BTreeSet<NodeId>) -> MembershipFuture<'_, ()> {
        self.change_roles(RoleChange { remove: node_ids, ..RoleChange::default() })
    }

    fn transfer_leader(&self, to: Option<NodeId>) -> MembershipFuture<'_, ()> {
        Box::pin(self.change_members(MemberChange::TransferLeader(to)))
    }
}
