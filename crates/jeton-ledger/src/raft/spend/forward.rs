//! One attempt to have commands decided: by this node if it leads, else by the leader.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::token::UnixSeconds;
use openraft::errors::{ClientWriteError, Fatal, RaftError};
use openraft::impls::ProgressResponder;
use tokio::sync::Mutex;

use super::proposals::Proposals;
use super::timestamp::LeaderClock;
use crate::raft::peers::{CallError, PeerAddress, Peers, Request, Response, View};
use crate::raft::runtime::{Instant, timeout_at};
use crate::raft::store::{LogStore, Raft};
use crate::raft::types::WriteError;
use crate::size::Size;
use crate::{
    Command, Entry, LastDayState, LedgerError, NodeId, Outcome, OutcomeUnknown, Unavailable,
    Unready,
};

/// How long a leader may take with a forwarded batch before it is asked again.
pub(crate) const FORWARD_WITHIN: Duration = Duration::from_secs(2);

/// For how long a command may be repeated, in seconds of the log's time. Its verdict is remembered
/// for [`VERDICT_MEMORY`](crate::VERDICT_MEMORY), which is longer, so a repetition is never
/// counted.
pub(super) const REPEAT_WITHIN: u64 = 15;

/// For how long a lone node writes nothing while a last day of access is pending, in seconds.
const IDLE_MAX: Size = Size { shipped: 60 * 60, in_tests: 20 };

/// Appends commands on the leader, or forwards them to it.
pub(crate) struct Forwarder {
    raft: Raft,
    view: View,
    peers: Arc<Peers>,
    log: LogStore,
    clock: LeaderClock,
    proposals: Proposals,
    /// Held from the check of an entry until openraft has it.
    turn: Mutex<()>,
    spends_forwarded: AtomicU64,
}

/// The result of one attempt with a batch.
#[derive(Debug)]
pub(crate) enum BatchResult {
    /// Each command has its own answer.
    Answered(Vec<Result<Outcome, LedgerError>>),
    /// No command was appended.
    NotAppended(Unavailable),
    /// The commands may have been carried out, or may yet be.
    Unknown(OutcomeUnknown),
}

impl Forwarder {
    pub(crate) fn new(raft: Raft, view: View, peers: Arc<Peers>, log: LogStore) -> Self {
        let clock = LeaderClock::new(Arc::clone(&peers));
        let (proposals, turn, spends_forwarded) = Default::default();
        Self { raft, view, peers, log, clock, proposals, turn, spends_forwarded }
    }

    /// Returns the time of the log, as far as this node has applied it.
    pub(crate) fn log_time(&self) -> UnixSeconds {
        self.peers.applied.log_time().now
    }

    /// Returns `true` if the verdict of a command that was first offered at `since`, by the time of
    /// the log, may be forgotten by now.
    pub(crate) fn is_forgotten(&self, since: UnixSeconds) -> bool {
        self.is_forgotten_at(since, self.clock.now())
    }

    /// Returns the same for an entry with this timestamp. Entries before it may have later ones.
    fn is_forgotten_at(&self, since: UnixSeconds, timestamp: UnixSeconds) -> bool {
        may_be_forgotten(since, timestamp.max(self.proposals.latest()).max(self.log_time()))
    }

    /// Makes one attempt to have commands decided, until `give_up` at most. The first attempt with
    /// any of them was at `since`, by the time of the log. `repeats` if one may be done already.
    pub(crate) async fn offer(
        &self,
        since: UnixSeconds,
        repeats: bool,
        commands: Vec<Command>,
        give_up: Instant,
    ) -> BatchResult {
        match self.view.leader() {
            Some(leader) if leader.node_id != self.peers.identity.node_id => {
                self.forward(&leader, since, commands, give_up).await
            }
            // openraft lets a leader that has removed itself lead for 150 ms more.
            Some(_) if !self.view.is_member() => BatchResult::NotAppended(Unavailable::NotLeader),
            Some(_) => self.append(repeats.then_some(since), commands, give_up).await,
            None => BatchResult::NotAppended(Unavailable::NoLeader),
        }
    }

    /// Writes one entry as the leader, unless it repeats commands whose verdicts may be forgotten.
    async fn append(
        &self,
        repeats_since: Option<UnixSeconds>,
        commands: Vec<Command>,
        give_up: Instant,
    ) -> BatchResult {
        if self.view.is_sole_voter() && self.log.is_hung() {
            // It would be written after its callers have given up.
            let hung = Unready::Disk(DiskFault::Hung);
            return BatchResult::NotAppended(Unavailable::Unready(hung));
        }
        let written = timeout_at(give_up, self.write(repeats_since, commands)).await;
        written.unwrap_or(BatchResult::Unknown(OutcomeUnknown::NotConfirmed))
    }

    /// Checks commands, hands them to openraft, and waits for their outcomes.
    async fn write(
        &self,
        repeats_since: Option<UnixSeconds>,
        mut commands: Vec<Command>,
    ) -> BatchResult {
        // No entry with a later time may come between the check and this entry: none of this
        // leader, and no other leader.
        let turn = self.turn.lock().await;
        let timestamp = self.clock.now();
        let count = commands.len();
        if commands.iter().any(Command::is_dated) {
            commands.extend(self.clock.reading(timestamp));
        }
        let (responder, answer) = ProgressResponder::complete_only();
        let mut write = self.raft.write(Entry { timestamp, commands }).responder(responder);
        if let Some(since) = repeats_since {
            match self.view.established_leader() {
                Some(leader) if !self.is_forgotten_at(since, timestamp) => {
                    write = write.with_leader(leader);
                }
                _ => return BatchResult::NotAppended(Unavailable::Busy),
            }
        }
        let (proposal, before) = (self.proposals.add(timestamp), self.peers.before_proposal());
        let handed_over = write.await;
        drop(turn);
        let failure = || self.view.metrics(|metrics| metrics.running_state.clone().err());
        let answer = async {
            handed_over?;
            answer
                .await
                .map_err(|_| failure().unwrap_or(Fatal::Stopped))?
                .map_err(RaftError::APIError)
        };
        match answer.await {
            Ok(written) => {
                self.proposals.applied(proposal);
                self.peers.note_committed(written.log_id().index(), before);
                let outcomes = written.response().iter().take(count).map(|outcome| Ok(*outcome));
                BatchResult::Answered(outcomes.collect())
            }
            Err(error) => {
                self.proposals.failed(proposal);
                not_written(error)
            }
        }
    }

    /// Writes an entry without commands, as a leader with other members, if the leader has not been
    /// fresh for `quiet_max`: only a committed entry keeps it and the others fresh.
    pub(crate) async fn write_if_quiet(&self, quiet_max: Duration, within: Duration) {
        let is_quiet = self.peers.fresh_for().is_none_or(|age| age >= quiet_max);
        if !self.view.is_lone() && is_quiet {
            // If it fails, the next one is due at once.
            let _ = self.append(None, Vec::new(), Instant::now() + within).await;
        }
    }

    /// Writes an entry without commands, as a lone node, once an hour while a last day of access is
    /// pending. Otherwise an idle weekend would look like a leap of the clock, which holds the date.
    pub(crate) async fn write_if_idle(&self, within: Duration) {
        let due_at = self.log_time().plus(IDLE_MAX.get() as u64);
        if !self.view.is_lone() || self.clock.now() < due_at {
            return;
        }
        let is_pending = self.peers.applied.show(|state| {
            state.registry().last_days().any(|(_, day)| day.state == LastDayState::Pending)
        });
        if is_pending {
            // If it fails, it is tried again soon.
            let _ = self.append(None, Vec::new(), Instant::now() + within).await;
        }
    }

    /// Writes a command that may be repeated, as the leader. Returns `true` once it is committed.
    pub(crate) async fn commit_as_leader(&self, command: Command, within: Duration) -> bool {
        let written = self.append(None, vec![command], Instant::now() + within).await;
        matches!(written, BatchResult::Answered(_))
    }

    /// Raises the state version, as the leader, once all members but the `absent` ones support a
    /// higher one.
    pub(crate) async fn upgrade(&self, absent: &BTreeSet<NodeId>, within: Duration) {
        let reports = &self.peers.reports;
        let others = self.view.others().into_iter().filter(|one| !absent.contains(&one.node_id));
        let others = others.map(|other| reports.newest_version(other.node_id));
        // Without a report of one of them, this is `None`.
        let supported = others.chain([Some(self.peers.applied.newest_version())]).min().flatten();
        if let Some(version) = supported.filter(|one| *one > self.peers.applied.version()) {
            tracing::info!(
                %version, "all nodes support a higher state version"
            );
            // If it fails, it is tried again soon.
            self.commit_as_leader(Command::Upgrade(version), within).await;
        }
    }

    /// Sends a request to all members that may lead, and ignores the responses. The known leader may
    /// be dead, and no later one reaches a node that has moved or was removed.
    pub(crate) async fn ask_leader(&self, request: &Request) {
        let asked = self.peers.persistent_others().into_iter();
        let asked: Vec<_> = asked.filter_map(|id| self.peers.address(id)).collect();
        let asked = asked.iter().map(|one| self.peers.ask(one, request, FORWARD_WITHIN));
        futures_util::future::join_all(asked).await;
    }

    async fn forward(
        &self,
        leader: &PeerAddress,
        since: UnixSeconds,
        commands: Vec<Command>,
        give_up: Instant,
    ) -> BatchResult {
        let within = give_up.saturating_duration_since(Instant::now()).min(FORWARD_WITHIN);
        let spends = commands.iter().filter(|one| one.spends()).count();
        self.spends_forwarded.fetch_add(spends.try_into().unwrap_or(0), Ordering::Relaxed);
        let request = Request::Forward(since, commands);
        let response = tokio::select! {
            biased;
            response = self.peers.ask(leader, &request, within) => response,
            // The new leader knows the outcome, or decides.
            () = self.view.leader_changes(leader.node_id) => {
                return BatchResult::Unknown(OutcomeUnknown::LeaderChanged);
            }
        };
        match response {
            Ok(Response::Forward(answers)) => {
                let answers = answers.into_iter().map(|answer| answer.map_err(Into::into));
                BatchResult::Answered(answers.collect())
            }
            Ok(Response::NotLeader) => BatchResult::NotAppended(Unavailable::NoLeader),
            Ok(_) => BatchResult::Unknown(OutcomeUnknown::LeaderFailed),
            Err(CallError::NotDone(error)) => {
                BatchResult::NotAppended(Unavailable::NotForwarded(error.to_string()))
            }
            Err(CallError::Unknown(error)) => {
                BatchResult::Unknown(OutcomeUnknown::NoAnswer(error.to_string()))
            }
        }
    }

    /// Returns how many spends this node has forwarded since its start. Each attempt counts.
    pub(crate) fn spends_forwarded(&self) -> u64 {
        self.spends_forwarded.load(Ordering::Relaxed)
    }
}

/// Returns `true` if the verdict of a command that was first offered at `since` may be forgotten at
/// `now`. `since` is the later one if the log's time was set back.
pub(crate) const fn may_be_forgotten(since: UnixSeconds, now: UnixSeconds) -> bool {
    now.get().abs_diff(since.get()) > REPEAT_WITHIN
}

/// Returns what an error of openraft means for the entry. In doubt, its outcome is unknown.
fn not_written(error: WriteError) -> BatchResult {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(_)) => {
            BatchResult::NotAppended(Unavailable::NoLeader)
        }
        RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => {
            BatchResult::Unknown(OutcomeUnknown::LeaderChanged)
        }
        // openraft does not answer so to an entry with commands.
        RaftError::APIError(
            ClientWriteError::ChangeMembershipError(_) | ClientWriteError::PreconditionFailed(_),
        ) => BatchResult::Unknown(OutcomeUnknown::LeaderFailed),
        RaftError::Fatal(error) => {
            // Later commands are rejected before they get here.
            tracing::error!(
                %error,
                "the ledger has stopped and counts no use of a link until a \
                 restart"
            );
            BatchResult::Unknown(OutcomeUnknown::Stopped)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use openraft::errors::{ForwardReason, ForwardToLeader};

    use super::*;

    #[test]
    fn an_entry_that_this_node_discarded_may_have_been_committed_by_others() {
        let new_leader = ForwardToLeader {
            leader_id: None,
            leader_node: None,
            reason: ForwardReason::NotLeader,
        };
        let error = RaftError::APIError(ClientWriteError::LogEntryDiscarded(new_leader));
        assert_matches!(not_written(error), BatchResult::Unknown(OutcomeUnknown::LeaderChanged));
    }
}
