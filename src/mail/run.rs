//! Sends many mails: at a rate, again after a temporary failure, and each link by the journal.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::thread;
use std::time::{Duration, Instant};

use super::error::{MailEffect, MailError};
use super::journal::Journal;
use super::mailer::{Courier, Mailer};
use super::recipients::{Posting, PostingState};
use crate::failure::Failure;
use crate::humanize::counted;
use crate::mint::{Links, Minter};
use crate::os::clock::Clock;
use crate::token::UnixSeconds;

/// The first wait after a temporary failure. Each further one is as long as all before it.
const FIRST_WAIT: Duration = Duration::from_millis(100);

/// What a run reports while it goes on.
pub(crate) enum RunEvent<'a> {
    /// This many mails are to be sent.
    Begun(usize),
    /// A mail was sent, or has failed for good.
    Settled,
    /// A mail failed, and will be tried again.
    Retrying(&'a MailError),
}

/// One run over a list of postings.
pub(crate) struct MailRun<'a> {
    mailer: &'a Mailer,
    courier: Courier<'a>,
    journal: &'a mut Journal,
    clock: &'a dyn Clock,
    report: &'a mut dyn FnMut(RunEvent<'_>),
    /// When the rate allows the next attempt.
    next_at: Instant,
}

impl<'a> MailRun<'a> {
    pub(crate) fn new(
        mailer: &'a Mailer,
        journal: &'a mut Journal,
        clock: &'a dyn Clock,
        report: &'a mut dyn FnMut(RunEvent<'_>),
    ) -> Self {
        let (courier, next_at) = (Courier::new(mailer), Instant::now());
        Self { mailer, courier, journal, clock, report, next_at }
    }

    /// Gives each posting the link that the journal has for it, and checks that the others can be
    /// mailed in time. Sends nothing.
    pub(crate) fn resume(&self, postings: &mut [Posting], minter: &Minter) -> Result<(), Failure> {
        let now = self.clock.now();
        for posting in postings.iter_mut() {
            self.restore(posting, minter, now)?;
        }
        let unsent = || postings.iter().filter(|posting| posting.is_unsent());
        let interval = self.interval();
        let sent_at = |place: u32| now.plus((interval * place).as_secs());
        // An earlier link keeps its expiry. If it misses that, the next run replaces it.
        let is_in_time = |(posting, place): (&Posting, u32)| {
            posting.is_journaled || sent_at(place) < posting.minted.claims.expires_at()
        };
        if unsent().zip(0..).all(is_in_time) {
            return Ok(());
        }
        let (count, rate) = (unsent().count(), self.mailer.config().per_minute);
        Err(Failure::say(
            format!(
                "at {rate} a minute, some of the {} would expire before they are mailed",
                counted(count, "link")
            ),
            "give them more time, such as --expires 7d, or raise `mail.per_minute`; nothing was mailed",
        ))
    }

    fn restore(
        &self,
        posting: &mut Posting,
        minter: &Minter,
        now: UnixSeconds,
    ) -> Result<(), Failure> {
        let Some((link, is_sent)) = self.journal.find(&posting.addressee) else { return Ok(()) };
        let (is_live, has_key) = (now < link.expires_at(), link.key_id == minter.key_id());
        if *is_sent {
            posting.state = PostingState::SentBefore { id: link.id, expires_at: link.expires_at() };
        } else if is_live && !has_key {
            return Err(Failure::say(
                format!(
                    "the link for {} may have arrived, and is of the key {}",
                    posting.to.address, link.key_id
                ),
                format!("go on with that key: --key {}; nothing was mailed", link.key_id),
            ));
        }
        if is_live && has_key {
            let minted = &mut posting.minted;
            minted.claims = link.claims(minted.claims.user.clone());
            minted.token = minter.sign(&minted.claims).map_err(|error| Failure::bug(&error))?;
            minted.links = Links::of(minter.public_url(), &minted.token);
            minted.kind = link.profile_type;
            (posting.is_journaled, posting.may_have_arrived) = (true, true);
        }
        Ok(())
    }

    /// Mails all postings that are unsent, and sets the state of each.
    ///
    /// # Errors
    ///
    /// Why the run stopped before it had settled all of them.
    pub(crate) fn send(mut self, postings: &mut [Posting]) -> Result<(), Failure> {
        let unsent = postings.iter().enumerate().filter(|(_, posting)| posting.is_unsent());
        // When each is due, its place, and how long it has waited.
        let mut queue: BinaryHeap<_> =
            unsent.map(|(at, _)| Reverse((self.next_at, at, Duration::ZERO))).collect();
        (self.report)(RunEvent::Begun(queue.len()));
        while let Some(Reverse((due, at, waited))) = queue.pop() {
            let Some(posting) = postings.get_mut(at) else { continue };
            self.next_at = self.next_at.max(due);
            let Err(error) = self.attempt_while_interrupted(posting)? else {
                posting.state = PostingState::Sent;
                self.journal.sent(&posting.addressee)?;
                (self.report)(RunEvent::Settled);
                continue;
            };
            if let Some(wait) =
                self.next_wait(waited).filter(|_| error.effect == MailEffect::Deferred)
            {
                (self.report)(RunEvent::Retrying(&error));
                queue.push(Reverse((Instant::now() + wait, at, waited + wait)));
                continue;
            }
            posting.state = PostingState::Failed(error.clone());
            if posting.is_journaled && !posting.may_have_arrived {
                self.journal.dropped(&posting.addressee)?;
            }
            if !matches!(error.effect, MailEffect::Deferred | MailEffect::Rejected) {
                return Err(error.into());
            }
            (self.report)(RunEvent::Settled);
        }
        if postings.iter().all(Posting::is_sent) { self.journal.done() } else { Ok(()) }
    }

    /// Tries one mail. While the server takes none, all others wait.
    fn attempt_while_interrupted(
        &mut self,
        posting: &mut Posting,
    ) -> Result<Result<(), MailError>, Failure> {
        let mut waited = Duration::ZERO;
        loop {
            let Err(error) = self.attempt(posting)? else { return Ok(Ok(())) };
            let is_of_all =
                matches!(error.effect, MailEffect::Interrupted | MailEffect::Unreachable);
            let Some(wait) = self.next_wait(waited).filter(|_| is_of_all) else {
                return Ok(Err(error));
            };
            (self.report)(RunEvent::Retrying(&error));
            self.next_at = self.next_at.max(Instant::now() + wait);
            waited += wait;
        }
    }

    fn attempt(&mut self, posting: &mut Posting) -> Result<Result<(), MailError>, Failure> {
        thread::sleep(self.next_at.saturating_duration_since(Instant::now()));
        self.next_at = Instant::now() + self.interval();
        if self.clock.now() >= posting.minted.claims.expires_at() {
            let (what, hint) = ("the link expired before it was mailed", "use a longer --expires");
            return Ok(Err(MailError::new(MailEffect::Rejected, what, hint)));
        }
        if !posting.is_journaled {
            self.journal.link(&posting.addressee, &posting.minted)?;
            posting.is_journaled = true;
        }
        let letter = self.mailer.write(&posting.minted, &posting.to);
        let sent = letter.and_then(|letter| self.courier.send(&letter));
        posting.may_have_arrived |= sent.as_ref().is_err_and(|error| error.is_in_doubt);
        Ok(sent)
    }

    fn interval(&self) -> Duration {
        Duration::from_secs(60) / self.mailer.config().per_minute.get()
    }

    /// Returns the wait before the next attempt of a mail that has `waited` so long; `None` if it
    /// has waited enough.
    fn next_wait(&self, waited: Duration) -> Option<Duration> {
        let left = self.mailer.config().retry_time.saturating_sub(waited);
        (!left.is_zero()).then(|| waited.max(FIRST_WAIT).min(left))
    }
}
