//! Runs of 25 mails with the default settings, in simulated time.

use std::time::Duration;

use super::replies::{DATA, RCPT, explain};
use crate::MailConfig;
use crate::error::MailError;
use crate::queue::{AfterFailure, MailQueue};

const MAILS: usize = 25;

#[derive(Debug, Default)]
struct Tally {
    sent: usize,
    skipped: usize,
    refusals: usize,
    stop: Option<AfterFailure>,
    seconds: u64,
}

/// `server` gets the place of a mail and the second of the attempt, and may refuse.
fn simulate(mut server: impl FnMut(usize, u64) -> Option<MailError>) -> Tally {
    let mut queue = MailQueue::new(MAILS, &super::config("sendmail"));
    let mut tally = Tally::default();
    let mut now = Duration::ZERO;

    while let Some(mail) = queue.pop(now) {
        now = mail.due;
        tally.seconds = now.as_secs();
        let Some(error) = server(mail.place, tally.seconds) else {
            queue.succeed();
            tally.sent += 1;
            continue;
        };
        tally.refusals += 1;
        match queue.fail(mail, &error, now) {
            AfterFailure::Retry => {}
            AfterFailure::Skip => tally.skipped += 1,
            stop @ (AfterFailure::Stop | AfterFailure::StopAsRepeated) => {
                return Tally { stop: Some(stop), ..tally };
            }
        }
    }
    tally
}

#[test]
fn sends_thirty_mails_a_minute() {
    let tally = simulate(|_, _| None);
    assert_eq!((tally.sent, tally.seconds), (MAILS, 48));
}

#[test]
fn a_refusal_of_all_further_mails_stops_the_run() {
    for (reply, stop, refusals) in [
        ("454 Throttling failure: Daily message quota exceeded", AfterFailure::Stop, 1),
        ("421 closing", AfterFailure::Stop, 16),
        ("554 5.9.9 <p#@corp.test> not today, id a#f", AfterFailure::StopAsRepeated, 5),
        ("452 4.9.9 not today, id a#f", AfterFailure::StopAsRepeated, 20),
    ] {
        let tally = simulate(|place, _| {
            (place >= 3).then(|| explain(DATA, &reply.replace('#', &place.to_string())))
        });
        assert_eq!((tally.sent, tally.stop, tally.refusals), (3, Some(stop), refusals), "{reply}");
    }
}

#[test]
fn problems_of_recipients_never_stop_the_run() {
    for reply in ["550 5.1.1 User unknown", "452 4.2.2 over quota"] {
        let tally = simulate(|place, _| (place < 20).then(|| explain(RCPT, reply)));
        assert_eq!((tally.sent, tally.skipped, tally.stop), (5, 20, None), "{reply}");
    }
}

#[test]
fn only_equal_refusals_of_different_mails_in_a_row_count() {
    let with_successes = simulate(|place, _| (place % 5 < 4).then(|| explain(DATA, "554 no")));
    assert_eq!((with_successes.sent, with_successes.stop), (5, None));

    let unequal = simulate(|place, _| Some(explain(DATA, ["554 no", "554 never"][place % 2])));
    assert_eq!((unequal.skipped, unequal.stop), (MAILS, None));

    let one_mail = simulate(|place, _| (place == 0).then(|| explain(DATA, "452 no")));
    assert_eq!((one_mail.skipped, one_mail.stop, one_mail.seconds), (1, None, 600));
}

#[test]
fn greylisting_of_five_minutes_needs_no_second_run() {
    for (step, reply, minutes) in [
        (RCPT, "450 4.2.0 <a@b>: Recipient address rejected: Greylisted", 7),
        (RCPT, "451 Temporary local problem", 7),
        (DATA, "451 4.7.1 Try again later", 7),
        (DATA, "452 words that jeton does not know", 13),
    ] {
        let mut first_seen = [None; MAILS];
        let tally = simulate(|place, now| {
            (now <= *first_seen[place].get_or_insert(now) + 300).then(|| explain(step, reply))
        });
        assert!(tally.sent == MAILS && tally.seconds <= minutes * 60, "{reply}: {tally:?}");
    }
}

#[test]
fn all_mails_wait_while_the_server_takes_none() {
    let tally = simulate(|place, now| {
        assert!(place == 0 || now >= 200);
        (now < 200).then(|| explain(DATA, "454 Maximum sending rate exceeded"))
    });
    assert_eq!((tally.sent, tally.refusals), (MAILS, 9));
}

#[test]
fn the_pages_are_told_to_stop_where_a_queue_without_retries_stops() {
    let config = MailConfig { retry_time: Duration::ZERO, ..super::config("sendmail") };
    for (reply, expected) in [
        ("550 5.1.1 no such user", None),
        ("452 4.2.2 mailbox full", None),
        ("550 no", Some(5)),
        ("452 not now", Some(5)),
        ("550 5.4.5 Daily user sending limit exceeded", Some(1)),
    ] {
        let error = explain(RCPT, reply);
        let mut queue = MailQueue::new(MAILS, &config);
        let stopped_after = (1..=MAILS).find(|_| {
            let mail = queue.pop(Duration::ZERO).unwrap();
            queue.fail(mail, &error, mail.due) != AfterFailure::Skip
        });
        assert_eq!((error.stops_after(), stopped_after), (expected, expected), "{reply}");
    }
    // A queue that retries gets past a single interruption, too.
    assert_eq!(explain(RCPT, "421 4.7.0 try again later").stops_after(), Some(2));
}
