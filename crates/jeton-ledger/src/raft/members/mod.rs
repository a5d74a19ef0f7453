//! Changes of the membership, as the leader makes them.

mod admission;
mod driver;
mod listing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::ChangeMembers;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use tokio::sync::{Mutex, mpsc};

use crate::autopilot::{AutopilotStep, LAG_MAX};
use crate::raft::peers::{MemberChange, Peers, RoleChange, View};
use crate::raft::runtime::{Instant, sleep};
use crate::raft::spend::Forwarder;
use crate::raft::store::{Raft, RollbackGuard};
use crate::raft::types::{Member, WriteError};
use crate::{CLOCK_OFFSET_MAX, ChangeUnavailable, MembershipError, NodeId, OutcomeUnknown};

pub(crate) use driver::Autopilot;
pub(crate) use listing::list_members;

/// How long a change may take, including all attempts.
pub(crate) const CHANGE_MAX: Duration = Duration::from_secs(15);

/// How long learners may take to catch up once they are to become voters.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);

/// How many automatic changes may wait for the audit log. Further ones are only logged.
const STEPS_MAX: usize = 1_024;

/// How often to check whether a condition holds yet.
const POLL: Duration = Duration::from_millis(20);

/// Makes changes of the membership, one at a time.
pub(crate) struct Changes {
    raft: Raft,
    view: View,
    peers: Arc<Peers>,
    forwarder: Arc<Forwarder>,
    rollback: Arc<RollbackGuard>,
    /// Where the others reach this node.
    address: Option<String>,
    /// Held during a change: it has two steps, and no other change may come between them.
    one_at_a_time: Mutex<()>,
    /// The queue of automatic changes for the audit log.
    steps: (mpsc::Sender<String>, Mutex<mpsc::Receiver<String>>),
}

impl Changes {
    pub(crate) fn new(
        raft: &Raft,
        view: &View,
        peers: &Arc<Peers>,
        forwarder: &Arc<Forwarder>,
        rollback: &Arc<RollbackGuard>,
        address: Option<String>,
    ) -> Self {
        let (sender, receiver) = mpsc::channel(STEPS_MAX);
        Self {
            raft: raft.clone(),
            view: view.clone(),
            peers: Arc::clone(peers),
            forwarder: Arc::clone(forwarder),
            rollback: Arc::clone(rollback),
            address,
            one_at_a_time: Mutex::const_new(()),
            steps: (sender, Mutex::new(receiver)),
        }
    }

    /// Makes a change that node `from` asks for, if this node leads.
    pub(crate) async fn carry_out(
        &self,
        from: NodeId,
        change: MemberChange,
    ) -> Result<(), MembershipError> {
        let _one_at_a_time = self.one_at_a_time.lock().await;
        tracing::info!(%from, ?change, "a node asks for a change of the members");
        match change {
            MemberChange::AddLearner(id, address) => self.add_learner(id, address, None).await,
            MemberChange::Admit(id, address, traits) => {
                self.add_learner(id, address, Some(traits)).await
            }
            MemberChange::Leave => self.take_step(AutopilotStep::Leave(from)).await,
            MemberChange::SetAddress(id, address) => self.set_address(id, address).await,
            MemberChange::Roles(change) => self.change_roles(change).await,
            MemberChange::TransferLeader(to) => self.transfer_leader(to).await,
        }
    }

    /// Finishes a half-done change and records this leader's address, unless a change is under way.
    pub(crate) async fn tidy(&self) {
        if let Ok(_one_at_a_time) = self.one_at_a_time.try_lock() {
            self.finish().await;
            // If it fails, it is tried again soon.
            let _ = self.record_address().await;
        }
    }

    /// Finishes a change of the voters whose leader stopped half-way. Former voters stay as
    /// learners.
    async fn finish(&self) {
        if self.view.is_change_half_done() {
            // An empty change finishes it; if it fails, it is tried again soon.
            let _ = self.propose(ChangeMembers::AddVoterIds(BTreeSet::new())).await;
        }
    }

    /// Commits the members as they are, for a change that seems to be made already. A leader that was
    /// paused or cut off may have a successor, which has changed them.
    async fn confirm(&self) -> Result<(), MembershipError> {
        // During a change of the voters, the empty one would finish that.
        self.voters()?;
        match self.propose(ChangeMembers::AddVoterIds(BTreeSet::new())).await {
            // Nothing was to change, so the caller may ask the next leader.
            Err(MembershipError::OutcomeUnknown(OutcomeUnknown::LeaderChanged)) => {
                Err(unavailable(ChangeUnavailable::LeaderChanged))
            }
            confirmed => confirmed,
        }
    }

    /// Records this leader's address in the membership, if that has another one. A lone node needs
    /// no address until another one joins.
    async fn record_address(&self) -> Result<(), MembershipError> {
        match self.address.clone() {
            Some(address) => self.set_address(self.own(), address).await,
            None => Err(MembershipError::NoAddress),
        }
    }

    /// Returns this node's address, if the membership has another one.
    pub(crate) fn moved_to(&self) -> Option<String> {
        // A node that has moved may have applied nothing yet. And until the change is applied, the
        // others need to be reminded.
        let logged = self.view.members().remove(&self.own())?;
        let mut known = self.peers.applied.member(self.own()).into_iter().chain([logged]);
        self.address.clone().filter(|address| known.any(|known| known.address != *address))
    }

    async fn set_address(&self, id: NodeId, address: String) -> Result<(), MembershipError> {
        match self.view.members().get(&id) {
            None => return Err(MembershipError::NotAMember(id)),
            Some(known) if known.address == address => return Ok(()),
            Some(_) => {}
        }
        self.propose(ChangeMembers::SetNodes(BTreeMap::from([(id, Member { address })]))).await
    }

    /// Makes a change that no operator has asked for, and queues it for the audit log.
    async fn take_step(&self, step: AutopilotStep) -> Result<(), MembershipError> {
        let changed = self.change_roles(RoleChange::from(step.clone())).await;
        let line = match changed {
            Ok(()) => step.to_string(),
            Err(MembershipError::OutcomeUnknown(_)) => format!("may have {step}"),
            Err(_) => return changed,
        };
        if let Err(unread) = self.steps.0.try_send(line) {
            tracing::info!("{}", unread.into_inner());
        }
        changed
    }

    /// Waits for the next change that no operator has asked for, and returns it in words.
    pub(crate) async fn next_step_taken(&self) -> Option<String> {
        self.steps.1.lock().await.recv().await
    }

    /// Rejects a new member or voter of a ledger that was rolled back. Only this node knows of the
    /// rollback, so another node would deliver used links again.
    fn check_may_grow(&self) -> Result<(), MembershipError> {
        if self.rollback.is_rolled_back() { Err(MembershipError::RolledBack) } else { Ok(()) }
    }

    /// Rejects the promotion of a node that must not vote.
    fn check_may_vote(&self, id: NodeId) -> Result<(), MembershipError> {
        self.check_may_grow()?;
        // A new leader may not have applied the node's admission yet.
        if self.peers.applied.member(id).is_none() {
            return Err(MembershipError::InProgress);
        }
        if self.peers.applied.traits(id).is_ephemeral {
            return Err(MembershipError::IsEphemeral(id));
        }
        Ok(())
    }

    async fn change_roles(&self, change: RoleChange) -> Result<(), MembershipError> {
        let members = self.view.members();
        let old = self.voters()?;
        for id in change.promote.iter().filter(|id| members.contains_key(id)) {
            self.check_may_vote(*id)?;
        }
        let new = change.voters(&members, &old)?;
        if new != old {
            self.change_voters(&old, &new).await?;
        } else if change.remove.is_empty() {
            self.confirm().await?;
        }
        if change.remove.is_empty() {
            return Ok(());
        }
        match self.propose(ChangeMembers::RemoveNodes(change.remove)).await {
            // The caller may try again; if it gives up, it has to know what was done.
            Err(MembershipError::Unavailable(reason)) if new != old => {
                Err(unavailable(ChangeUnavailable::NotRemoved(reason.to_string())))
            }
            removed => removed,
        }
    }

    /// Makes `new` the voters, once they have caught up. A leader that is not among them transfers
    /// its leadership instead, and the caller asks the next one.
    async fn change_voters(
        &self,
        old: &BTreeSet<NodeId>,
        new: &BTreeSet<NodeId>,
    ) -> Result<(), MembershipError> {
        for id in new.difference(old) {
            self.catch_up(*id).await?;
        }
        self.await_majority(new).await?;
        let staying: BTreeSet<NodeId> = new.intersection(old).copied().collect();
        if !new.contains(&self.own()) && !staying.is_empty() {
            self.transfer_leader(self.best_target(&staying)).await?;
            return Err(unavailable(ChangeUnavailable::LeaderChanged));
        }
        // Another leader may have begun a change meanwhile, which openraft would abandon half-way.
        if self.voters()? != *old {
            return Err(MembershipError::InProgress);
        }
        self.propose(ChangeMembers::ReplaceAllVoters(new.clone())).await
    }

    /// Returns once most of `voters` answer. A change holds as soon as it is in the log, so without
    /// them nothing could be committed again, not even its reversal.
    async fn await_majority(&self, voters: &BTreeSet<NodeId>) -> Result<(), MembershipError> {
        let give_up = Instant::now() + CATCH_UP_MAX;
        let is_silent = |id: &&NodeId| **id != self.own() && !self.view.answers(**id);
        let tolerated = voters.len().saturating_sub(1) / 2;
        while let Some(silent) = voters.iter().filter(is_silent).nth(tolerated) {
            if Instant::now() >= give_up {
                return Err(MembershipError::Silent(*silent));
            }
            sleep(POLL).await;
        }
        Ok(())
    }

    /// Returns once a member lacks at most [`LAG_MAX`] entries.
    async fn catch_up(&self, id: NodeId) -> Result<(), MembershipError> {
        let give_up = Instant::now() + CATCH_UP_MAX;
        loop {
            let last = self.view.metrics(|metrics| metrics.last_log_index).unwrap_or_default();
            let lag = last.saturating_sub(self.view.matched(id).unwrap_or_default());
            let answers = self.view.answers(id);
            if answers && lag <= LAG_MAX {
                return Ok(());
            }
            if Instant::now() >= give_up {
                return Err(if answers {
                    MembershipError::Behind(id, lag)
                } else {
                    MembershipError::Silent(id)
                });
            }
            sleep(POLL).await;
        }
    }

    /// Transfers the leadership to `to` or the best voter, and returns once that one leads.
    pub(crate) async fn transfer_leader(&self, to: Option<NodeId>) -> Result<(), MembershipError> {
        let voters = self.voters()?;
        let target = match to {
            Some(id) if !voters.contains(&id) => return Err(MembershipError::NotAVoter(id)),
            Some(id) if id == self.own() => return self.confirm().await,
            // The cluster would have no leader until it notices.
            Some(id) if !self.view.answers(id) => return Err(MembershipError::Silent(id)),
            Some(id) if !self.is_clock_right(id) => return Err(MembershipError::WrongClock(id)),
            Some(id) => id,
            None => self
                .best_target(&voters)
                .ok_or_else(|| unavailable(ChangeUnavailable::NoTransferTarget))?,
        };
        let stopped = |_| unavailable(ChangeUnavailable::Stopped);
        self.raft.trigger().transfer_leader(target).await.map_err(stopped)?;
        let give_up = Instant::now() + self.peers.election_timeout.failover();
        while Instant::now() < give_up {
            let leader = self.view.metrics(|metrics| metrics.current_leader);
            let is_other = |leader| leader == target || (to.is_none() && leader != self.own());
            if leader.is_some_and(is_other) {
                return Ok(());
            }
            sleep(POLL).await;
        }
        Err(MembershipError::Silent(target))
    }

    /// Returns the voter among `among` that is least behind, of those that answer and whose clock
    /// is right.
    fn best_target(&self, among: &BTreeSet<NodeId>) -> Option<NodeId> {
        let others = among.iter().copied().filter(|id| *id != self.own());
        let able = others.filter(|id| self.is_clock_right(*id) && self.view.answers(*id));
        able.max_by_key(|id| self.view.matched(*id))
    }

    /// Returns `true` if a member's clock agrees with this node's, or if this node cannot tell
    /// because its own clock is off.
    fn is_clock_right(&self, id: NodeId) -> bool {
        let (report, own) = (self.peers.reports.of(id), self.peers.clock.now());
        let agrees =
            report.is_some_and(|report| report.offset(own).unsigned_abs() <= CLOCK_OFFSET_MAX);
        agrees || self.peers.is_clock_off()
    }

    fn own(&self) -> NodeId {
        self.peers.identity.node_id
    }

    fn voters(&self) -> Result<BTreeSet<NodeId>, MembershipError> {
        self.view.uniform_voters().ok_or(MembershipError::InProgress)
    }

    async fn propose(&self, change: ChangeMembers<NodeId, Member>) -> Result<(), MembershipError> {
        let changed = self.raft.change_membership(change, true).await;
        changed.map(|_| ()).map_err(not_changed)
    }
}

impl From<AutopilotStep> for RoleChange {
    fn from(step: AutopilotStep) -> Self {
        let none = Self::default();
        match step {
            AutopilotStep::Promote(promote) => Self { promote, ..none },
            AutopilotStep::Replace { old, new } => {
                Self { promote: [new].into(), demote: [old].into(), ..none }
            }
            AutopilotStep::Remove(remove) => Self { remove, ..none },
            AutopilotStep::Leave(node) => Self { remove: [node].into(), ..none },
        }
    }
}

impl RoleChange {
    /// Returns the voters after the change; `old` are those before it.
    fn voters(
        &self,
        members: &BTreeMap<NodeId, Member>,
        old: &BTreeSet<NodeId>,
    ) -> Result<BTreeSet<NodeId>, MembershipError> {
        let mut named = self.promote.iter().chain(&self.demote).chain(&self.remove);
        if let Some(unknown) = named.find(|id| !members.contains_key(id)) {
            return Err(MembershipError::NotAMember(*unknown));
        }
        // It is easy to name the wrong node, and a removal cannot be undone.
        let only_removes = self.promote.is_empty() && self.demote.is_empty();
        if let Some(voter) = old.intersection(&self.remove).next().filter(|_| only_removes) {
            return Err(MembershipError::IsVoter(*voter));
        }
        let stays = |id: &NodeId| !self.demote.contains(id) && !self.remove.contains(id);
        let new: BTreeSet<NodeId> = old.union(&self.promote).copied().filter(stays).collect();
        if new.is_empty() {
            return Err(MembershipError::LastVoter);
        }
        if new != *old && new.len().is_multiple_of(2) {
            return Err(MembershipError::EvenVoters(new.len()));
        }
        Ok(new)
    }
}

const fn unavailable(reason: ChangeUnavailable) -> MembershipError {
    MembershipError::Unavailable(reason)
}

fn not_changed(error: WriteError) -> MembershipError {
    match error {
        RaftError::Fatal(_) => MembershipError::OutcomeUnknown(OutcomeUnknown::Stopped),
        RaftError::APIError(error) => match error {
            // A new leader changes the members only once a majority has stored its first entry. In
            // both cases, the caller asks the leader again.
            ClientWriteError::ForwardToLeader(_)
            | ClientWriteError::ChangeMembershipError(
                ChangeMembershipError::UncommittedLeaderLog(_),
            ) => unavailable(ChangeUnavailable::LeaderChanged),
            ClientWriteError::ChangeMembershipError(ChangeMembershipError::InProgress(_)) => {
                MembershipError::InProgress
            }
            ClientWriteError::ChangeMembershipError(error) => {
                unavailable(ChangeUnavailable::Rejected(error.to_string()))
            }
            ClientWriteError::LogEntryDiscarded(_) => {
                MembershipError::OutcomeUnknown(OutcomeUnknown::LeaderChanged)
            }
            ClientWriteError::PreconditionFailed(_) => {
                MembershipError::OutcomeUnknown(OutcomeUnknown::LeaderFailed)
            }
        },
    }
}
