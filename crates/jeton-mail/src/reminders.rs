//! Mails users the address at which they sign in to replace a device.
//!
//! A reminder has no token, so a run needs no journal. A reminder is recorded only once it is sent,
//! because that record cannot be taken back.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::thread;
use std::time::Instant;

use jeton_core::failure::Failure;
use jeton_core::os::clock::Clock;
use jeton_core::token::UserName;

use super::error::MailError;
use super::mailer::{Courier, Mailer};
use super::message::Destination;
use super::queue::{AfterFailure, MailQueue};
use super::run::repeated_refusal;

/// Keeps two runs on one machine from mailing the same reminders.
pub struct ReminderLock {
    _dir: Option<File>,
}

impl ReminderLock {
    /// Locks the directory of the signing keys, which no stranger can open. Returns `None` if
    /// another run has the lock. Without that directory, nothing is locked.
    pub fn take(signing_dir: Option<&Path>) -> Option<Self> {
        let dir = signing_dir.and_then(|dir| File::open(dir).ok());
        let is_held = |dir: &File| matches!(dir.try_lock(), Err(TryLockError::WouldBlock));
        (!dir.as_ref().is_some_and(is_held)).then_some(Self { _dir: dir })
    }
}

/// The mail about one device.
pub struct Reminder {
    pub user: UserName,
    pub device: String,
    pub to: Destination,
    /// The result of the last attempt; `None` before the first.
    pub result: Option<Result<(), MailError>>,
}

impl Reminder {
    pub const fn is_sent(&self) -> bool {
        matches!(self.result, Some(Ok(())))
    }

    pub fn error(&self) -> Option<&MailError> {
        self.result.as_ref()?.as_ref().err()
    }
}

/// Mails the address `page` at the configured rate, and sets the result of each reminder.
///
/// # Errors
///
/// Why the run stopped early. An error of `after_sending` stops it, too.
pub fn send(
    mailer: &Mailer,
    page: &str,
    reminders: &mut [Reminder],
    clock: &dyn Clock,
    mut after_sending: impl FnMut(&Reminder) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut courier = Courier::new(mailer);
    let mut queue = MailQueue::new(reminders.len(), mailer.config());
    let started = Instant::now();
    while let Some(mail) = queue.pop(started.elapsed()) {
        let Some(reminder) = reminders.get_mut(mail.place) else { continue };
        thread::sleep(mail.due.saturating_sub(started.elapsed()));

        let letter = mailer.write_reminder(page, &reminder.to, clock.now());
        reminder.result = Some(letter.and_then(|letter| courier.send(&letter)));
        let Some(error) = reminder.error() else {
            queue.succeed();
            after_sending(reminder)?;
            continue;
        };
        match queue.fail(mail, error, started.elapsed()) {
            AfterFailure::Retry | AfterFailure::Skip => {}
            AfterFailure::Stop => return Err(error.clone().into()),
            AfterFailure::StopAsRepeated => return Err(repeated_refusal(error)),
        }
    }
    Ok(())
}
