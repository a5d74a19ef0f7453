//! `jeton device renew`: mints a link for each device that needs a new profile, and mails it.

use std::io::{self, IsTerminal as _};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::random;
use jeton_core::text::counted;
use jeton_core::token::{Batch, Lifetime, NewUserName, UnixSeconds, UseLimit, UserName};
use jeton_mint::link_args;
use jeton_mint::link_text;
use jeton_service::api::renewals::{
    PlannedRenewal, RenewalObstacle, RenewalPlan, RenewalQuery, RenewalReason,
};
use jeton_service::mail::journal::Journal;
use jeton_service::mail::reminders::{Reminder, ReminderLock};
use jeton_service::mail::run::LinkKeeper;
use jeton_service::mail::{Destination, RenewalNotice, recipients};
use jeton_service::mint::expiry::Expiry;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::mint::{Minted, Minter, Order};
use jeton_service::node::config::Config;
use jeton_service::tables::MintedPart;
use jeton_service::texts::humanize::local_time;
use jeton_service::texts::share::Language;
use serde_json::json;

use super::{remind, renew_report};
use crate::cli::global::Global;
use crate::cli::key_choice::KeyChoice;
use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::output;
use crate::cli::terminal::table::Table;
use crate::cli::{link_formats, mail_run, minting};
use crate::client::AdminClient;
use crate::client::recording::Recorder;
use crate::client::renewing::RenewalRecords;

const EXAMPLES: &str = "\
Examples:
  jeton device renew --dry-run             # which devices would get a link
  jeton device renew --mail                # email the links to the stored addresses
  jeton device renew > links.csv           # pass the links on yourself
  jeton device renew --outdated --mail     # after a new TLS key, address or port
  jeton device renew --from-pki --mail     # replace the profiles from before jeton
  jeton device renew --all --mail          # after another change, such as asking for passwords

Without --all, it is safe to run this each day. With the packages:
  systemctl enable --now jeton-renew.timer";

/// Mint links for the devices that expire within 30 days, or have just expired
///
/// Each link works once. It has the same profile type and network limit as the device's first link.
/// Once the link is used, the old device is listed as replaced, but can connect until it expires or
/// is revoked.
///
/// A device gets no link if it has a renewal link that still works, or if its user is blocked or past
/// the last day of access. Revoking a device revokes its link.
///
/// A certificate that your PKI issued for less than a year is temporary access. jeton issues its
/// successor only if the user has a last day, or with --include-guests.
///
/// Users who have added a device by signing in get no link either. With --mail, they get the address
/// of the page where they replace the device, at most once a week.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RenewArgs {
    #[command(flatten)]
    selection: RenewalSelection,

    /// Email each share link to the user's stored address, and show no link
    #[arg(long)]
    mail: bool,

    /// Language of the emails, such as de [default: each user's, or the first of `share.languages`]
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

    /// Output format [default: the share links on a terminal, and otherwise csv; text with --mail or
    /// --dry-run]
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

    /// Instead, renew each working device that is not replaced, as after a change of the profiles that
    /// jeton cannot detect. Without --user, it skips the devices renewed in the last seven days
    #[arg(long, conflicts_with_all = ["outdated", "from_pki"])]
    all: bool,

    /// Only the devices of this user
    #[arg(long)]
    user: Option<UserName>,

    /// Also renew for users who have not connected for 90 days
    #[arg(long)]
    include_idle: bool,

    /// Also renew certificates that were issued for less than a year, for the full lifetime
    #[arg(long)]
    include_guests: bool,
}

pub(super) fn run(
    args: &RenewArgs,
    node: AdminClient,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<(), Failure> {
    // A bad --expires is an error even on a day without renewals.
    link_args::lifetime(&args.expires, SystemClock.now())?;
    let config = global.loaded()?;
    // The lock comes before the plan, which then lacks the reminders that another run has mailed.
    let lock =
        (args.mail && !args.dry_run).then(|| ReminderLock::take(config.keys.signing.as_deref()));
    let mut plan = args.plan(&node)?;
    if matches!(lock, Some(None)) && !plan.reminders.is_empty() {
        let count = counted(std::mem::take(&mut plan.reminders).len(), "device");
        output::remark(&format!("Skipped, because another run is sending reminders: {count}."));
    }
    let RenewalPlan { devices: renewals, reminders, .. } = &plan;
    let ends = renewals.iter().filter_map(|renewal| renewal.profile_valid_until);
    if let Some(remark) = lifetime_remark(&ends.collect::<Vec<_>>(), SystemClock.now()) {
        output::remark(&remark);
    }
    let recorder = Recorder::new(node, None);
    let mint = || mint(args, renewals, &recorder, passphrase, global);

    if args.mail && !args.dry_run && !(renewals.is_empty() && reminders.is_empty()) {
        args.mail_all(&plan, mint, &recorder, config)
    } else {
        args.show_all(&plan, mint, &recorder, config)
    }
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
    minting::wait_for_ledger(global.loaded()?);
    let now = SystemClock.now();
    let lifetime = link_args::lifetime(&args.expires, now)?;
    let orders = renewals.iter().map(|renewal| order(renewal, lifetime));
    let orders = orders.collect::<Result<Vec<_>, _>>()?;
    let batch = Batch(random::bytes()?);
    let mut links = minter.mint(&orders, batch, now, random::fill)?;
    for (link, renewal) in links.iter_mut().zip(renewals) {
        link.access_until = renewal.access_until;
    }
    check_that_one_works(&links, recorder)?;
    Ok(RenewalLinks { links, batch, minter })
}

impl RenewalSelection {
    const fn reason(&self) -> RenewalReason {
        if self.outdated {
            RenewalReason::Outdated
        } else if self.from_pki {
            RenewalReason::Pki
        } else if self.all {
            RenewalReason::All
        } else {
            RenewalReason::Due
        }
    }

    fn query(&self) -> RenewalQuery {
        RenewalQuery {
            reason: self.reason(),
            user: self.user.clone(),
            includes_idle: self.include_idle,
            includes_guests: self.include_guests,
        }
    }
}

impl RenewArgs {
    /// Returns the devices that get a link or a reminder, and reports the others.
    fn plan(&self, node: &AdminClient) -> Result<RenewalPlan, Failure> {
        let query = self.selection.query();
        let user = node.typed_filter(query.user.as_ref())?;
        let mut plan = node.renewals(&RenewalQuery { user, ..query })?;
        for renewal in plan.devices.iter_mut().chain(&mut plan.reminders) {
            if !self.mail {
                renewal.skipped.take_if(|obstacle| *obstacle == RenewalObstacle::Reminded);
            } else if renewal.email.is_none() {
                renewal.skipped.get_or_insert(RenewalObstacle::NoAddress);
            }
        }
        plan.warnings.iter().for_each(output::warn);
        renew_report::skipped(plan.devices.iter().chain(&plan.reminders));
        if self.mail {
            renew_report::unmailed(&plan.devices);
        }

        plan.devices.retain(|renewal| renewal.skipped.is_none());
        plan.reminders.retain(|renewal| renewal.skipped.is_none());
        Ok(plan)
    }

    fn destination(&self, renewal: &PlannedRenewal) -> Option<Destination> {
        let notice = RenewalNotice {
            reason: self.selection.reason(),
            expires_at: renewal.expires_at,
            device: renewal.device.clone(),
            label: renewal.label.clone(),
            platform: renewal.platform.clone(),
        };
        let language = self.language.or_else(|| renewal.language.as_deref()?.parse().ok());
        Some(Destination::new(renewal.email.clone()?, None, language).renewing(Some(notice)))
    }

    fn reminder(&self, renewal: &PlannedRenewal) -> Option<Reminder> {
        Some(Reminder {
            user: renewal.user.clone(),
            device: renewal.device.clone(),
            to: self.destination(renewal)?,
            result: None,
        })
    }

    /// Shows the links of `plan` or, in a dry run, its devices, and who has to sign in instead.
    fn show_all(
        &self,
        plan: &RenewalPlan,
        mint: impl FnOnce() -> Result<RenewalLinks, Failure>,
        recorder: &Recorder,
        config: &Config,
    ) -> Result<(), Failure> {
        let RenewalPlan { devices: renewals, reminders, .. } = plan;
        remind::show(reminders, config)?;
        if renewals.is_empty() {
            output::remark("No device gets a renewal link now.");
        } else if self.dry_run {
            self.show_table(&plan_table(renewals))?;
            let links = counted(renewals.len(), "link");
            output::remark(&format!("Nothing was minted. There would be {links}."));
        } else {
            self.show(renewals, mint()?, recorder)?;
        }
        Ok(())
    }

    /// Records the links, and then shows them. If either fails, it revokes them.
    fn show(
        &self,
        renewals: &[PlannedRenewal],
        RenewalLinks { links, batch, minter }: RenewalLinks,
        recorder: &Recorder,
    ) -> Result<(), Failure> {
        let mut records = RenewalRecords::new(recorder, &minter, &links, renewals);
        records.record(&links).map_err(|failure| records.withdraw_batch(batch, &failure))?;

        let mut part = MintedPart::default();
        let mut brief = String::new();
        for (link, renewal) in links.into_iter().zip(renewals) {
            if !records.is_passed_over(&link) {
                let email = renewal.email.as_ref().map(ToString::to_string).unwrap_or_default();
                let (device, label) = (renewal.device.as_str(), renewal.label.as_str());
                let renews = Some((device, label));
                brief += &link_text::brief(&link, renews);
                part.other_cells.push(vec![device.to_owned(), label.to_owned(), email]);
                part.links.push(link);
            }
        }
        renew_report::overtaken(renewals.len() - part.links.len());
        if part.links.is_empty() {
            return Ok(());
        }

        let columns = ["device", "label", "email"].map(str::to_owned);
        let is_brief = self.format.is_none() && io::stdout().is_terminal();
        let format = self.format.unwrap_or(MintFormat::Csv);
        let text = if is_brief {
            Ok(brief)
        } else {
            link_formats::formatted(&part, format, &columns, true)
        };
        text.and_then(|text| output::secret().show_all(&text))
            .map_err(|failure| records.withdraw_batch(batch, &failure))?;
        if !is_brief && format != MintFormat::Share {
            minting::remind_of_share_link();
        }
        output::remark(&minting::batch_remark(part.links.len(), batch));
        Ok(())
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
            plan.reminders.iter().filter_map(|it| self.reminder(it)).collect();
        let reminded = remind::mail(&mut reminders, recorder.node(), config)
            .map_err(|failure| mail_run::resumable(&failure));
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

    /// Mails the links, each once it is recorded.
    fn mail_links(
        &self,
        renewals: &[PlannedRenewal],
        RenewalLinks { links, minter, .. }: RenewalLinks,
        recorder: &Recorder,
        config: &Config,
        results: &mut Table,
    ) -> Result<(), Failure> {
        let mailer = config.mailer(minter.public_url())?;
        let mut records = RenewalRecords::new(recorder, &minter, &links, renewals);
        let addressed = links.into_iter().zip(renewals);
        let (links, destinations) =
            addressed.filter_map(|(link, it)| Some((link, self.destination(it)?))).unzip();
        let mut postings = recipients::postings(links, destinations);
        let mut journal = Journal::default();
        let advice = Some(mail_run::HOW_TO_RESUME);
        let keeper = Some(&mut records as &mut dyn LinkKeeper);
        let sent = mail_run::send(&mailer, &minter, &mut journal, &mut postings, keeper, advice)?;

        let (postings, devices): (Vec<_>, Vec<_>) = (postings.into_iter().zip(renewals))
            .filter(|(posting, _)| !records.is_passed_over(&posting.minted))
            .map(|(posting, renewal)| (posting, vec![renewal.device.clone()]))
            .unzip();
        renew_report::overtaken(renewals.len() - postings.len());
        if let Some(failure) = &records.unconfirmed {
            output::warn(format!("an email is not recorded: {}", failure.reason()));
        }
        results.append(mail_run::table(&postings).with_others(&["device".to_owned()], &devices));
        mail_run::conclude(&postings, &journal, sent)
            .map_err(|failure| mail_run::resumable(&failure))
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

/// Says how long the new profiles last, which stop working at `ends`.
fn lifetime_remark(ends: &[UnixSeconds], now: UnixSeconds) -> Option<String> {
    let (first, last) = (*ends.iter().min()?, *ends.iter().max()?);
    let [shortest, longest] = [first, last].map(|end| minting::profile_span(now, end));
    let until = local_time::on_paper(last);
    Some(if ends.len() == 1 {
        format!("The new profile is valid for {longest}, until {until}.")
    } else if shortest == longest {
        format!("The new profiles are valid for {longest}, until {until}.")
    } else {
        format!("The new profiles are valid for {shortest} to {longest}, until {until} at most.")
    })
}
