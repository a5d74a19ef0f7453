//! Decides which mail of a run is tried when, and when the run stops.
//!
//! The queue reads no clock. Each time is an argument, and counts from the start of the run.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::time::Duration;

use super::error::{MailEffect, MailError};
use super::settings::MailConfig;

/// A refusal that so many mails in a row get is taken for a problem of the account.
pub(super) const EQUAL_REFUSALS_MAX: usize = 5;

/// The limits of a wait after a temporary failure. A mail waits as long as it has been failing.
const WAIT_MIN: Duration = Duration::from_millis(100);
const WAIT_MAX: Duration = Duration::from_mins(1);

/// The mails of a run that are neither sent nor given up.
pub(super) struct MailQueue {
    waiting: BinaryHeap<Reverse<QueuedMail>>,
    /// The mail that all others wait for, because the server takes no mail.
    blocking: Option<QueuedMail>,
    /// When the rate allows the next attempt.
    next_at: Duration,
    interval: Duration,
    retry_time: Duration,
    streak: RefusalStreak,
    /// The pattern of a temporary refusal that has ended by itself, as greylisting does.
    passing_refusal: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct QueuedMail {
    pub(super) due: Duration,
    /// The mail's place in the order of sending.
    pub(super) place: usize,
    deferred_since: Option<Duration>,
    interrupted_since: Option<Duration>,
}

/// The mails that have got the same refusal since the last success.
#[derive(Default)]
struct RefusalStreak {
    pattern: String,
    places: BTreeSet<usize>,
}

/// What follows a failed attempt.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum AfterFailure {
    /// The mail is in the queue again.
    Retry,
    /// The run goes on without this mail.
    Skip,
    /// The error concerns all mails.
    Stop,
    /// Too many mails in a row have got this refusal.
    StopAsRepeated,
}

impl MailQueue {
    pub(super) fn new(count: usize, config: &MailConfig) -> Self {
        let mails = (0..count).map(|place| QueuedMail { place, ..QueuedMail::default() });
        Self {
            waiting: mails.map(Reverse).collect(),
            blocking: None,
            next_at: Duration::ZERO,
            interval: config.interval(),
            retry_time: config.retry_time,
            streak: RefusalStreak::default(),
            passing_refusal: None,
        }
    }

    /// Takes the next mail. The caller waits until it is due, tries it, and reports the result.
    pub(super) fn pop(&mut self, now: Duration) -> Option<QueuedMail> {
        let mut mail = match self.blocking.take() {
            Some(mail) => mail,
            None => self.waiting.pop()?.0,
        };
        mail.due = mail.due.max(self.next_at).max(now);
        self.next_at = mail.due + self.interval;
        Some(mail)
    }

    /// Notes that the server has taken a mail.
    pub(super) fn succeed(&mut self) {
        if self.streak.is_long() {
            self.passing_refusal = Some(self.streak.pattern.clone());
        }
        self.streak = RefusalStreak::default();
    }

    /// Notes that `mail` has failed, and queues it again if another attempt can help.
    pub(super) fn fail(
        &mut self,
        mail: QueuedMail,
        error: &MailError,
        now: Duration,
    ) -> AfterFailure {
        match error.effect {
            MailEffect::Fatal => AfterFailure::Stop,
            MailEffect::Interrupted | MailEffect::Unreachable => self.interrupt(mail, now),
            MailEffect::Deferred => self.defer(mail, error, now),
            MailEffect::Rejected => give_up(self.streak.add(mail.place, error)),
        }
    }

    fn interrupt(&mut self, mut mail: QueuedMail, now: Duration) -> AfterFailure {
        let since = *mail.interrupted_since.get_or_insert(now);
        let Some(due) = self.next_attempt(since, now) else { return AfterFailure::Stop };
        self.blocking = Some(QueuedMail { due, ..mail });
        AfterFailure::Retry
    }

    fn defer(&mut self, mut mail: QueuedMail, error: &MailError, now: Duration) -> AfterFailure {
        let is_repeated = self.streak.add(mail.place, error);
        let since = *mail.deferred_since.get_or_insert(now);
        let Some(due) = self.next_attempt(since, now) else { return give_up(is_repeated) };

        let mail = QueuedMail { due, interrupted_since: None, ..mail };
        if is_repeated && self.passing_refusal != error.pattern {
            // One mail finds out whether the refusal ends. Providers punish continuous errors.
            self.blocking = Some(mail);
        } else {
            self.waiting.push(Reverse(mail));
        }
        AfterFailure::Retry
    }

    /// Returns when to try a mail that has been failing `since`; `None` if it has waited enough.
    fn next_attempt(&self, since: Duration, now: Duration) -> Option<Duration> {
        let deadline = since + self.retry_time;
        let wait = now.saturating_sub(since).clamp(WAIT_MIN, WAIT_MAX);
        (now < deadline).then(|| deadline.min(now + wait))
    }
}

impl MailError {
    /// Returns how many such errors in a row stop a run that tries each mail once; `None` if they
    /// never do. This is the rule of [`MailQueue::fail`], for the admin pages, which have no queue.
    pub fn stops_after(&self) -> Option<usize> {
        match self.effect {
            MailEffect::Fatal => Some(1),
            // The queue stops only if an interruption lasts. Without retries, the next mail shows that.
            MailEffect::Interrupted | MailEffect::Unreachable => Some(2),
            MailEffect::Deferred | MailEffect::Rejected => {
                self.pattern.as_ref().map(|_| EQUAL_REFUSALS_MAX)
            }
        }
    }
}

const fn give_up(is_repeated: bool) -> AfterFailure {
    if is_repeated { AfterFailure::StopAsRepeated } else { AfterFailure::Skip }
}

impl RefusalStreak {
    /// Counts a refusal. Returns `true` if too many mails in a row have got it. A problem of one
    /// recipient says nothing about the account, so it neither counts nor ends the streak.
    fn add(&mut self, place: usize, error: &MailError) -> bool {
        let Some(pattern) = &error.pattern else { return false };
        if self.pattern != *pattern {
            self.pattern.clone_from(pattern);
            self.places.clear();
        }
        self.places.insert(place);
        self.is_long()
    }

    fn is_long(&self) -> bool {
        self.places.len() >= EQUAL_REFUSALS_MAX
    }
}
