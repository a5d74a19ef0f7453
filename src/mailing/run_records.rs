//! Records the links of a renewal run or of the staff job before anyone gets them, and revokes those
//! that reach no one.
//!
//! So the ledger has a link exactly while its user may have that link. This is the journal of these
//! commands: the next run passes over those devices and users, and serves the others.

use std::collections::{HashMap, HashSet};

use indicatif::ProgressBar;
use jeton_api::json::records::LinkRecord;
use jeton_api::json::renewals::PlannedRenewal;
use jeton_api::json::revocations::NewRevocation;
use jeton_core::failure::Failure;
use jeton_core::os::random;
use jeton_core::token::{Batch, Nonce};
use jeton_mail::recipients::Posting;
use jeton_mail::run::LinkKeeper;
use jeton_mint::{Links, Minted, Minter};

use crate::client::recording::Recorder;

/// The links of one run.
pub(super) struct RunRecords<'a> {
    recorder: &'a Recorder,
    minter: &'a Minter,
    /// The device that each link renews. Any other link is an invitation.
    devices: HashMap<Nonce, &'a str>,
    passed_over: HashSet<Nonce>,
    /// Why the service does not know what has become of an email.
    pub(super) unconfirmed: Option<Failure>,
}

impl<'a> RunRecords<'a> {
    /// `links` begins with a link for each of `renewals`, in the same order.
    pub(super) fn new(
        recorder: &'a Recorder,
        minter: &'a Minter,
        links: &[Minted],
        renewals: &'a [PlannedRenewal],
    ) -> Self {
        let pairs = links.iter().zip(renewals);
        let devices = pairs.map(|(link, it)| (link.claims.nonce, it.device.as_str())).collect();
        Self { recorder, minter, devices, passed_over: HashSet::new(), unconfirmed: None }
    }

    /// Records those of `links` that are still needed.
    pub(super) fn record(&mut self, links: &[Minted]) -> Result<(), Failure> {
        let record = |link: &Minted| {
            let renews = self.devices.get(&link.claims.nonce).map(|device| (*device).to_owned());
            let (exclusive, from_staff_job) = (renews.is_some(), renews.is_none());
            LinkRecord { renews, exclusive, from_staff_job, ..LinkRecord::new(&link.token) }
        };
        let records: Vec<_> = links.iter().map(record).collect();
        let answers =
            self.recorder.record_links(&records, &ProgressBar::hidden()).map_err(|error| {
                let hint = "jeton hands out only the links that it can record; see `jeton status`";
                Failure::say(error.reason(), hint)
            })?;
        self.passed_over.extend(answers.iter().filter(|it| it.passed_over).map(|it| it.id));
        Ok(())
    }

    /// Returns `true` if the service has found that `link` is no longer needed.
    pub(super) fn is_passed_over(&self, link: &Minted) -> bool {
        self.passed_over.contains(&link.claims.nonce)
    }

    /// Revokes `batch`, whose links were not all shown. Returns `cause`, with what is left to do.
    pub(super) fn withdraw_batch(&self, batch: Batch, cause: &Failure) -> Failure {
        let state = match self.recorder.node().revoke(&NewRevocation::batch(batch)) {
            Ok(_) => "The links of this run are revoked: run the command again".to_owned(),
            Err(_) => format!("Run `jeton revoke --batch {batch}`, and then this command again"),
        };
        Failure::say(cause.reason(), format!("{}. {state}", cause.hint()))
    }

    fn record_email(&mut self, link: LinkRecord) {
        if let Err(error) = self.recorder.record_email(link) {
            self.unconfirmed = Some(error.into());
        }
    }

    fn revoke(&self, link: &Minted) -> Result<(), Failure> {
        let id = link.claims.nonce;
        let revocation = NewRevocation::token(id, Some(link.claims.expires_at()));
        self.recorder.node().revoke(&revocation).map(drop).map_err(|error| {
            Failure::say(
                format!(
                    "a link that was not sent is not revoked: {}",
                    Failure::from(error).reason()
                ),
                format!("run `jeton revoke {id}`"),
            )
        })
    }
}

impl LinkKeeper for RunRecords<'_> {
    fn reserve(&mut self, posting: &Posting) -> Result<bool, Failure> {
        let link = &posting.minted;
        if !posting.may_have_arrived
            && let Err(failure) = self.record(std::slice::from_ref(link))
        {
            // The service may have recorded the link without answering. The next run names a link
            // that is left.
            drop(self.revoke(link));
            return Err(failure);
        }
        if self.is_passed_over(link) {
            return Ok(false);
        }
        self.record_email(posting.announcement());
        Ok(true)
    }

    /// Replaces a link that has certainly not arrived, so that the device has none until the next try.
    fn settle(&mut self, posting: &mut Posting) -> Result<(), Failure> {
        self.record_email(posting.result());
        if posting.mailed().is_some() {
            return Ok(());
        }
        let link = &mut posting.minted;
        self.revoke(link)?;

        let revoked = link.claims.nonce;
        link.claims.nonce = Nonce::new(revoked.batch(), random::bytes()?);
        link.token = self.minter.sign(&link.claims).map_err(|error| Failure::bug(&error))?;
        link.links = Links::new(self.minter.public_url(), &link.token);
        if let Some(device) = self.devices.remove(&revoked) {
            self.devices.insert(link.claims.nonce, device);
        }
        Ok(())
    }
}
