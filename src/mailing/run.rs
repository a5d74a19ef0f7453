//! Sends the emails of one run.

use jeton_core::failure::Failure;
use jeton_core::os::clock::SystemClock;
use jeton_core::token::UserName;
use jeton_mail::journal::Journal;
use jeton_mail::recipients::{self, Posting};
use jeton_mail::run::{LinkKeeper, MailRun, RunEvent};
use jeton_mail::{Destination, Mailer};
use jeton_mint::Minter;
use jeton_tables::MintedPart;

use super::plan::MailingPlan;
use super::records::EmailRecords;
use crate::client::recording::Recorder;

/// The emails of a run of `jeton mint --mail`, before any is sent.
pub(crate) struct LinkMailing<'a> {
    pub(crate) mailer: &'a Mailer,
    pub(crate) minter: &'a Minter,
    pub(crate) plan: &'a MailingPlan,
    /// The service, and whether an email is sent only once it is recorded there.
    pub(crate) service: Option<(&'a Recorder, bool)>,
}

/// What has become of the emails of such a run.
pub(crate) struct MailedLinks<'a> {
    pub(crate) postings: Vec<Posting>,
    pub(crate) records: Option<EmailRecords<'a>>,
    /// Why the run has stopped early.
    pub(crate) sent: Result<(), Failure>,
    /// Why the service does not know the state of each email.
    pub(crate) recorded: Result<(), Failure>,
}

impl<'a> LinkMailing<'a> {
    /// Takes the links out of `minted`, and emails them unless `withheld` returns a cause for their
    /// user. An error means that the run has not begun.
    pub(crate) fn send(
        &self,
        (minted, destinations): (&mut MintedPart, Vec<Destination>),
        withheld: impl Fn(&UserName) -> Option<Failure>,
        journal: &mut Journal,
        report: impl FnMut(RunEvent<'_>),
    ) -> Result<MailedLinks<'a>, Failure> {
        let mut postings = recipients::postings(std::mem::take(&mut minted.links), destinations);
        for posting in &mut postings {
            if let Some(cause) = withheld(&posting.minted.claims.user) {
                posting.withhold(&cause);
            }
        }

        let notes = postings.iter().zip(&minted.recipients);
        let notes = notes.filter_map(|(it, row)| Some((it.addressee.clone(), row.note.clone()?)));
        let mut records = self.service.map(|(recorder, is_required)| {
            EmailRecords::new(recorder, is_required, self.minter, self.plan, notes.collect())
        });
        let keeper = records.as_mut().map(|records| records as &mut dyn LinkKeeper);
        let sent = send(self.mailer, self.minter, journal, &mut postings, keeper, report)?;
        let recorded = records.as_mut().map_or(Ok(()), |records| records.complete(&postings));
        Ok(MailedLinks { postings, records, sent, recorded })
    }
}

/// Sends the `postings` that `journal` does not have. The outer error means that the run has not begun.
pub(super) fn send(
    mailer: &Mailer,
    minter: &Minter,
    journal: &mut Journal,
    postings: &mut [Posting],
    keeper: Option<&mut dyn LinkKeeper>,
    mut report: impl FnMut(RunEvent<'_>),
) -> Result<Result<(), Failure>, Failure> {
    let run = MailRun::new(mailer, journal, &SystemClock, &mut report);
    run.resume(postings, minter)?;
    Ok(run.send(postings, keeper))
}
