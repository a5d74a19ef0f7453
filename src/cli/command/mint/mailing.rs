//! `jeton mint --mail`: its options, its progress and its report.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::{Args, ValueHint};
use indicatif::ProgressBar;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::text::{counted, shell};
use jeton_core::token::{Batch, UnixSeconds, UserName};
use jeton_service::mail::journal::Journal;
use jeton_service::mail::recipients::{self, MAILS_MAX, Posting, PostingState};
use jeton_service::mail::run::{LinkKeeper, MailRun, RunEvent};
use jeton_service::mail::{Destination, Mailer};
use jeton_service::mint::Minter;
use jeton_service::node::config::Config;
use jeton_service::tables::orders_csv::Orders;
use jeton_service::tables::{MintedPart, MintedParts, Recipient, sheet};
use jeton_service::texts::humanize::local_time;
use jeton_service::texts::share::Language;

use super::blocked::BlockedOrders;
use super::email_records::EmailRecords;
use super::known_links::KnownLinks;
use super::service::MintService;
use super::stored_addresses;
use crate::cli::global::Global;
use crate::cli::terminal::labeled_lines::Facts;
use crate::cli::terminal::table::Table;
use crate::cli::terminal::{output, progress};
use crate::client::ClientError;

/// The journal of a table that is no file, such as stdin.
const JOURNAL_OF_STREAM: &str = "jeton.mail-journal";

/// Without a terminal, progress is a line after this many mails, or after this time.
const LINE_AFTER_MAILS: u64 = 100;
const LINE_AFTER_TIME: Duration = Duration::from_secs(10);

/// What a run says at its start if a journal or the records of renewals tell the next run who has
/// got an email.
pub(in crate::cli) const HOW_TO_RESUME: &str =
    "If this is interrupted, run the same command again to resume.";

#[derive(Args)]
pub(super) struct MailingArgs {
    /// Email the share link to this address, or else to the user's stored address; with --csv, to each
    /// address in the column `email`. No link is shown without --format
    #[arg(long, value_name = "ADDRESS", num_args = 0..=1, conflicts_with_all = ["sheet", "qr"])]
    #[arg(value_parser = MailAddress::pasted)]
    mail: Option<Option<MailAddress>>,

    /// File that lists who was emailed, so that the same command can resume after a failure; it
    /// holds no link [default: the file of --csv, with .mail-journal added]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(requires = "mail", conflicts_with = "users")]
    journal: Option<PathBuf>,

    /// Ask nothing, and keep a device that came from a link to an address that the table has corrected
    #[arg(long, requires = "mail")]
    yes: bool,
}

/// The addresses of a run, which have passed their check.
pub(super) struct Mailing {
    config: Config,
    destinations: Vec<Destination>,
    /// `None` for the users on the command line.
    journal: Option<Journal>,
    /// `None` unless the run is for a table, and the service has listed its links.
    known: Option<KnownLinks>,
    may_ask: bool,
}

/// What a run has sent, and how it ended.
pub(super) struct Mailed {
    /// The links that were sent, in this run or an earlier one.
    pub(super) part: MintedPart,
    /// Says where renewal emails go.
    pub(super) remark: Option<String>,
    pub(super) result: Result<(), Failure>,
}

impl MailingArgs {
    pub(super) const fn is_wanted(&self) -> bool {
        self.mail.is_some()
    }

    /// Checks all addresses, and reads the journal. Returns `None` without `--mail`.
    pub(super) fn open(
        &self,
        csv: Option<&Path>,
        orders: &Orders<'_>,
        language: Option<Language>,
        service: Option<&MintService>,
        global: &Global,
    ) -> Result<Option<Mailing>, Failure> {
        let Some(address) = &self.mail else { return Ok(None) };
        let config = global.load()?;
        config.mail.as_ref().ok_or_else(|| config.missing("mail.host"))?;
        let for_many = "for several users, give --csv FILE --mail, with the columns user and email";
        let (destinations, journal) = match (address, csv) {
            (Some(address), None) if orders.count == 1 => {
                (vec![Destination::new(address.clone(), None, language)], None)
            }
            (Some(_), _) => {
                return Err(Failure::say("--mail ADDRESS sends the link of one --user", for_many));
            }
            (None, None) => (stored_destinations(orders, language, service)?, None),
            (None, Some(csv)) => {
                let recipients = recipients_of(orders)?;
                let destinations =
                    recipients::destinations(&recipients, &orders.email_column, language)?;
                let usual = language.unwrap_or_else(|| config.share.languages.first());
                for remark in sheet::unknown_languages(&recipients, usual).iter() {
                    output::remark(remark);
                }
                let path = self.journal.clone().unwrap_or_else(|| journal_of(csv));
                (destinations, Some(Journal::open(&path)?))
            }
        };
        let known = service.filter(|_| journal.is_some()).and_then(|service| {
            let known = KnownLinks::fetch(orders, service.recorder.node());
            known
                .map_err(|error| output::warn(format!("addresses are not corrected: {error}")))
                .ok()
        });
        Ok(Some(Mailing { config, destinations, journal, known, may_ask: !self.yes }))
    }
}

/// Returns the address that the service has stored for the user of each order.
fn stored_destinations(
    orders: &Orders<'_>,
    language: Option<Language>,
    service: Option<&MintService>,
) -> Result<Vec<Destination>, Failure> {
    let Some(service) = service else {
        return Err(Failure::say(
            "--mail has no address, and only the running service knows the stored one",
            "give --mail ADDRESS; nothing was sent",
        ));
    };

    let mut destinations = Vec::new();
    for row in orders.rows() {
        let user = UserName::from(row?.order.user);
        let (stored, own_language) = match service.recorder.node().user(&user) {
            Ok(details) => (details.email, details.language.and_then(|tag| tag.parse().ok())),
            // A first link is for a name that the service does not know yet.
            Err(ClientError::Refused { status: 404, .. }) => (None, None),
            Err(error) => return Err(error.into()),
        };
        let address = stored.ok_or_else(|| {
            Failure::say(
                format!("--mail has no address, and none is stored for {user}"),
                format!(
                    "give --mail ADDRESS, or run `jeton user set --email ADDRESS {}`; nothing was sent",
                    shell::operand(user.as_str())
                ),
            )
        })?;
        destinations.push(Destination::new(address, None, language.or(own_language)));
    }
    Ok(destinations)
}

fn recipients_of(orders: &Orders<'_>) -> Result<Vec<Recipient>, Failure> {
    if !orders.has_email {
        return Err(Failure::say("the table has no column `email`", "add it; nothing was sent"));
    }
    if orders.count > MAILS_MAX {
        let what = format!("a run sends at most {}", counted(MAILS_MAX, "email"));
        return Err(Failure::say(what, "split the table; nothing was sent"));
    }
    orders.rows().map(|row| row.map(|row| row.recipient)).collect()
}

fn journal_of(csv: &Path) -> PathBuf {
    if csv == Path::new("-")
        || csv.starts_with("/dev/fd")
        || csv == Path::new("/dev/stdin")
        || !csv.is_file()
    {
        return JOURNAL_OF_STREAM.into();
    }
    durable::with_suffix(csv, ".mail-journal")
}

impl Mailing {
    /// Returns the batch of the run that this one continues.
    pub(super) fn batch(&self, now: UnixSeconds) -> Option<Batch> {
        self.journal.as_ref()?.batch(now)
    }

    /// Drops from the journal the links that have to be replaced, which are all that were sent if the
    /// run `starts_over`. Returns `true` if some are left.
    pub(super) fn continue_journal(&mut self, starts_over: bool) -> bool {
        let Some(journal) = &mut self.journal else { return false };
        if let Some(known) = &self.known {
            journal.forget(|user, id, is_sent| {
                // A revocation by hand stands. One by a correction that is now undone does not.
                let needs_link = !is_sent || known.has_misdirected_link(user);
                (is_sent && starts_over) || (needs_link && known.is_revoked(user, id))
            });
        }
        !journal.is_empty()
    }

    /// Mails the links of `parts`, except to blocked users. Shows what became of each, unless the
    /// links `are_shown` instead.
    pub(super) fn send(
        self,
        minter: &Minter,
        parts: MintedParts<'_>,
        are_shown: bool,
        blocked: &BlockedOrders,
        service: Option<&MintService>,
    ) -> Result<Mailed, Failure> {
        let mailer = self.config.mailer(minter.public_url())?;
        let mut all = MintedPart::default();
        for part in parts {
            all.append(part?);
        }

        let mut postings = recipients::postings(all.links, self.destinations);
        for posting in &mut postings {
            if let Some(cause) = blocked.cause(&posting.minted.claims.user) {
                posting.withhold(&cause);
            }
        }

        let is_table = self.journal.is_some();
        let mut journal = self.journal.unwrap_or_default();
        let advice = is_table.then_some(HOW_TO_RESUME);
        let notes = postings.iter().zip(&all.recipients);
        let notes = notes.filter_map(|(it, row)| Some((it.addressee.clone(), row.note.clone()?)));
        let mut records = service.map(|service| EmailRecords::new(service, notes.collect()));
        let keeper = records.as_mut().map(|records| records as &mut dyn LinkKeeper);
        let result = send(&mailer, minter, &mut journal, &mut postings, keeper, advice)?;
        let recorded = records.as_mut().map_or(Ok(()), |records| {
            records.complete(&postings, self.known.as_ref(), self.may_ask.then_some(&self.config))
        });
        // The table of results, if there is one, lists these as unsent.
        if are_shown || !is_table {
            report_untried(&postings);
        }
        let result = if is_table {
            conclude(&postings, &journal, result).map_err(|failure| resumable(&failure))
        } else {
            conclude_named(&postings, result)
        };
        if !are_shown {
            output::show(&if is_table { table(&postings).to_csv()? } else { facts(&postings) })?;
        }

        let remark = records.and_then(|it| stored_addresses::compare(&postings, &it.stored));
        let mut part = MintedPart::default();
        for ((posting, cells), recipient) in
            postings.into_iter().zip(all.other_cells).zip(all.recipients)
        {
            if posting.has_sent_link() {
                part.links.push(posting.minted);
                part.other_cells.push(cells);
                part.recipients.push(recipient);
            }
        }
        Ok(Mailed { part, remark, result: result.and(recorded) })
    }
}

/// Runs with progress on stderr, after saying what to do `if_interrupted`. The outer error means
/// that the run has not begun.
pub(in crate::cli) fn send(
    mailer: &Mailer,
    minter: &Minter,
    journal: &mut Journal,
    postings: &mut [Posting],
    keeper: Option<&mut dyn LinkKeeper>,
    if_interrupted: Option<&str>,
) -> Result<Result<(), Failure>, Failure> {
    let mut bar = ProgressBar::hidden();
    let mut said_at = Instant::now();
    let mut causes = BTreeSet::new();
    let mut report = |event: RunEvent<'_>| match event {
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
    };

    let run = MailRun::new(mailer, journal, &SystemClock, &mut report);
    run.resume(postings, minter)?;
    let result = run.send(postings, keeper);
    bar.finish_and_clear();
    Ok(result)
}

/// Returns the result of the mails to the users on the command line.
fn conclude_named(postings: &[Posting], result: Result<(), Failure>) -> Result<(), Failure> {
    if postings.len() > 1 {
        report_failures(postings);
    }
    let failed = postings.iter().find_map(|posting| posting.error().map(|error| (posting, error)));
    let Some((posting, error)) = failed else { return result };
    let revoke = posting
        .mailed()
        .map(|(id, _)| format!(". To revoke its link: jeton revoke --batch {}", id.batch()));
    // Without a journal, the next run does not know who has got an email.
    let repeat = if postings.iter().any(Posting::is_sent) {
        ". Do not repeat this command, which would email some users twice: name only those who \
         were not emailed"
    } else {
        ""
    };
    Err(Failure::say(&error.what, format!("{}{}{repeat}", error.hint, revoke.unwrap_or_default())))
}

/// Names the users whom a run has not reached before it stopped.
fn report_untried(postings: &[Posting]) {
    let untried = postings.iter().filter(|posting| matches!(posting.state, PostingState::Unsent));
    let users: Vec<_> = untried.map(|posting| posting.minted.claims.user.to_string()).collect();
    if !users.is_empty() {
        output::remark(&format!("not emailed, because the run has stopped: {}", users.join(", ")));
    }
}

fn report_failures(postings: &[Posting]) {
    for posting in postings {
        if let Some(error) = posting.error() {
            let line = format!(
                "not emailed: {} <{}>: {}",
                posting.minted.claims.user, posting.to.address, error.what
            );
            output::remark(&safe_for_terminal(&line));
        }
    }
}

/// Lists what failed and sums up the run. Returns its result.
pub(in crate::cli) fn conclude(
    postings: &[Posting],
    journal: &Journal,
    result: Result<(), Failure>,
) -> Result<(), Failure> {
    report_failures(postings);

    let sent = postings.iter().filter(|posting| posting.is_sent()).count();
    let sent_now =
        postings.iter().filter(|posting| matches!(posting.state, PostingState::Sent)).count();
    let before = if sent > sent_now {
        format!(", {} of them in an earlier run", sent - sent_now)
    } else {
        String::new()
    };
    output::remark(&format!("Emailed {sent} of {}{before}.", counted(postings.len(), "link")));

    if let Some(remark) = dates_of_repeat(postings, SystemClock.now()) {
        output::remark(&remark);
    }

    let batches: BTreeSet<_> =
        postings.iter().filter_map(Posting::mailed).map(|(id, _)| id.batch()).collect();
    for batch in batches {
        output::remark(&format!(
            "To revoke the links of batch {batch}: jeton revoke --batch {batch}"
        ));
    }
    if sent > 0
        && let Some(path) = journal.path()
    {
        let path = shell::path(path);
        output::remark(&format!(
            "These people are not emailed again. --without-device invites those who still need a \
             link. To send everyone a new one, first: rm {path}"
        ));
    }

    let left = counted(postings.len() - sent, "link");
    let failed = postings.iter().find_map(Posting::error).cloned().map(Failure::from);
    match (result, failed) {
        (Err(stop), _) => {
            Err(Failure::say(format!("{left} not emailed: {}", stop.reason()), stop.hint()))
        }
        (Ok(()), Some(first)) => Err(Failure::say(format!("{left} not emailed"), first.hint())),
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
pub(in crate::cli) fn resumable(failure: &Failure) -> Failure {
    let hint = format!("{}. The same command then emails only the rest", failure.hint());
    Failure::say(failure.reason(), hint)
}

fn facts(postings: &[Posting]) -> String {
    let mut facts = Facts::default();
    for Posting { minted, to, .. } in postings.iter().filter(|posting| posting.is_sent()) {
        facts.add("user", minted.claims.user.as_str());
        facts.add("mailed", to.address.as_str());
        facts.add("id", minted.claims.nonce.to_string());
        facts.add("batch", minted.claims.nonce.batch().to_string());
        facts.add("expires", local_time::both(minted.ends_at()));
    }
    facts.to_text()
}

pub(in crate::cli) fn table(postings: &[Posting]) -> Table {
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
