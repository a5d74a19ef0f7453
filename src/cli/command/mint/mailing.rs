//! `jeton mint --mail`: its options, and the order of its steps.

use std::collections::BTreeSet;
use std::mem;
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use jeton_api::texts::share::Language;
use jeton_core::failure::Failure;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Batch, UnixSeconds, UserName};
use jeton_mail::Destination;
use jeton_mail::journal::{Addressee, Journal};
use jeton_mail::recipients::{self, Posting};
use jeton_mint::Minter;
use jeton_service::node::config::Config;
use jeton_tables::orders_csv::Orders;
use jeton_tables::{MintedPart, MintedParts, sheet};

use super::blocked::BlockedOrders;
use super::service::{MintService, remark_unrecorded};
use super::{dead_links, mail_question, mail_report, stored_addresses};
use crate::cli::global::Global;
use crate::cli::mail_run::{self, HOW_TO_RESUME};
use crate::cli::terminal::output::{self, Details};
use crate::cli::terminal::question;
use crate::mailing::destinations;
use crate::mailing::known_links::KnownLinks;
use crate::mailing::plan::{EmailRow, MailedTable, MailingPlan};
use crate::mailing::run::{LinkMailing, MailedLinks};

#[derive(Args)]
pub(super) struct MailingArgs {
    /// Email the share link to this address, or else to the user's stored address; with --csv, to each
    /// address in the column `email`. A new address corrects the stored one, unless a --user has a
    /// device. No link is shown without --format
    #[arg(long, value_name = "ADDRESS", num_args = 0..=1, conflicts_with_all = ["sheet", "qr"])]
    #[arg(value_parser = MailAddress::pasted)]
    mail: Option<Option<MailAddress>>,

    /// File that lists who was emailed, so that the same command can resume after a failure; it
    /// holds no link [default: the file of --csv, with .mail-journal added]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(requires = "mail", conflicts_with = "users")]
    journal: Option<PathBuf>,

    /// Ask nothing, and keep a device that came from a link to an address that this run corrects
    #[arg(long, requires = "mail")]
    yes: bool,
}

/// The addresses of a run, which have passed their check.
pub(super) struct Mailing {
    config: Config,
    destinations: Vec<Destination>,
    /// `None` for the users on the command line.
    journal: Option<Journal>,
    /// Whether the command line has the address.
    has_typed_address: bool,
    plan: MailingPlan,
    may_ask: bool,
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
            (None, None) => {
                let node = service.map(|service| service.recorder.node());
                (destinations::stored(orders, language, node)?, None)
            }
            (None, Some(csv)) => {
                let recipients = destinations::recipients_of(orders)?;
                let destinations =
                    recipients::destinations(&recipients, &orders.email_column, language)?;
                let usual = language.unwrap_or_else(|| config.share.languages.first());
                for remark in sheet::unknown_languages(&recipients, usual).iter() {
                    output::remark(remark);
                }
                let path = self.journal.clone().unwrap_or_else(|| destinations::journal_of(csv));
                let mut journal = Journal::open(&path)?;
                dead_links::forget_in(&mut journal, service, &config);
                (destinations, Some(journal))
            }
        };
        Ok(Some(Mailing {
            config,
            destinations,
            journal,
            has_typed_address: address.is_some(),
            plan: MailingPlan::default(),
            may_ask: !self.yes,
        }))
    }
}

impl Mailing {
    /// Returns the users all of whose rows an earlier run has emailed.
    pub(super) fn sent_before(&self, orders: &Orders<'_>) -> BTreeSet<UserName> {
        let Some(journal) = &self.journal else { return BTreeSet::new() };
        let rows = Vec::from_iter(self.rows(orders));
        let addressees = Addressee::of_rows(rows.iter().map(|(user, to)| (user, to)));
        let mut users: BTreeSet<_> = rows.iter().map(|(user, _)| user.clone()).collect();
        for unsent in addressees.iter().filter(|addressee| !journal.is_sent(addressee)) {
            users.remove(unsent.user());
        }
        users
    }

    fn rows(&self, orders: &Orders<'_>) -> impl Iterator<Item = EmailRow> {
        let users = orders.rows().flatten().map(|row| UserName::from(row.order.user));
        users.zip(self.destinations.iter().map(|to| to.address.clone()))
    }

    /// Returns `true` if the run is for a table, and has nothing to send or to correct.
    pub(super) fn is_idle(&self) -> bool {
        self.journal.is_some() && self.plan.emails == 0 && self.plan.corrections.is_empty()
    }

    /// Decides what the run corrects and sends. It sends all rows again if it `starts_over`.
    pub(super) fn plan(
        &mut self,
        orders: &Orders<'_>,
        blocked: &BlockedOrders,
        starts_over: bool,
        service: Option<&MintService>,
        now: UnixSeconds,
    ) {
        let rows: Vec<_> =
            self.rows(orders).filter(|(user, _)| blocked.cause(user).is_none()).collect();
        let mut users: BTreeSet<_> = rows.iter().map(|(user, _)| user.clone()).collect();

        if let Some(journal) = &mut self.journal {
            users.extend(journal.unexpired_links(now).iter().map(|it| it.addressee.user().clone()));
            let table =
                MailedTable { rows: &rows, listed: orders.addresses().collect(), starts_over };
            self.plan =
                MailingPlan::for_table(table, journal, fetch(&users, service).as_ref(), now);
        } else if let Some(row) = rows.first().filter(|_| self.has_typed_address)
            && let Some(known) = fetch(&users, service)
        {
            self.plan = MailingPlan::for_one(row, &known);
        }
    }

    /// Says what a dry run would correct.
    pub(super) fn preview(&self) {
        mail_question::show_corrections(&self.plan);
    }

    /// On a terminal, asks whether to email a table. The remarks on the table then come before the question.
    pub(super) fn confirm(
        &self,
        orders: &mut Orders<'_>,
        service: Option<&MintService>,
    ) -> Result<(), Failure> {
        if self.journal.is_none() || !self.may_ask || !question::is_possible() {
            return Ok(());
        }
        Details::SHOWN.show_with_warnings(&mem::take(&mut orders.remarks));
        mail_question::ask(&self.plan, service.map(|_| &orders.new_names))
    }

    /// Returns the batch of the run that this one continues.
    pub(super) fn batch(&self, now: UnixSeconds) -> Option<Batch> {
        self.journal.as_ref()?.batch(now)
    }

    /// Returns `true` if this run keeps links of an earlier one.
    pub(super) fn is_repeat(&self) -> bool {
        self.journal.as_ref().is_some_and(|journal| !journal.is_empty())
    }

    /// Emails the links of `parts`, except to blocked users. Shows what became of each, or else passes
    /// the sent links to `show_links`. Returns a remark on where renewal emails go.
    pub(super) fn send(
        self,
        minter: &Minter,
        parts: MintedParts<'_>,
        show_links: Option<&dyn Fn(MintedPart) -> Result<(), Failure>>,
        blocked: &BlockedOrders,
        service: Option<&MintService>,
        details: Details,
    ) -> Result<Option<String>, Failure> {
        let Self { config, destinations, journal, plan, may_ask, .. } = self;
        let mailer = config.mailer(minter.public_url())?;
        let mut all = MintedPart::default();
        for part in parts {
            all.append(part?);
        }

        let is_table = journal.is_some();
        let mut journal = journal.unwrap_or_default();
        let withheld = |user: &UserName| {
            let outdated = || Some(mail_report::outdated(user, plan.outdated.get(user)?));
            blocked.cause(user).or_else(outdated)
        };
        let recorder = service.map(|it| (&it.recorder, it.is_required));
        let mailing = LinkMailing { mailer: &mailer, minter, plan: &plan, service: recorder };
        let progress = mail_run::progress(&mailer, is_table.then_some(HOW_TO_RESUME));
        let MailedLinks { postings, records, sent, recorded } =
            mailing.send((&mut all, destinations), withheld, &mut journal, progress)?;

        // The rows come first, so that they do not push the failures off the screen.
        let shown = match show_links {
            Some(show) => show(sent_links(&postings, all)),
            None => mail_report::show_rows(&postings, is_table),
        };
        let asker = service.filter(|_| may_ask).map(|it| (it.recorder.node(), &config));
        // A table may list several addresses of a user, and it corrects all others.
        if let Some(records) = records.as_ref().filter(|_| !is_table) {
            mail_report::warn_of_other_addresses(records);
        }
        let corrected = mail_report::corrections(&plan, records.as_ref(), asker);
        let recorded = recorded.or_else(|cause| match service {
            Some(service) if service.is_required => Err(cause),
            Some(_) | None => {
                remark_unrecorded(&cause);
                Ok(())
            }
        });
        let remark = records.and_then(|it| stored_addresses::compare(&postings, &it.stored));

        // The table of results, if there is one, lists these as unsent.
        if show_links.is_some() || !is_table {
            mail_report::untried(&postings);
        }
        let result = if is_table {
            mail_run::conclude(&postings, &journal, sent, details)
                .map_err(|it| mail_run::resumable(&it))
        } else {
            mail_report::conclude_named(&postings, sent)
        };
        shown.and(result).and(corrected).and(recorded).map(|()| remark)
    }
}

/// Returns what the service knows about `users`. Warns if it does not answer.
fn fetch(users: &BTreeSet<UserName>, service: Option<&MintService>) -> Option<KnownLinks> {
    let known = KnownLinks::fetch(users, service?.recorder.node());
    known.map_err(|error| output::warn(format!("addresses are not corrected: {error}"))).ok()
}

/// Returns the links that were sent, in this run or an earlier one, with their cells among `all`.
fn sent_links(postings: &[Posting], all: MintedPart) -> MintedPart {
    let mut part = MintedPart::default();
    for ((posting, cells), recipient) in postings.iter().zip(all.other_cells).zip(all.recipients) {
        if posting.has_sent_link() {
            part.links.push(posting.minted.clone());
            part.other_cells.push(cells);
            part.recipients.push(recipient);
        }
    }
    part
}
