//! `jeton device renew`: mints a link for each device that needs a new profile, and mails it.

use std::collections::{BTreeMap, HashMap};

use indicatif::ProgressBar;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_core::token::{Batch, Lifetime, NewUserName, UseLimit, UserName};
use jeton_service::base::api::renewals::{
    PlannedRenewal, RenewalObstacle, RenewalPlan, RenewalQuery, RenewalReason,
};
use jeton_service::base::api::tokens::LinkRecord;
use jeton_service::base::share::Language;
use jeton_service::mail::journal::Journal;
use jeton_service::mail::recipients::{self, Posting};
use jeton_service::mail::reminders::Reminder;
use jeton_service::mail::{Destination, RenewalNotice};
use jeton_service::mint::bulk::MintedPart;
use jeton_service::mint::expiry::Expiry;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::mint::{Minted, Minter, Order};
use jeton_service::node::config::Config;
use serde_json::json;

use super::remind;
use crate::cli::command::mint::{mailing, show};
use crate::cli::global::Global;
use crate::cli::key_choice::KeyChoice;
use crate::cli::minting;
use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;
use crate::client::AdminClient;
use crate::client::recording::Recorder;

const EXAMPLES: &str = "\
Examples:
  jeton device renew --dry-run             which devices would get a link
  jeton device renew --mail                mail the links to the stored addresses
  jeton device renew > links.csv           pass the links on yourself
  jeton device renew --outdated --mail     after a new TLS key, address or port
  jeton device renew --from-pki --mail     replace the profiles from before jeton

It is safe to run this each day. With the packages:
  systemctl enable --now jeton-renew.timer";

/// Mint links for the devices that expire within 30 days, or have just expired
///
/// Each link works once. It has the same profile type and network limit as the device's first link.
/// Once the link is used, the old device is listed as replaced, but can connect until it expires or
/// is revoked.
///
/// Users get no link if they are blocked, are past their last day of access, or already have a
/// renewal link that still works.
///
/// Users who have added a device by signing in get no link either. With --mail, they get the address
/// of the page where they replace the device, at most once a week.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RenewArgs {
    #[command(flatten)]
    selection: RenewalSelection,

    /// Mail each share link to the user's stored address, and show no link
    #[arg(long)]
    mail: bool,

    /// Language of the mails, such as de [default: the first of `share.languages`]
    #[arg(long, value_name = "LANG", requires = "mail")]
    language: Option<Language>,

    /// Show which devices would get a link, but mint nothing
    #[arg(long)]
    dry_run: bool,

    /// When the links expire: a span such as 7d, a day or a time
    #[arg(long, value_name = "WHEN", default_value = "7d")]
    expires: Expiry,

    /// Signing key: an id from `jeton key list`, or a file [default: the newest profile key in the
    /// signing directory]
    #[arg(long, value_name = "KEYID|FILE")]
    key: Option<KeyChoice>,

    /// Output format [default: csv; text with --mail or --dry-run]
    #[arg(long, value_enum)]
    format: Option<MintFormat>,
}

#[derive(clap::Args)]
struct RenewalSelection {
    /// Instead, renew the devices whose profiles no longer match the VPN server
    #[arg(long)]
    outdated: bool,

    /// Instead, renew the devices whose certificates come from your PKI
    #[arg(long, conflicts_with = "outdated")]
    from_pki: bool,

    /// Only the devices of this user
    #[arg(long)]
    user: Option<UserName>,

    /// Also renew for users who have not connected for 90 days
    #[arg(long)]
    include_idle: bool,
}

pub(super) fn run(
    args: &RenewArgs,
    node: AdminClient,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<(), Failure> {
    // A bad --expires is an error even on a day without renewals.
    minting::lifetime(&args.expires, SystemClock.now())?;
    let plan = args.plan(&node)?;
    let RenewalPlan { devices: renewals, reminders, .. } = &plan;
    let config = global.loaded()?;
    let recorder = Recorder::new(node, None);
    let mint = || mint(args, renewals, &recorder, passphrase, global);

    if args.mail && !args.dry_run && !(renewals.is_empty() && reminders.is_empty()) {
        return args.mail_all(&plan, mint, &recorder, config);
    }

    remind::show(reminders, config)?;
    if renewals.is_empty() {
        output::remark("No device gets a renewal link now.");
    } else if args.dry_run {
        args.show_table(&plan_table(renewals))?;
        let links = counted(renewals.len(), "link");
        output::remark(&format!("Nothing was minted. There would be {links}."));
    } else {
        let RenewalLinks { links, batch, .. } = mint()?;
        args.show(renewals, links, &recorder).map_err(|failure| {
            let hint = format!("run `jeton revoke --batch {batch}`, and then this command again");
            Failure::say(failure.reason(), hint)
        })?;
        output::remark(&minting::batch_remark(renewals.len(), batch));
    }
    Ok(())
}

/// A link for each renewal, in the same order.
struct RenewalLinks {
    links: Vec<Minted>,
    batch: Batch,
    minter: Minter,
}

fn mint(
    args: &RenewArgs,
    renewals: &[PlannedRenewal],
    recorder: &Recorder,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<RenewalLinks, Failure> {
    let minter = minting::open_minter(args.key.as_ref(), None, passphrase, global)?;
    let now = SystemClock.now();
    let lifetime = minting::lifetime(&args.expires, now)?;
    let orders = renewals.iter().map(|renewal| order(renewal, lifetime));
    let orders = orders.collect::<Result<Vec<_>, _>>()?;
    let batch = Batch(random::bytes()?);
    let links = minter.mint(&orders, batch, now, random::fill)?;
    check_that_one_works(&links, recorder)?;
    Ok(RenewalLinks { links, batch, minter })
}

impl RenewalSelection {
    const fn reason(&self) -> RenewalReason {
        if self.outdated {
            RenewalReason::Outdated
        } else if self.from_pki {
            RenewalReason::Pki
        } else {
            RenewalReason::Due
        }
    }

    fn query(&self) -> RenewalQuery {
        RenewalQuery {
            reason: self.reason(),
            user: self.user.clone(),
            includes_idle: self.include_idle,
        }
    }
}

impl RenewArgs {
    /// Returns the devices that get a link or a reminder, and reports the others.
    fn plan(&self, node: &AdminClient) -> Result<RenewalPlan, Failure> {
        let mut plan = node.renewals(&self.selection.query())?;
        for renewal in plan.devices.iter_mut().chain(&mut plan.reminders) {
            if !self.mail {
                renewal.skipped.take_if(|obstacle| *obstacle == RenewalObstacle::Reminded);
            } else if renewal.email.is_none() {
                renewal.skipped.get_or_insert(RenewalObstacle::NoAddress);
            }
        }
        plan.warnings.iter().for_each(output::warn);
        report_skipped(plan.devices.iter().chain(&plan.reminders));

        plan.devices.retain(|renewal| renewal.skipped.is_none());
        plan.reminders.retain(|renewal| renewal.skipped.is_none());
        Ok(plan)
    }

    fn destination(&self, renewal: &PlannedRenewal) -> Option<Destination> {
        let notice = RenewalNotice {
            reason: self.selection.reason(),
            expires_at: renewal.expires_at,
            label: renewal.label.clone(),
        };
        Some(Destination::new(renewal.email.clone()?, None, self.language).renewing(Some(notice)))
    }

    fn reminder(&self, renewal: &PlannedRenewal) -> Option<Reminder> {
        Some(Reminder {
            user: renewal.user.clone(),
            device: renewal.device.clone(),
            to: self.destination(renewal)?,
            result: None,
        })
    }

    /// Records the links, and then shows them.
    fn show(
        &self,
        renewals: &[PlannedRenewal],
        links: Vec<Minted>,
        recorder: &Recorder,
    ) -> Result<(), Failure> {
        let records = links.iter().zip(renewals).map(|(link, renewal)| record(link, renewal));
        recorder.record_links(&records.collect::<Vec<_>>(), &ProgressBar::hidden())?;

        let columns = ["device", "label", "email"].map(str::to_owned);
        let cells = |renewal: &PlannedRenewal| {
            let email = renewal.email.as_ref().map(ToString::to_string).unwrap_or_default();
            vec![renewal.device.clone(), renewal.label.as_str().to_owned(), email]
        };
        let other_cells = renewals.iter().map(cells).collect();
        let part = MintedPart { links, other_cells, recipients: Vec::new() };
        let format = self.format.unwrap_or(MintFormat::Csv);
        output::show(&show::formatted(&part, format, &columns, true)?)
    }

    /// Mails the reminders and the links of `plan`. A failure of either does not hold back the other.
    fn mail_all(
        &self,
        plan: &RenewalPlan,
        mint: impl FnOnce() -> Result<RenewalLinks, Failure>,
        recorder: &Recorder,
        config: &Config,
    ) -> Result<(), Failure> {
        let mut reminders: Vec<_> =
            plan.reminders.iter().filter_map(|planned| self.reminder(planned)).collect();
        let reminded = remind::mail(&mut reminders, recorder.node(), config);
        let mut table = remind::table(&reminders);
        let mailed = if plan.devices.is_empty() {
            Ok(())
        } else {
            mint().and_then(|minted| {
                self.mail_links(&plan.devices, minted, recorder, config, &mut table)
            })
        };
        if !table.is_empty() {
            self.show_table(&table)?;
        }
        mailed.and(reminded)
    }

    /// Mails the links, and records each as soon as it is sent. The ledger is the journal of the
    /// run: the next run skips what was recorded, and tries the rest again.
    fn mail_links(
        &self,
        renewals: &[PlannedRenewal],
        minted: RenewalLinks,
        recorder: &Recorder,
        config: &Config,
        results: &mut Table,
    ) -> Result<(), Failure> {
        let RenewalLinks { links, minter, .. } = minted;
        let mailer = config.mailer(minter.public_url())?;
        let mut records = HashMap::new();
        let mut addressed = Vec::new();
        for (link, renewal) in links.into_iter().zip(renewals) {
            let Some(destination) = self.destination(renewal) else { continue };
            let mailed = LinkRecord { mailed_to: renewal.email.clone(), ..record(&link, renewal) };
            records.insert(link.claims.nonce, [mailed]);
            addressed.push((link, destination));
        }
        let record_sent = |posting: &Posting| match records.get(&posting.minted.claims.nonce) {
            Some(record) => recorder.record_links(record, &ProgressBar::hidden()),
            None => Ok(()),
        };

        let (links, destinations) = addressed.into_iter().unzip();
        let mut postings = recipients::postings(links, destinations);
        let mut journal = Journal::default();
        let sent = mailing::send(&mailer, &minter, &mut journal, &mut postings, &record_sent)?;

        // A mail that got no answer may arrive, and its link must then replace the device.
        let is_in_doubt = |posting: &&Posting| !posting.is_sent() && posting.mailed().is_some();
        let recorded = postings.iter().filter(is_in_doubt).try_for_each(record_sent);

        let devices: Vec<_> = renewals.iter().map(|renewal| vec![renewal.device.clone()]).collect();
        results.append(mailing::table(&postings).with_others(&["device".to_owned()], &devices));
        mailing::conclude(&postings, &journal, sent).and(recorded)
    }

    fn show_table(&self, table: &Table) -> Result<(), Failure> {
        output::show(&match self.format {
            Some(MintFormat::Json) => table.to_json_lines()?,
            Some(MintFormat::Csv) => table.to_csv()?,
            Some(MintFormat::Text | MintFormat::Url | MintFormat::Share) | None => table.to_text(),
        })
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

fn record(link: &Minted, renewal: &PlannedRenewal) -> LinkRecord {
    LinkRecord { renews: Some(renewal.device.clone()), ..LinkRecord::new(&link.token) }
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
        "`jeton status` lists the problems; no link was shown or mailed",
    ))
}

fn plan_table(renewals: &[PlannedRenewal]) -> Table {
    Table::from_items(
        renewals,
        &[
            ("device", |renewal| json!(renewal.device)),
            ("user", |renewal| json!(renewal.user)),
            ("label", |renewal| json!(renewal.label)),
            ("expires_at", |renewal| json!(renewal.expires_at)),
            ("profile_type", |renewal| json!(renewal.profile_type)),
            ("network", |renewal| json!(renewal.network)),
            ("email", |renewal| json!(renewal.email)),
        ],
    )
}

/// Names the devices that need a new profile but get no link, grouped by the cause.
fn report_skipped<'a>(renewals: impl Iterator<Item = &'a PlannedRenewal>) {
    let mut skipped = BTreeMap::<_, Vec<_>>::new();
    for renewal in renewals {
        if let Some(obstacle) = renewal.skipped {
            skipped.entry(obstacle).or_default().push(renewal.device.as_str());
        }
    }

    for (obstacle, devices) in skipped {
        let (cause, remedy) = match obstacle {
            RenewalObstacle::LiveLink => {
                let count = counted(devices.len(), "device");
                output::remark(&format!(
                    "Passed over, because an earlier renewal link still works: {count}."
                ));
                continue;
            }
            RenewalObstacle::Reminded => {
                let count = counted(devices.len(), "device");
                output::remark(&format!(
                    "Passed over, because a reminder was mailed less than a week ago: {count}."
                ));
                continue;
            }
            RenewalObstacle::Idle => (
                "their users have not connected for 90 days, and may have left",
                "block the users who have left; for the others, add `--user NAME --include-idle`",
            ),
            RenewalObstacle::NoAddress => (
                "their users have no mail address",
                "run `jeton user set NAME --email ADDRESS`, or renew without --mail",
            ),
            RenewalObstacle::AutologinDenied => (
                "their users may no longer have autologin profiles",
                "run `jeton user allow-autologin NAME`, or mint a link of another kind",
            ),
            RenewalObstacle::NoProfile => (
                "jeton has no profile for their users",
                "`jeton mint --user NAME --dry-run` names the cause",
            ),
            RenewalObstacle::NoLaterExpiry => (
                "a new profile would not be valid for longer",
                "first renew the CA, or the user's certificate if profiles come from the PKI",
            ),
            RenewalObstacle::NotIssuing => (
                "a new profile would have a certificate of the PKI again",
                "jeton needs a CA of its own for this: see `jeton ca new --help`",
            ),
        };
        let cause = format!("these devices get no link, because {cause}: {}", devices.join(", "));
        output::report(&Problem::warning(cause).with_remedy(remedy));
    }
}
