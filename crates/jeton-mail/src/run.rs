//! Sends many mails: when the queue says, and with the links that the journal has.

use std::thread;
use std::time::Instant;

use jeton_core::failure::Failure;
use jeton_core::os::clock::Clock;
use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use jeton_mint::{Links, Minter};

use super::error::{MailEffect, MailError};
use super::journal::Journal;
use super::mailer::{Courier, Mailer};
use super::queue::{AfterFailure, EQUAL_REFUSALS_MAX, MailQueue};
use super::recipients::{Posting, PostingState};

/// What a run reports while it goes on.
pub enum RunEvent<'a> {
    /// This many mails are to be sent.
    Begun(usize),
    /// A mail was sent, or has failed for good.
    Handled,
    /// A mail failed, and will be tried again.
    Retrying(&'a MailError),
}

/// Is told of each attempt. Its errors stop the run.
pub trait LinkKeeper {
    /// Runs once before the first attempt, when the run has passed its checks.
    fn begin(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// Runs before each attempt. Returns `false` if the link is not to be mailed.
    fn reserve(&mut self, posting: &Posting) -> Result<bool, Failure>;

    /// Runs after each attempt, whose result is the posting's state. It may replace a link that has
    /// certainly not arrived.
    fn settle(&mut self, posting: &mut Posting) -> Result<(), Failure>;
}

/// One run over a list of postings.
pub struct MailRun<'a> {
    mailer: &'a Mailer,
    courier: Courier<'a>,
    journal: &'a mut Journal,
    clock: &'a dyn Clock,
    report: &'a mut dyn FnMut(RunEvent<'_>),
}

impl<'a> MailRun<'a> {
    pub fn new(
        mailer: &'a Mailer,
        journal: &'a mut Journal,
        clock: &'a dyn Clock,
        report: &'a mut dyn FnMut(RunEvent<'_>),
    ) -> Self {
        Self { mailer, courier: Courier::new(mailer), journal, clock, report }
    }

    /// Gives each posting the link that the journal has for it, and checks that the others can be
    /// mailed in time. Sends nothing.
    pub fn resume(&self, postings: &mut [Posting], minter: &Minter) -> Result<(), Failure> {
        let now = self.clock.now();
        for posting in postings.iter_mut() {
            self.restore(posting, minter, now)?;
        }

        let unsent = || postings.iter().filter(|posting| posting.is_unsent());
        let interval = self.mailer.config().interval();
        let sent_at = |place: u32| now.plus((interval * place).as_secs());
        // An earlier link keeps its expiry. If it expires unsent, the next run replaces it.
        let is_in_time = |(posting, place): (&Posting, u32)| {
            posting.is_journaled || sent_at(place) < posting.minted.claims.expires_at()
        };
        if unsent().zip(0..).all(is_in_time) {
            return Ok(());
        }
        let count = unsent().count();
        let rate = self.mailer.config().per_minute;
        Err(Failure::say(
            format!(
                "at {rate} a minute, some of the {} would expire before they are sent",
                counted(count, "link")
            ),
            "give them more time, such as --expires 7d, or raise `mail.per_minute`; nothing was sent",
        ))
    }

    fn restore(
        &self,
        posting: &mut Posting,
        minter: &Minter,
        now: UnixSeconds,
    ) -> Result<(), Failure> {
        let Some((link, is_sent)) = self.journal.find(&posting.addressee) else { return Ok(()) };
        let is_live = now < link.expires_at();
        let has_key = link.key_id == minter.key_id();
        if *is_sent {
            posting.state = PostingState::SentBefore { id: link.id, expires_at: link.expires_at() };
        } else if is_live && !has_key {
            return Err(Failure::say(
                format!(
                    "the link for {} may have arrived, and was signed with the key {}",
                    posting.to.address, link.key_id
                ),
                format!("resume with that key: --key {}; nothing was sent", link.key_id),
            ));
        }
        if is_live && has_key {
            let minted = &mut posting.minted;
            minted.claims = link.claims(minted.claims.user.clone());
            minted.token = minter.sign(&minted.claims).map_err(|error| Failure::bug(&error))?;
            minted.links = Links::new(minter.public_url(), &minted.token);
            minted.kind = link.profile_type;
            (posting.is_journaled, posting.is_restored, posting.may_have_arrived) =
                (true, true, true);
        }
        Ok(())
    }

    /// Mails all postings that are unsent, and sets the state of each.
    ///
    /// # Errors
    ///
    /// Why the run stopped before it had handled all of them.
    pub fn send(
        mut self,
        postings: &mut [Posting],
        mut keeper: Option<&mut dyn LinkKeeper>,
    ) -> Result<(), Failure> {
        if let Some(keeper) = &mut keeper {
            keeper.begin()?;
        }
        let mut unsent = self.sending_order(postings);
        let mut queue = MailQueue::new(unsent.len(), self.mailer.config());
        (self.report)(RunEvent::Begun(unsent.len()));

        let started = Instant::now();
        while let Some(mail) = queue.pop(started.elapsed()) {
            let Some(posting) = unsent.get_mut(mail.place) else { continue };
            thread::sleep(mail.due.saturating_sub(started.elapsed()));
            if let Some(keeper) = &mut keeper
                && !keeper.reserve(posting)?
            {
                posting.state = PostingState::Unsent;
                (self.report)(RunEvent::Handled);
                continue;
            }

            let Err(error) = self.attempt(posting)? else {
                queue.succeed();
                posting.state = PostingState::Sent;
                self.journal.sent(&posting.addressee)?;
                if let Some(keeper) = &mut keeper {
                    keeper.settle(posting)?;
                }
                (self.report)(RunEvent::Handled);
                continue;
            };
            posting.state = PostingState::Failed(error.clone());
            if let Some(keeper) = &mut keeper {
                keeper.settle(posting)?;
            }
            match queue.fail(mail, &error, started.elapsed()) {
                AfterFailure::Retry => (self.report)(RunEvent::Retrying(&error)),
                AfterFailure::Skip => {
                    self.give_up(posting)?;
                    (self.report)(RunEvent::Handled);
                }
                AfterFailure::Stop => return self.stop(postings, error.into()),
                AfterFailure::StopAsRepeated => {
                    return self.stop(postings, repeated_refusal(&error));
                }
            }
        }

        if postings.iter().all(Posting::is_sent) { self.journal.done() } else { Ok(()) }
    }

    /// Returns the unsent postings in the table's order. If enough of them have failed before to
    /// stop this run again, they go last, so that each run reaches further people.
    fn sending_order<'p>(&self, postings: &'p mut [Posting]) -> Vec<&'p mut Posting> {
        let last_failure = |posting: &&mut Posting| self.journal.last_failure(&posting.addressee);
        let mut unsent: Vec<_> =
            postings.iter_mut().filter(|posting| posting.is_unsent()).collect();
        if unsent.iter().filter_map(last_failure).count() >= EQUAL_REFUSALS_MAX {
            unsent.sort_by_key(last_failure);
        }
        unsent
    }

    /// Drops the link of a failed mail from the journal, unless the link may have arrived.
    fn give_up(&mut self, posting: &mut Posting) -> Result<(), Failure> {
        if posting.is_journaled && !posting.may_have_arrived {
            self.journal.dropped(&posting.addressee)?;
            posting.is_journaled = false;
        }
        Ok(())
    }

    /// Gives up all mails that have failed so far, and returns `cause`.
    fn stop(&mut self, postings: &mut [Posting], cause: Failure) -> Result<(), Failure> {
        for posting in postings.iter_mut().filter(|posting| posting.error().is_some()) {
            self.give_up(posting)?;
        }
        Err(cause)
    }

    /// Tries one mail once. The outer error is a failure of the journal.
    fn attempt(&mut self, posting: &mut Posting) -> Result<Result<(), MailError>, Failure> {
        let now = self.clock.now();
        if now >= posting.minted.claims.expires_at() {
            let what = "the link expired before it was sent";
            let hint = "use a longer --expires";
            return Ok(Err(MailError::new(MailEffect::Rejected, what, hint)));
        }
        if !posting.is_journaled {
            self.journal.link(&posting.addressee, &posting.minted)?;
            posting.is_journaled = true;
        }

        let letter = self.mailer.write(&posting.minted, &posting.to, now);
        let sent = letter.and_then(|letter| self.courier.send(&letter));
        posting.may_have_arrived |= sent.as_ref().is_err_and(|error| error.is_in_doubt);
        Ok(sent)
    }
}

pub(super) fn repeated_refusal(error: &MailError) -> Failure {
    Failure::say(
        format!("stopped after {EQUAL_REFUSALS_MAX} identical refusals in a row: {}", error.what),
        format!("the provider may have limited or blocked the account. Otherwise, {}", error.hint),
    )
}
