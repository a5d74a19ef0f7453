//! The links of one run of `jeton device renew`.

use jeton_api::json::renewals::PlannedRenewal;
use jeton_core::failure::Failure;
use jeton_core::os::random;
use jeton_core::token::{Batch, Lifetime, NewUserName, UnixSeconds, UseLimit};
use jeton_mail::journal::Journal;
use jeton_mail::recipients::{self, Posting};
use jeton_mail::run::RunEvent;
use jeton_mail::{Destination, Mailer};
use jeton_mint::{Minted, Minter, Order};

use super::run;
use super::run_records::RunRecords;
use crate::client::recording::Recorder;

/// A link for each renewal, in the same order. None is recorded yet.
pub(crate) struct RenewalLinks<'a> {
    renewals: &'a [PlannedRenewal],
    links: Vec<Minted>,
    pub(crate) batch: Batch,
    minter: &'a Minter,
    recorder: &'a Recorder,
}

/// What has become of the emails of a run.
pub(crate) struct MailedRenewals {
    /// It lacks the devices that were renewed or revoked since the plan was made.
    pub(crate) postings: Vec<Posting>,
    /// The device of each posting.
    pub(crate) devices: Vec<String>,
    /// Why the run has stopped early.
    pub(crate) sent: Result<(), Failure>,
    /// Why the service does not know what has become of an email.
    pub(crate) unconfirmed: Option<Failure>,
}

impl<'a> RenewalLinks<'a> {
    pub(crate) fn mint(
        renewals: &'a [PlannedRenewal],
        minter: &'a Minter,
        recorder: &'a Recorder,
        lifetime: Lifetime,
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        let orders = renewals.iter().map(|renewal| order(renewal, lifetime));
        let orders = orders.collect::<Result<Vec<_>, _>>()?;
        let batch = Batch(random::bytes()?);
        let mut links = minter.mint(&orders, batch, now, random::fill)?;
        for (link, renewal) in links.iter_mut().zip(renewals) {
            link.access_until = renewal.access_until;
        }
        check_that_one_works(&links, recorder)?;
        Ok(Self { renewals, links, batch, minter, recorder })
    }

    /// Records the links, and passes those that are still needed to `show`. If either fails, it
    /// revokes them.
    pub(crate) fn hand_out<T>(
        self,
        show: impl FnOnce(Vec<(Minted, &PlannedRenewal)>) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let Self { renewals, links, batch, minter, recorder } = self;
        let mut records = RunRecords::new(recorder, minter, &links, renewals);
        let shown = records.record(&links).and_then(|()| {
            let all = links.into_iter().zip(renewals);
            show(all.filter(|(link, _)| !records.is_passed_over(link)).collect())
        });
        shown.map_err(|failure| records.withdraw_batch(batch, &failure))
    }

    /// Emails the links, each once it is recorded. An error means that the run has not begun.
    pub(crate) fn mail(
        self,
        mailer: &Mailer,
        destination: impl Fn(&PlannedRenewal) -> Option<Destination>,
        report: impl FnMut(RunEvent<'_>),
    ) -> Result<MailedRenewals, Failure> {
        let Self { renewals, links, minter, recorder, .. } = self;
        let mut records = RunRecords::new(recorder, minter, &links, renewals);
        let addressed = links.into_iter().zip(renewals);
        let (links, (destinations, devices)): (_, (_, Vec<_>)) = addressed
            .filter_map(|(link, it)| Some((link, (destination(it)?, it.device.clone()))))
            .unzip();
        let mut postings = recipients::postings(links, destinations);
        // The records tell the next run who has got a link.
        let mut journal = Journal::default();
        let sent =
            run::send(mailer, minter, &mut journal, &mut postings, Some(&mut records), report)?;

        let all = postings.into_iter().zip(devices);
        let (postings, devices) = all.filter(|(it, _)| !records.is_passed_over(&it.minted)).unzip();
        Ok(MailedRenewals { postings, devices, sent, unconfirmed: records.unconfirmed })
    }
}

fn order(renewal: &PlannedRenewal, lifetime: Lifetime) -> Result<Order, Failure> {
    Ok(Order {
        user: NewUserName::try_from(renewal.user.clone()).map_err(|error| Failure::bug(&error))?,
        kind: renewal.profile_type,
        lifetime,
        uses: UseLimit::ONCE,
        network: renewal.network,
    })
}

/// Fails if the node would refuse all links, as it does for an untrusted key or a broken VPN
/// server. One user's fault must not keep the other users from their links.
fn check_that_one_works(links: &[Minted], recorder: &Recorder) -> Result<(), Failure> {
    let mut cause = String::new();
    for link in links {
        let Some(reason) = recorder.inspect(link)?.reason else { return Ok(()) };
        cause = reason;
    }
    Err(Failure::say(
        format!("jeton would refuse the renewal links: {cause}"),
        "`jeton status` lists the problems; no link was shown or sent",
    ))
}
