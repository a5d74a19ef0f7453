//! Puts all waiting commands into one entry, so that one sync of the disk serves them all. A node
//! that does not lead sends them to the leader in one message.
//!
//! A command without an outcome is tried again with the same request id. The state machine
//! remembers its verdict by that id, so a lost answer costs no second use.
//!
//! A caller gives up after [`DEADLINE`]. Only a spend that may have been counted by then goes on,
//! because its use would otherwise be wasted.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use jeton_core::token::UnixSeconds;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::forward::{BatchResult, Forwarder, REPEAT_WITHIN};
use super::group_commit::{Concurrency, GroupCommit};
use crate::raft::peers::View;
use crate::raft::runtime::{Instant, Panics, sleep, spawn, timeout_at};
use crate::raft::store::{CommandDigest, Compactor, Step, report};
use crate::{
    Command, LedgerError, Outcome, OutcomeUnknown, Requester, SPEND_TIME_MAX, Unavailable,
};

/// How many commands may wait before more are rejected.
const QUEUE_MAX: usize = 16_384;

/// How long a caller waits for an outcome.
const DEADLINE: Duration = Duration::from_secs(5);

/// How long a forwarded command waits for an outcome here. The node that forwarded it asks again
/// after [`FORWARD_WITHIN`](super::forward::FORWARD_WITHIN), which is longer.
const FORWARDED_DEADLINE: Duration = Duration::from_millis(1_500);

/// How long to wait before the next attempt: a leader that was just elected may not be able to
/// decide yet.
const RETRY: Duration = Duration::from_millis(20);

/// How many batches may be under way at a time on a node with other members, where an answer takes
/// a network round trip. On a lone node it is one: the next one fills up in the meantime.
const UNDER_WAY_MAX: u32 = 4;

/// The bytes of a record that are kept free for what an entry has beside its commands.
const ENTRY_OVERHEAD: usize = 128;

/// The queue of commands for the log.
#[derive(Clone, Debug)]
pub(crate) struct Batcher {
    queue: mpsc::Sender<PendingCommand>,
    concurrency: Arc<Concurrency>,
}

/// When the work on a command ends.
#[derive(Clone, Copy, Debug)]
struct CommandDeadlines {
    /// The last attempt, if no earlier one can have carried the command out.
    offer: Instant,
    /// The last attempt, if an earlier one may have.
    resend: Instant,
    /// The end of the wait for an attempt that is under way.
    outcome: Instant,
}

impl CommandDeadlines {
    fn after(time: Duration) -> Self {
        let end = Instant::now() + time;
        Self { offer: end, resend: end, outcome: end }
    }

    fn for_spend() -> Self {
        let now = Instant::now();
        Self {
            offer: now + DEADLINE,
            resend: now + Duration::from_secs(REPEAT_WITHIN),
            outcome: now + SPEND_TIME_MAX,
        }
    }
}

/// A command whose caller waits for the outcome.
#[derive(Debug)]
struct PendingCommand {
    command: Command,
    /// Another node forwarded it to this one; it is not forwarded again.
    is_forwarded: bool,
    deadlines: CommandDeadlines,
    requester: Option<Arc<dyn Requester>>,
    /// Set by the task that takes it from the queue or by a caller that gives up, whichever is
    /// first.
    is_taken: Arc<AtomicBool>,
    /// The time of the log before the first attempt that may have carried it out, here or on the
    /// node that forwarded it.
    since: UnixSeconds,
    /// Why it may have been carried out, if an earlier attempt left that open.
    unknown: Option<OutcomeUnknown>,
    reply: oneshot::Sender<Result<Outcome, LedgerError>>,
}

impl Batcher {
    /// Starts the task that writes entries. It ends when the last clone of the batcher is dropped.
    /// After each batch it makes a snapshot if one is due. The log takes records of up to
    /// `record_len_max` bytes.
    pub(crate) fn start(
        panics: &Panics,
        view: View,
        forwarder: Arc<Forwarder>,
        compactor: Arc<Compactor>,
        record_len_max: usize,
    ) -> Self {
        let (queue, receiver) = mpsc::channel(QUEUE_MAX);
        let concurrency = Arc::default();
        let batches = GroupCommit::new(receiver, Arc::clone(&concurrency));
        spawn(panics.watch(write_entries(view, forwarder, compactor, batches, record_len_max)));
        Self { queue, concurrency }
    }

    /// Carries out `command` and returns its outcome once that is durable.
    pub(crate) async fn submit(&self, command: Command) -> Result<Outcome, LedgerError> {
        self.enqueue(command, None, CommandDeadlines::after(DEADLINE), None).await
    }

    /// Carries out a command that spends a use, unless `requester` leaves before it is offered.
    pub(crate) async fn submit_spend(
        &self,
        command: Command,
        requester: Option<Arc<dyn Requester>>,
    ) -> Result<Outcome, LedgerError> {
        self.enqueue(command, None, CommandDeadlines::for_spend(), requester).await
    }

    /// Carries out another node's commands, if this node leads. The other node first offered them at
    /// `since`, by the time of the log.
    pub(crate) async fn submit_for_peer(
        &self,
        commands: Vec<Command>,
        since: UnixSeconds,
    ) -> Vec<Result<Outcome, LedgerError>> {
        let deadlines = CommandDeadlines::after(FORWARDED_DEADLINE);
        let queued =
            commands.into_iter().map(|one| self.enqueue(one, Some(since), deadlines, None));
        let mut outcomes = Vec::with_capacity(queued.len());
        // Their outcomes arrive together, so only the first one needs a timer.
        for outcome in queued.collect::<Vec<_>>() {
            outcomes.push(outcome.await);
        }
        outcomes
    }

    /// Queues a command at once. The future waits for its outcome.
    fn enqueue(
        &self,
        command: Command,
        forwarded_since: Option<UnixSeconds>,
        deadlines: CommandDeadlines,
        requester: Option<Arc<dyn Requester>>,
    ) -> impl Future<Output = Result<Outcome, LedgerError>> {
        let (reply, mut outcome) = oneshot::channel();
        let is_taken = Arc::<AtomicBool>::default();
        let pending = PendingCommand {
            command,
            is_forwarded: forwarded_since.is_some(),
            deadlines,
            requester,
            is_taken: Arc::clone(&is_taken),
            since: forwarded_since.unwrap_or_default(),
            unknown: None,
            reply,
        };
        let guard = self.concurrency.enter();
        let queued = self.queue.try_send(pending).map(|()| guard).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => LedgerError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => LedgerError::Unavailable(Unavailable::Stopped),
        });
        async move {
            let _guard = queued?;
            let mut answer = timeout_at(deadlines.offer, &mut outcome).await;
            if answer.is_err() {
                if !is_taken.swap(true, Ordering::Relaxed) {
                    return Err(LedgerError::Unavailable(Unavailable::Busy));
                }
                answer = timeout_at(deadlines.outcome, outcome).await;
            }
            match answer {
                Ok(Ok(answer)) => answer,
                Ok(Err(_)) => Err(LedgerError::OutcomeUnknown(OutcomeUnknown::Stopped)),
                Err(_) => Err(LedgerError::OutcomeUnknown(OutcomeUnknown::TimedOut)),
            }
        }
    }
}

impl PendingCommand {
    /// Answers the caller. If the caller has gone, the outcome is dropped. That can burn a use; it
    /// cannot add one.
    fn answer(self, answer: Result<Outcome, LedgerError>) {
        if let Ok(outcome) = answer {
            report(|| Step::Answer(CommandDigest::of(&self.command), outcome));
        }
        let _ = self.reply.send(answer);
    }

    /// Returns `true` if an earlier attempt may have carried it out.
    const fn may_be_done(&self) -> bool {
        self.is_forwarded || self.unknown.is_some()
    }

    /// Returns `true` if an attempt at this time is still of use to the caller.
    fn is_wanted_at(&self, time: Instant) -> bool {
        if self.reply.is_closed() {
            return false;
        }
        // Even without a client, the audit log needs to know whether a use was counted.
        if self.may_be_done() {
            return time < self.deadlines.resend;
        }
        let has_left = self.requester.as_ref().is_some_and(|requester| requester.has_left());
        time < self.deadlines.offer && !has_left
    }

    /// Gives up for `reason`, unless an earlier attempt may have been carried out.
    fn give_up(mut self, reason: Unavailable) {
        let answer = match self.unknown.take() {
            Some(unknown) => LedgerError::OutcomeUnknown(unknown),
            None => LedgerError::Unavailable(reason),
        };
        self.answer(Err(answer));
    }

    fn with_unknown(mut self, unknown: OutcomeUnknown) -> Self {
        self.unknown = Some(unknown);
        self
    }
}

async fn write_entries(
    view: View,
    forwarder: Arc<Forwarder>,
    compactor: Arc<Compactor>,
    mut batches: GroupCommit<PendingCommand>,
    record_len_max: usize,
) {
    let under_way = Arc::new(Semaphore::new(UNDER_WAY_MAX as usize));
    loop {
        let share = if view.is_lone() { UNDER_WAY_MAX } else { 1 };
        // The semaphore is never closed.
        let Ok(permit) = Arc::clone(&under_way).acquire_many_owned(share).await else { return };
        let Some(mut batch) = batches.next().await else { return };
        batch.retain(|one| !one.is_taken.swap(true, Ordering::Relaxed));
        let view = view.clone();
        let (forwarder, compactor) = (Arc::clone(&forwarder), Arc::clone(&compactor));
        spawn(async move {
            let mut work = pin!(async {
                for entry in split_by_length(batch, record_len_max - ENTRY_OVERHEAD) {
                    carry_out(&view, &forwarder, entry).await;
                }
            });
            // Spends that go on after the deadline must not hold up later commands.
            let is_done = timeout_at(Instant::now() + DEADLINE, &mut work).await.is_ok();
            drop(permit);
            if !is_done {
                work.await;
            }
            compactor.make_snapshot_if_due().await;
        });
    }
}

/// Splits a batch into parts of at most `len_max` bytes, because an entry that the log refuses stops
/// the node. Refuses a command that is too long by itself.
fn split_by_length(batch: Vec<PendingCommand>, len_max: usize) -> Vec<Vec<PendingCommand>> {
    let mut parts = Vec::new();
    let mut part = Vec::with_capacity(batch.len());
    let mut part_len = 0;
    for pending in batch {
        let len = postcard::serialized_size(&pending.command).unwrap_or(usize::MAX);
        if len > len_max {
            pending.answer(Err(LedgerError::Overloaded));
            continue;
        }
        if part_len + len > len_max {
            parts.push(std::mem::take(&mut part));
            part_len = 0;
        }
        part.push(pending);
        part_len += len;
    }
    parts.push(part);
    parts
}

/// Offers a batch until each command has an outcome or has run out of time.
async fn carry_out(view: &View, forwarder: &Forwarder, mut batch: Vec<PendingCommand>) {
    let mut reason = Unavailable::Busy;
    loop {
        let soon = Instant::now() + RETRY;
        let (over, left): (Vec<_>, Vec<_>) = batch.into_iter().partition(|one| {
            // The clocks may have leapt while it waited.
            let is_forgotten = || view.is_leader() && forwarder.is_forgotten(one.since);
            let is_stale = one.may_be_done() && is_forgotten();
            !one.is_wanted_at(soon) || is_stale
        });
        over.into_iter().for_each(|one| one.give_up(reason.clone()));
        let Some(give_up) = left.iter().map(|one| one.deadlines.outcome).max() else { return };
        let (forwarded, mut own): (Vec<_>, Vec<_>) = if view.is_leader() {
            (Vec::new(), left)
        } else {
            left.into_iter().partition(|one| one.is_forwarded)
        };
        forwarded.into_iter().for_each(|one| one.give_up(Unavailable::NotLeader));
        if own.is_empty() {
            return;
        }
        if !view.runs() {
            return own.into_iter().for_each(|one| one.give_up(Unavailable::Stopped));
        }
        let log_time = forwarder.log_time();
        own.iter_mut().filter(|one| !one.may_be_done()).for_each(|one| one.since = log_time);
        let since = own.iter().map(|one| one.since).min().unwrap_or(log_time);
        let commands = own.iter().map(|one| one.command.clone()).collect();
        let repeats = own.iter().any(PendingCommand::may_be_done);
        (batch, reason) = match forwarder.offer(since, repeats, commands, give_up).await {
            BatchResult::Answered(answers) => (hand_out(own, answers), Unavailable::NotAppended),
            BatchResult::NotAppended(reason) => (own, reason),
            BatchResult::Unknown(unknown) => {
                let open = own.into_iter().map(|one| one.with_unknown(unknown.clone()));
                (open.collect(), Unavailable::NotAppended)
            }
        };
        if batch.is_empty() {
            return;
        }
        sleep(RETRY).await;
    }
}

/// Answers each command that has an outcome; returns those that have none yet.
fn hand_out(
    batch: Vec<PendingCommand>,
    answers: Vec<Result<Outcome, LedgerError>>,
) -> Vec<PendingCommand> {
    let mut answers = answers.into_iter();
    let mut left = Vec::new();
    for one in batch {
        match answers.next() {
            Some(Ok(outcome)) => one.answer(Ok(outcome)),
            Some(Err(LedgerError::Overloaded | LedgerError::Unavailable(_))) => left.push(one),
            Some(Err(LedgerError::OutcomeUnknown(unknown))) => left.push(one.with_unknown(unknown)),
            None => left.push(one.with_unknown(OutcomeUnknown::Missing)),
        }
    }
    left
}
