//! The progress and the report of a run of emails, for `mint` and `device renew`.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::text::{counted, shell};
use jeton_core::token::UnixSeconds;
use jeton_mail::Mailer;
use jeton_mail::journal::Journal;
use jeton_mail::recipients::{Posting, PostingState};
use jeton_mail::run::RunEvent;
use jeton_mint::time::local_time;

use crate::cli::terminal::output::Details;
use crate::cli::terminal::table::Table;
use crate::cli::terminal::{output, progress};

/// Without a terminal, progress is a line after this many mails, or after this time.
const LINE_AFTER_MAILS: u64 = 100;
const LINE_AFTER_TIME: Duration = Duration::from_secs(10);

/// What a run says at its start if a journal or the records of renewals tell the next run who has
/// got an email.
pub(super) const HOW_TO_RESUME: &str =
    "If this is interrupted, run the same command again to resume.";

/// Returns a function that shows the progress of a run on stderr, after saying what to do
/// `if_interrupted`. Dropping it removes the progress bar.
pub(super) fn progress<'a>(
    mailer: &'a Mailer,
    if_interrupted: Option<&'a str>,
) -> impl FnMut(RunEvent<'_>) + 'a {
    let mut bar = ProgressBar::hidden();
    let mut said_at = Instant::now();
    let mut causes = BTreeSet::new();
    move |event| match event {
        RunEvent::Begun(count) if count > 1 => {
            let mails = counted(count, "email");
            let config = mailer.config();
            let advice = if_interrupted.map(|advice| format!(" {advice}")).unwrap_or_default();
            output::remark(&format!(
                "Sending {mails} through {}, at most {} a minute.{advice}",
                config.carrier, config.per_minute
            ));
            bar = progress::bar(count, "sending");
        }
        RunEvent::Begun(_) => {}
        RunEvent::Retrying(error) => {
            // Replies differ by their ids, so only the first with each remedy is shown.
            if causes.insert(error.hint.clone()) {
                let seconds = mailer.config().retry_time.as_secs();
                let warning = format!("{}; trying again for up to {seconds} s", error.what);
                bar.suspend(|| output::warn(warning));
            }
        }
        RunEvent::Handled => {
            bar.inc(1);
            let is_due = bar.position().is_multiple_of(LINE_AFTER_MAILS)
                || said_at.elapsed() >= LINE_AFTER_TIME;
            if is_due
                && bar.is_hidden()
                && let Some(count) = bar.length()
            {
                output::remark(&format!("sending: {} of {count}", bar.position()));
                said_at = Instant::now();
            }
        }
    }
}

pub(super) fn report_failures(postings: &[Posting]) {
    for posting in postings {
        if let Some(error) = posting.error() {
            let fate = if posting.may_have_arrived { "perhaps" } else { "not" };
            let line = format!(
                "{fate} emailed: {} <{}>: {}",
                posting.minted.claims.user, posting.to.address, error.what
            );
            output::remark(&safe_for_terminal(&line));
        }
    }
}

/// Says how many of `what` have certainly not been emailed, and how many are `in_doubt`.
pub(super) fn shortfall(unsent: usize, in_doubt: usize, what: &str) -> String {
    match (unsent, in_doubt) {
        (_, 0) => format!("{} not emailed", counted(unsent, what)),
        (0, _) => format!("{} perhaps emailed", counted(in_doubt, what)),
        _ => format!("{} not emailed, and {in_doubt} perhaps emailed", counted(unsent, what)),
    }
}

/// Sums up the run, and ends with what failed. Returns its result.
pub(super) fn conclude(
    postings: &[Posting],
    journal: &Journal,
    result: Result<(), Failure>,
    details: Details,
) -> Result<(), Failure> {
    let sent = postings.iter().filter(|posting| posting.is_sent()).count();
    let sent_now =
        postings.iter().filter(|posting| matches!(posting.state, PostingState::Sent)).count();
    let before = if sent > sent_now {
        format!(", {} of them in an earlier run", sent - sent_now)
    } else {
        String::new()
    };
    let details = if result.is_err() || sent < postings.len() { Details::SHOWN } else { details };
    let summary = format!("Emailed {sent} of {}{before}.", counted(postings.len(), "link"));
    if sent_now > 0 { Details::SHOWN } else { details }.show(&summary);

    if let Some(remark) = dates_of_repeat(postings, SystemClock.now()) {
        details.show(&remark);
    }

    // A table that has grown has a batch for each earlier run, and those have named theirs.
    let own = postings.iter().filter(|it| !matches!(it.state, PostingState::SentBefore { .. }));
    let batches: BTreeSet<_> = own.filter_map(Posting::mailed).map(|(id, _)| id.batch()).collect();
    for batch in batches {
        details
            .show(&format!("To revoke the links of batch {batch}: jeton revoke --batch {batch}"));
    }
    if sent > 0
        && let Some(path) = journal.path()
    {
        let path = shell::path(path);
        details.show(&format!(
            "These people are not emailed again. --without-device invites those who still need a \
             link. To send everyone a new one, first: rm {path}"
        ));
    }

    report_failures(postings);
    let in_doubt = postings.iter().filter(|it| !it.is_sent() && it.may_have_arrived).count();
    let left = shortfall(postings.len() - sent - in_doubt, in_doubt, "link");
    let failed = postings.iter().find_map(Posting::error).cloned().map(Failure::from);
    match (result, failed) {
        (Err(stop), _) => Err(Failure::say(format!("{left}: {}", stop.reason()), stop.hint())),
        (Ok(()), Some(first)) => Err(Failure::say(left, first.hint())),
        (Ok(()), None) => Ok(()),
    }
}

/// Says when the emailed links stop working, if some are from an earlier run with other options.
fn dates_of_repeat(postings: &[Posting], now: UnixSeconds) -> Option<String> {
    postings.iter().find(|posting| posting.is_from_earlier_run())?;
    let ends = postings.iter().filter(|posting| posting.is_sent()).filter_map(|posting| {
        Some(posting.minted.access_until.into_iter().fold(posting.mailed()?.1, Ord::min))
    });
    let (first, last) = (ends.clone().min()?, ends.max()?);
    let verb = if last <= now { "expired" } else { "expire" };
    let [first, last] = [first, last].map(local_time::on_paper);
    Some(if first == last {
        format!("The emailed links {verb} on {last}.")
    } else {
        format!("The emailed links {verb} between {first} and {last}.")
    })
}

/// Adds to the hint of a run's `failure` that a repeat continues the run.
pub(super) fn resumable(failure: &Failure) -> Failure {
    let hint = format!("{}. The same command then emails only the rest", failure.hint());
    Failure::say(failure.reason(), hint)
}

pub(super) fn table(postings: &[Posting]) -> Table {
    Table::from_items(
        postings,
        &[
            ("user", |posting| posting.minted.claims.user.as_str().into()),
            ("email", |posting| posting.to.address.as_str().into()),
            ("state", |posting| state(posting).into()),
            ("id", |posting| posting.mailed().map(|(id, _)| id.to_string()).into()),
            ("expires_at", |posting| posting.mailed().map(|(_, at)| at.to_string()).into()),
            ("problem", |posting| posting.error().map(|error| error.what.clone()).into()),
        ],
    )
}

const fn state(posting: &Posting) -> &'static str {
    match posting.state {
        PostingState::Unsent => "unsent",
        PostingState::Sent => "sent",
        PostingState::SentBefore { .. } => "sent_before",
        PostingState::Failed(_) => "failed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_email_that_may_arrive_is_counted_apart() {
        assert_eq!(shortfall(2, 0, "link"), "2 links not emailed");
        assert_eq!(shortfall(0, 1, "link"), "1 link perhaps emailed");
        assert_eq!(shortfall(1, 2, "link"), "1 link not emailed, and 2 perhaps emailed");
    }
}
