//! `jeton device renew`: mints a link for each device that needs a new profile, and mails it.

use std::io::{self, IsTerminal as _};

use jeton_api::json::renewals::{
    PlannedRenewal, RenewalObstacle, RenewalPlan, RenewalQuery, RenewalReason,
};
use jeton_api::texts::share::Language;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mail::journal::Journal;
use jeton_mail::reminders::{Reminder, ReminderLock};
use jeton_mail::{Destination, RenewalNotice};
use jeton_mint::expiry::Expiry;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::time::local_time;
use jeton_mint::{Minted, Minter, link_args, link_text};
use jeton_service::node::config::Config;
use jeton_tables::MintedPart;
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
use crate::mailing::renewals::{MailedRenewals, RenewalLinks};

const EXAMPLES: &str = "\
Examples:
  jeton device renew --dry-run             # which devices would get a link
  jeton device renew --mail                # email the links to the stored addresses
  jeton device renew > links.csv           # pass the links on yourself
  jeton device renew --outdated --mail     # after a new TLS key, address or port
  jeton device renew --from-pki --mail     # replace the older certificates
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
    let minter = || {
        let minter = minting::open_minter(args.key.as_ref(), None, passphrase, global)?;
        minting::wait_for_ledger(config);
        Ok(minter)
    };

    if args.mail && !args.dry_run && !(renewals.is_empty() && reminders.is_empty()) {
        args.mail_all(&plan, minter, &recorder, config)
    } else {
        args.show_all(&plan, minter, &recorder, config)
    }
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
        minter: impl FnOnce() -> Result<Minter, Failure>,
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
            self.show(renewals, &minter()?, recorder)?;
        }
        Ok(())
    }

    fn mint<'a>(
        &self,
        renewals: &'a [PlannedRenewal],
        minter: &'a Minter,
        recorder: &'a Recorder,
    ) -> Result<RenewalLinks<'a>, Failure> {
        let now = SystemClock.now();
        RenewalLinks::mint(
            renewals,
            minter,
            recorder,
            link_args::lifetime(&self.expires, now)?,
            now,
        )
    }

    fn show(
        &self,
        renewals: &[PlannedRenewal],
        minter: &Minter,
        recorder: &Recorder,
    ) -> Result<(), Failure> {
        let is_brief = self.format.is_none() && io::stdout().is_terminal();
        let format = self.format.unwrap_or(MintFormat::Csv);
        let links = self.mint(renewals, minter, recorder)?;
        let batch = links.batch;
        let count = links.hand_out(|links| {
            let count = links.len();
            renew_report::overtaken(renewals.len() - count);
            if count > 0 {
                output::secret().show_all(&links_text(links, (!is_brief).then_some(format))?)?;
            }
            Ok(count)
        })?;

        if count > 0 {
            if !is_brief && format != MintFormat::Share {
                minting::remind_of_share_link();
            }
            output::remark(&minting::batch_remark(count, batch));
        }
        Ok(())
    }

    /// Mails the reminders and the links of `plan`. A failure of either does not hold back the other.
    fn mail_all(
        &self,
        plan: &RenewalPlan,
        minter: impl FnOnce() -> Result<Minter, Failure>,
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
            minter()
                .and_then(|it| self.mail_links(&plan.devices, &it, recorder, config, &mut table))
        };
        if !table.is_empty() {
            self.show_table(&table)?;
        }
        mailed.and(reminded)
    }

    /// Mails the links, and adds a row for each to `results`.
    fn mail_links(
        &self,
        renewals: &[PlannedRenewal],
        minter: &Minter,
        recorder: &Recorder,
        config: &Config,
        results: &mut Table,
    ) -> Result<(), Failure> {
        let links = self.mint(renewals, minter, recorder)?;
        let mailer = config.mailer(minter.public_url())?;
        let progress = mail_run::progress(&mailer, Some(mail_run::HOW_TO_RESUME));
        let MailedRenewals { postings, devices, sent, unconfirmed } =
            links.mail(&mailer, |renewal| self.destination(renewal), progress)?;

        renew_report::overtaken(renewals.len() - postings.len());
        if let Some(failure) = unconfirmed {
            output::warn(format!("an email is not recorded: {}", failure.reason()));
        }
        let devices: Vec<_> = devices.into_iter().map(|device| vec![device]).collect();
        results.append(mail_run::table(&postings).with_others(&["device".to_owned()], &devices));
        mail_run::conclude(&postings, &Journal::default(), sent, output::Details::SHOWN)
            .map_err(|it| mail_run::resumable(&it))
    }

    fn show_table(&self, table: &Table) -> Result<(), Failure> {
        output::show(&match self.format {
            Some(MintFormat::Json) => table.to_json_lines()?,
            Some(MintFormat::Csv) => table.to_csv()?,
            Some(MintFormat::Text | MintFormat::Url | MintFormat::Share) | None => table.to_text(),
        })
    }
}

/// Returns `links` in `format`, or without one as a person reads them on a terminal.
fn links_text(
    links: Vec<(Minted, &PlannedRenewal)>,
    format: Option<MintFormat>,
) -> Result<String, Failure> {
    let Some(format) = format else {
        let brief = |(link, it): &(Minted, &PlannedRenewal)| {
            link_text::brief(link, Some((&it.device, it.label.as_str())))
        };
        return Ok(links.iter().map(brief).collect());
    };
    let mut part = MintedPart::default();
    for (link, renewal) in links {
        let email = renewal.email.as_ref().map(ToString::to_string).unwrap_or_default();
        let label = renewal.label.as_str().to_owned();
        part.other_cells.push(vec![renewal.device.clone(), label, email]);
        part.links.push(link);
    }
    link_formats::formatted(&part, format, &["device", "label", "email"].map(str::to_owned), true)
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
