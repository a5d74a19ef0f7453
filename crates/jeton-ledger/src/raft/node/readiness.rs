//! Whether [`RaftLedger`] can grant a use now, who leads, and how old its state is.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::text::plain_text::error_chain;
use openraft::ServerState;
use openraft::type_config::async_runtime::Instant;

use super::RaftLedger;
use crate::raft::store::RollbackGuard;
use crate::{
    AccessChange, ClockFault, Command, NodeId, RegistryChange, Staleness, State, StateVersion,
    Unavailable, Unready,
};

/// How long a leader may be silent before it no longer counts as one, with equality. It sends
/// heartbeats at least once a second, and by default six times.
const LEADER_SILENT_MAX: Duration = Duration::from_secs(3);

impl RaftLedger {
    /// Returns `Ok` if every good token can be redeemed now, else why not.
    pub(crate) fn readiness(&self) -> Result<(), Unready> {
        if let Some(failure) = self.writer.failure() {
            return Err(Unready::Log(error_chain(&*failure)));
        }
        if let Some(why) = self.view.why_stopped() {
            return Err(Unready::Stopped(why));
        }
        let damaged = |_| Unready::Stopped(Unavailable::DamagedState.to_string());
        self.applied.read(|_state| ()).map_err(damaged)?;
        if let Some(fault) = self.decisive_fault() {
            return Err(Unready::Disk(fault));
        }
        if let Some(refusal) = self.peers.refusal() {
            return Err(Unready::Refused(refusal.to_string()));
        }
        if self.peers.is_doubtful() {
            return Err(Unready::Doubtful);
        }
        let staleness = self.staleness();
        if self.view.leader().is_none() {
            return Err(Unready::NoLeader(staleness));
        }
        if staleness.is_stale() {
            return Err(Unready::Stale(staleness));
        }
        self.check_state_version()?;
        if let Some(fault) = self.clock_fault() {
            return Err(Unready::Clock(fault));
        }
        // This comes last, so that it also says that revocations work.
        if self.rollback.is_rolled_back() { Err(Unready::RolledBack) } else { Ok(()) }
    }

    /// Fails if the state version in force is too old to serve. Call this only if the node is not
    /// stale: after a start, it has the version of its snapshot, or the first one, until it has
    /// applied the log.
    pub(super) fn check_state_version(&self) -> Result<(), Unready> {
        if self.applied.version() >= StateVersion::OLDEST_SERVED {
            return Ok(());
        }
        let mut members: Vec<_> = self.view.others().iter().map(|other| other.node_id).collect();
        members.retain(|id| {
            let supported = self.peers.reports.newest_version(*id);
            supported.is_none_or(|version| version < StateVersion::OLDEST_SERVED)
        });
        Err(Unready::OldStateVersion(members))
    }

    /// Returns what detects a rollback of this node's directory.
    #[must_use]
    pub const fn rollback_guard(&self) -> &Arc<RollbackGuard> {
        &self.rollback
    }

    /// Returns `true` if the ledger was rolled back, and `command` relies on what may be lost: it
    /// spends or records a link, binds an account to a name that only looks free, or declares the
    /// ledger whole.
    pub(super) fn refuses_for_rollback(&self, command: &Command) -> bool {
        self.rollback.is_rolled_back()
            && matches!(
                command,
                Command::Spend(_)
                    | Command::Issue(_)
                    | Command::SpendOnDevice(_)
                    | Command::Record { .. }
                    | Command::Register {
                        change: RegistryChange::RecordLink { .. }
                            | RegistryChange::RecordLinkWithFacts { .. }
                            | RegistryChange::BindAccount { .. },
                        ..
                    }
                    | Command::ChangeAccess { change: AccessChange::AcknowledgeLoss, .. }
            )
    }

    /// Returns what contradicts the clock, if anything does.
    pub(super) fn clock_fault(&self) -> Option<ClockFault> {
        self.peers.clock.fault(self.applied.show(State::reached))
    }

    /// Returns what is wrong with the disk of the log, if no other node can decide without it.
    pub(super) fn decisive_fault(&self) -> Option<DiskFault> {
        self.log.fault().filter(|_| self.view.is_sole_voter())
    }

    /// Returns what is wrong with the disk.
    pub(super) fn disk_fault(&self) -> Option<DiskFault> {
        self.log.fault().or_else(|| self.compactor.snapshots.fault())
    }

    /// Returns how old the applied state is. The age is unknown if the state may be wrong.
    pub(crate) fn staleness(&self) -> Staleness {
        let age = if self.decides_alone() { Some(Duration::ZERO) } else { self.peers.fresh_for() };
        Staleness { age: age.filter(|_| self.vouch().is_ok()), max: self.max_staleness }
    }

    /// Returns how long the voters may need for a new leader: 2 s by default, and at most 12.2 s.
    #[must_use]
    pub fn failover_time(&self) -> Duration {
        self.peers.election_timeout.failover()
    }

    /// Returns the leader, if it was heard from recently. openraft itself names a leader that is
    /// gone until there is another one.
    pub(crate) fn live_leader(&self) -> Option<NodeId> {
        let (leader, acked) = self.view.metrics(|metrics| {
            (metrics.current_leader, metrics.last_quorum_acked.map(|at| Instant::elapsed(&*at)))
        });
        let silence = if leader == Some(self.identity.node_id) {
            if self.view.is_sole_voter() { Some(Duration::ZERO) } else { acked }
        } else {
            self.applied.freshness().leader_heard_at().map(|at| at.elapsed())
        };
        leader.filter(|_| silence.is_some_and(|silence| silence <= LEADER_SILENT_MAX))
    }

    /// Returns `true` if this node leads, is the only voter, and has applied an entry of its own
    /// term, and so everything that its log held: no other node can commit anything that it lacks.
    fn decides_alone(&self) -> bool {
        let last = self.applied.last();
        self.view.is_sole_voter()
            && self.view.runs()
            && self.view.metrics(|metrics| {
                metrics.state == ServerState::Leader
                    && last.is_some_and(|last| last.leader_id == metrics.vote.leader_id)
            })
    }
}
