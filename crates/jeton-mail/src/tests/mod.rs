//! The journal across versions, keys and time. `tests/e2e/local/test_mail.py` has the servers.

mod reminders;
mod replies;
mod retries;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jeton_api::texts::share::Sender;
use jeton_core::failure::Failure;
use jeton_core::os::clock::ManualClock;
use jeton_core::os::durable;
use jeton_core::token::{Batch, SigningKey, UnixSeconds, UseLimit};
use jeton_mint::{Minted, Minter, Order};
use tempfile::TempDir;

use super::journal::Journal;
use super::recipients::{Posting, postings};
use super::run::{MailRun, RunEvent};
use super::{Destination, Mailer};
use crate::samples::{mint, minter, order};
use crate::settings::{Carrier, MailConfig, Program};

const THEN: u64 = 1_795_435_200;

/// A run that was begun `THEN`: alice was mailed, bob refused, and carol's mail got no answer.
const FIXTURE: &str = include_str!("journal-1.txt");

fn links(now: u64) -> Vec<Minted> {
    let network = Some("192.0.2.0/24".parse().unwrap());
    let carol = Order { uses: UseLimit::Unlimited, network, ..order("carol") };
    mint(&[order("alice"), order("bob"), carol], now)
}

/// Returns the default settings for the `sendmail` command.
fn config(sendmail: &str) -> MailConfig {
    let mut words = shlex::split(sendmail).unwrap();
    let program = Program { path: words.remove(0).into(), arguments: words };
    MailConfig {
        from: "a@b".parse().unwrap(),
        from_name: None,
        carrier: Carrier::Sendmail(program),
        per_minute: 30.try_into().unwrap(),
        timeout: Duration::from_secs(15),
        retry_time: Duration::from_mins(10),
    }
}

fn mailer(sendmail: &str) -> Mailer {
    let config = MailConfig { per_minute: 60_000.try_into().unwrap(), ..config(sendmail) };
    Mailer::open(&config, Sender::default(), minter().public_url().host()).unwrap()
}

/// Mails new links at `now`, with the journal at `path`.
fn run(path: &Path, sendmail: &str, minter: &Minter, now: u64) -> Result<Vec<Posting>, Failure> {
    let addresses = ["Alice", "bob", "carol"].map(|user| format!("{user}@b").parse().unwrap());
    let addresses = addresses.map(|address| Destination::new(address, None, None));
    let mut postings = postings(links(now), addresses.into());
    let mailer = mailer(sendmail);
    let mut journal = Journal::open(path)?;
    let clock = ManualClock::at(UnixSeconds::new(now));
    let mut report = |_: RunEvent<'_>| {};
    let run = MailRun::new(&mailer, &mut journal, &clock, &mut report);
    run.resume(&mut postings, minter)?;
    run.send(&mut postings, None)?;
    Ok(postings)
}

fn stored() -> (TempDir, PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("journal");
    durable::write_new(&path, 0o600, FIXTURE.as_bytes()).unwrap();
    (dir, path)
}

/// Returns for each posting whether its link is the one that was minted `THEN`.
fn are_old(postings: &[Posting]) -> Vec<bool> {
    let pairs = postings.iter().zip(links(THEN));
    pairs.map(|(posting, old)| posting.minted.links.share == old.links.share).collect()
}

#[test]
fn a_journal_of_version_1_gives_the_same_links_again() {
    let (_dir, path) = stored();
    let batch = |now| Journal::open(&path).unwrap().batch(UnixSeconds::new(now));
    assert_eq!((batch(THEN + 3_599), batch(THEN + 3_600)), (Some(Batch([1; 4])), None));
    let postings = run(&path, "true", &minter(), THEN + 3_599).unwrap();
    assert_eq!(are_old(&postings), [true, false, true]);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.starts_with(FIXTURE) && text.ends_with("\n\"done\"\n"), "{text}");
}

#[test]
fn forgets_the_links_that_a_newer_ledger_refuses_unless_their_user_has_a_device() {
    for (born_at, has_device, sent, is_empty) in
        [(THEN, false, 0, false), (THEN + 1, false, 1, true), (THEN + 1, true, 0, false)]
    {
        let (_dir, path) = stored();
        let mut journal = Journal::open(&path).unwrap();
        assert_eq!(journal.forget_older_than(UnixSeconds::new(born_at), |_| has_device), sent);
        assert_eq!(journal.is_empty(), is_empty, "{born_at} {has_device}");
        assert_eq!(journal.unexpired_links(UnixSeconds::new(THEN)).is_empty(), born_at > THEN);
    }
}

#[test]
fn an_expired_link_is_replaced_unless_it_was_sent() {
    let (_dir, path) = stored();
    let postings = run(&path, "true", &minter(), THEN + 3_600).unwrap();
    assert_eq!(are_old(&postings), [false; 3]);
    assert_eq!(
        postings.iter().map(Posting::has_sent_link).collect::<Vec<_>>(),
        [false, true, true]
    );
    assert!(postings.iter().all(Posting::is_sent));
}

#[test]
fn a_link_that_may_have_arrived_needs_its_key() {
    let (_dir, path) = stored();
    let other = Minter::new(&SigningKey::from_seed(&[8; 32]), minter().public_url().clone());
    let failure = run(&path, "true", &other, THEN + 1).err().unwrap();
    assert!(failure.hint().contains(&format!("--key {}", minter().key_id())), "{failure}");
    assert_eq!(fs::read_to_string(&path).unwrap(), FIXTURE);
}

#[test]
fn a_link_that_may_have_arrived_is_kept_after_a_refusal() {
    let (_dir, path) = stored();
    run(&path, "sh -c 'exit 67' sh", &minter(), THEN + 1).unwrap();
    assert_eq!(are_old(&run(&path, "true", &minter(), THEN + 2).unwrap()), [true, false, true]);
}

#[test]
fn a_mail_has_the_date_of_its_sending() {
    let (dir, path) = stored();
    let mails = dir.path().join("mails");
    run(&path, &format!("sh -c 'cat >>{}' sh", mails.display()), &minter(), THEN + 600).unwrap();

    // carol's link was minted ten minutes earlier.
    let mails = fs::read_to_string(mails).unwrap();
    let dates: Vec<_> = mails.lines().filter_map(|line| line.strip_prefix("Date: ")).collect();
    assert_eq!(dates, ["Mon, 23 Nov 2026 12:10:00 +0000"; 2]);
}

/// `--dry-run` must not change the journal.
#[test]
fn a_torn_journal_is_repaired_only_when_a_run_writes() {
    for torn in ["", "jeton ma", &format!("{FIXTURE}{{\"sent")] {
        let (_dir, path) = stored();
        fs::write(&path, torn).unwrap();
        Journal::open(&path).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), torn);

        run(&path, "true", &minter(), THEN).unwrap();
        assert!(run(&path, "false", &minter(), THEN).unwrap().iter().all(Posting::is_sent));
    }
}
