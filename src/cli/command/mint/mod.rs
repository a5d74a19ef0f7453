//! `jeton mint`: mints links for users or for each line of a file.

mod blocked;
mod checked_run;
mod dead_links;
mod dry_run;
mod handing_out;
mod help;
mod last_days;
mod mail_question;
mod mail_report;
mod mailing;
mod outlook;
mod refused;
mod save;
mod service;
mod sheet_file;
mod stored_addresses;

use std::io::ErrorKind::PermissionDenied;
use std::path::PathBuf;

use clap::{ArgGroup, ValueHint};
use jeton_api::mint::access_end::AccessEnd;
use jeton_api::mint::order_check::OrderCheck;
use jeton_api::names::{NameSource, ResolvedName};
use jeton_api::texts::share::Language;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::profile::ProfileError;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{NewUserName, ProfileKind, UnixSeconds, UserName, UserNameError};
use jeton_mint::link_args::{self, LinkArgs};
use jeton_mint::permission::Permissions;
use jeton_openvpn::findings::Stops;
use jeton_service::node::config::{Config, source};
use jeton_tables::TableOptions;
use jeton_tables::orders_csv::{self, Orders};
use jeton_tables::staff_table::StaffColumns;

use self::blocked::BlockedOrders;
use self::last_days::LastDays;
use self::mailing::{Mailing, MailingArgs};
use self::service::MintService;
use crate::cli::global::Global;
use crate::cli::minting::{self, MinterArgs, PermissionArgs, RecordArgs};
use crate::cli::table_args::{LeaverArgs, TableArgs};
use crate::cli::terminal::format::MintFormat;
use crate::cli::terminal::output::{self, Details};
use crate::client::AdminClient;
use crate::mailing::known_links;

/// The most cards of a sheet, whose links are held in memory. Such a sheet exceeds a gigabyte.
const CARDS_MAX: usize = 100_000;

/// Create links from which users download their profiles
///
/// By default, a link works once, within one hour, or within seven days with --mail or --sheet. All
/// links of one run are a batch, which `jeton revoke --batch` revokes as a whole.
#[derive(clap::Args)]
#[command(after_help = help::EXAMPLES)]
#[command(group(ArgGroup::new("orders").required(true).args(["users", "csv"])))]
pub(crate) struct MintArgs {
    /// User of the profile; repeat the option to mint a link for each
    #[arg(long = "user", value_name = "USER", value_parser = typed_name)]
    #[arg(conflicts_with_all = ["TableArgs", "LeaverArgs", "include_disabled", "without_device"])]
    users: Vec<NewUserName>,

    /// CSV file or .xlsx workbook with one person on each line, or `-` for stdin; see below
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    csv: Option<PathBuf>,

    #[command(flatten)]
    table: TableArgs,

    #[command(flatten)]
    leavers: LeaverArgs,

    /// Also mint for accounts that the table calls disabled, such as those that start later
    #[arg(long)]
    include_disabled: bool,

    /// Skip the users who have a working device or link, and email the others again
    #[arg(long)]
    without_device: bool,

    /// Check everything and show who would get what, but mint nothing
    #[arg(long)]
    dry_run: bool,

    #[command(flatten)]
    link: LinkArgs,

    /// Last day on which the users can connect, with any device: a day such as 2027-03-31, a span
    /// such as 90d, or a time. Needs the running service. With exported profiles, only the links end
    #[arg(long, value_name = "WHEN", conflicts_with = "offline")]
    access_until: Option<AccessEnd>,

    /// Output format [default: text; csv with --csv, unless it goes to a terminal; none with --sheet or --mail]
    #[arg(long, value_enum)]
    format: Option<MintFormat>,

    /// On a terminal, print all fields and all forms of each link, as a pipe gets them. With --csv,
    /// say how the table was read, and name the batch, even without a terminal
    #[arg(long)]
    verbose: bool,

    /// Write a new HTML file to print, with a QR code and a link for each user
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    sheet: Option<PathBuf>,

    /// Language of sheet or email, such as de, unless the column `language` has one [default: the
    /// first of `share.languages`]
    #[arg(long, value_name = "LANG")]
    language: Option<Language>,

    /// Draw the import link on stderr, as a QR code for a phone that has OpenVPN Connect
    #[arg(long)]
    qr: bool,

    /// Download the profile from the service on this machine into a new file, and show no link
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(conflicts_with_all = ["csv", "sheet", "mail", "qr", "format", "uses", "network"])]
    #[arg(conflicts_with_all = ["offline", "node", "unchecked"])]
    save: Option<PathBuf>,

    /// Skip the checks that each user has a profile and that the service accepts the links. The
    /// links are then recorded only with --record
    #[arg(long)]
    unchecked: bool,

    #[command(flatten)]
    mailing: MailingArgs,

    #[command(flatten)]
    minter: MinterArgs,

    #[command(flatten)]
    permission: PermissionArgs,

    #[command(flatten)]
    recording: RecordArgs,
}

/// A run that has changed nothing yet.
struct CheckedRun<'a> {
    orders: Orders<'a>,
    blocked: &'a BlockedOrders,
    last_days: LastDays,
    mailing: Option<Mailing>,
    /// Whether the command line says who may have autologin.
    has_permissions: bool,
    now: UnixSeconds,
}

pub(crate) fn run(args: &MintArgs, global: &Global) -> Result<(), Failure> {
    if let Some(path) = &args.save {
        save::check(path, &args.users)?;
    }
    if !args.dry_run && !args.unchecked {
        args.minter.wait_for_ledger(global);
    }
    let recorder = args.recording.open(args.save.is_some(), &args.minter.passphrase, global)?;
    if let Some(recorder) = recorder {
        return mint(args, Some(&MintService::required(recorder)?), global);
    }

    match args.nearby_service(global) {
        Ok(service) => mint(args, service.as_ref(), global),
        Err(cause) => {
            mint(args, None, global)?;
            if !args.dry_run {
                service::remark_unrecorded(&cause);
            }
            Ok(())
        }
    }
}

fn mint(args: &MintArgs, service: Option<&MintService>, global: &Global) -> Result<(), Failure> {
    let own_config = args.own_config(global).filter(|_| !args.recording.offline);
    dead_links::check_not_rolled_back(service, own_config)?;
    let now = SystemClock.now();
    let permissions = args.permission.read()?;
    let has_permissions = args.save.is_none() && !matches!(permissions, Permissions::Unknown);
    let (users, typed) = args.typed_users(service)?;
    let check = args.order_check(&users, permissions, service, global, now)?;

    let mut orders = args.orders(&users, &check, service, now)?;
    if service.is_none() && own_config.is_none() {
        last_days::forget_leaving_days(&mut orders);
    }
    let mut last_days = LastDays::collect(&mut orders, args.access_until.as_ref(), service, now)?;
    let mut blocked = BlockedOrders::new(&orders, service.map(|it| &it.limits), now);
    if orders.count == 0 {
        // The details say why, and nothing else does.
        Details::new(!args.without_device || args.verbose).show_with_warnings(&orders.remarks);
        output::remark("Nothing was minted, because every row is skipped.");
        args.store_last_days(&mut last_days, service, global)?;
        return blocked.conclude();
    }
    let is_stopped = !args.unchecked && refused::warn(&users, args.link.profile_type, global, now);
    let has_lost_key = service.is_some_and(|service| service.warn_of_lost_keys(&orders));
    let csv = args.csv.as_deref();
    let mut mailing = args.mailing.open(csv, &orders, args.language, service, global)?;
    if let Some(mailing) = &mailing {
        blocked.excuse(mailing.sent_before(&orders));
    }
    let stops = own_config.and_then(|config| refused::stops_for_rules(config, now));
    args.withhold(&mut blocked, &mut orders, &typed, stops.as_ref(), service)?;
    last_days.retain(|user| !blocked.fails_for(user));
    if let Some(mailing) = &mut mailing {
        mailing.plan(&orders, &blocked, args.without_device, service, now);
    }
    if let Err(nothing_left) = blocked.take_out(&mut orders, mailing.is_some() && !args.dry_run) {
        // The rows that need no link may still have new leaving dates.
        args.store_last_days(&mut last_days, service, global)?;
        return Err(nothing_left);
    }
    if args.dry_run {
        mailing.iter().for_each(Mailing::preview);
        args.store_last_days(&mut last_days, service, global)?;
        return dry_run::show(&orders, args.format, now).and_then(|()| blocked.conclude());
    }
    if !mailing.as_ref().is_some_and(Mailing::is_idle) {
        orders.remarks.warn_of_omissions();
        mailing.iter().try_for_each(|mailing| mailing.confirm(&mut orders, service))?;
    }

    let details = orders.remarks.details.clone();
    let run = CheckedRun { orders, blocked: &blocked, last_days, mailing, has_permissions, now };
    let result = run.carry_out(args, service, global).and_then(|outlook| {
        // The service would only repeat a problem that this run has already reported.
        if let Some(service) = service.filter(|_| !is_stopped) {
            let url = args.minter.configured_url(global).filter(|_| args.recording.is_local());
            service.warn(&outlook, url, has_lost_key);
        }
        blocked.conclude()
    });
    args.details().explain(&details, result)
}

/// Parses the value of `--user`. It keeps a pasted `Name <ADDRESS>`, which may be a user's exact name.
fn typed_name(text: &str) -> Result<NewUserName, UserNameError> {
    text.parse().or_else(|_| link_args::user_name(text))
}

fn invalid_name(error: UserNameError) -> Failure {
    Failure::new(&error, "give the user another name")
}

fn ends_only_links(service: Option<&MintService>, global: &Global) -> bool {
    match service {
        Some(service) => service.limits.ends_only_links,
        None => global.loaded().is_ok_and(Config::has_appliance),
    }
}

impl MintArgs {
    fn details(&self) -> Details {
        Details::new(self.csv.is_none() || self.verbose || self.dry_run)
    }

    /// Returns the service of this machine; `None` if it is not to be asked, or has no configuration.
    fn nearby_service(&self, global: &Global) -> Result<Option<MintService>, Failure> {
        if self.recording.offline || self.unchecked {
            return Ok(None);
        }
        match global.loaded() {
            Ok(config) if !self.minter.is_foreign_to(config) => {
                MintService::nearby(config, &self.minter.passphrase).map(Some)
            }
            Ok(_) | Err(_) => Ok(None),
        }
    }

    /// Returns this machine's configuration, unless the links are for another service.
    fn own_config<'a>(&self, global: &'a Global) -> Option<&'a Config> {
        let config = global.loaded().ok()?;
        (self.recording.is_local() && !self.minter.is_foreign_to(config)).then_some(config)
    }

    fn node_for_last_days(&self, global: &Global) -> Result<AdminClient, Failure> {
        let open = |config| {
            if self.recording.offline || self.minter.is_foreign_to(config) {
                return Err(Failure::say(
                    "only the service can store it, and this command contacts no service",
                    "mint on the service's host without --offline, or give --record --node URL",
                ));
            }
            AdminClient::open(config, None, &self.minter.passphrase)
        };
        global.loaded().and_then(open).map_err(|cause| last_days::not_stored(&cause))
    }

    /// Stores the days that may replace the stored ones. A dry run only names them.
    fn store_last_days(
        &self,
        last_days: &mut LastDays,
        service: Option<&MintService>,
        global: &Global,
    ) -> Result<(), Failure> {
        if let Some(service) = service.filter(|_| !self.sets_last_day()) {
            last_days.keep_earlier(&service.limits);
        }
        if self.dry_run {
            last_days.preview(ends_only_links(service, global));
            return Ok(());
        }
        if last_days.is_empty() {
            return Ok(());
        }
        if let Some(service) = service {
            return last_days.store(service.recorder.node());
        }
        // Even a run that checks nothing else must not let a table postpone a last day.
        let node = self.node_for_last_days(global)?;
        if self.csv.is_some() {
            let limits =
                node.access_limits().map_err(|error| last_days::not_stored(&error.into()))?;
            last_days.keep_earlier(&limits);
        }
        last_days.store(&node)
    }

    /// Returns `true` if this run may postpone a last day, which takes a typed name.
    const fn sets_last_day(&self) -> bool {
        self.access_until.is_some() && self.csv.is_none()
    }

    /// Returns the users whom `--user` names, and what the service says about each.
    fn typed_users(
        &self,
        service: Option<&MintService>,
    ) -> Result<(Vec<NewUserName>, Vec<ResolvedName>), Failure> {
        let typed = Vec::from_iter(self.users.iter().map(|user| user.name().clone()));
        let Some(service) = service else {
            let users = typed.iter().map(|name| link_args::user_name(name.as_str()));
            return Ok((users.collect::<Result<_, _>>().map_err(invalid_name)?, Vec::new()));
        };
        let names = service.resolve(&typed, NameSource::Typed)?;
        let users = names.iter().map(|name| NewUserName::try_from(name.user.clone()));
        Ok((users.collect::<Result<_, _>>().map_err(invalid_name)?, names))
    }

    /// Adds the users who get no link to `blocked`.
    fn withhold(
        &self,
        blocked: &mut BlockedOrders,
        orders: &mut Orders<'_>,
        typed: &[ResolvedName],
        stops: Option<&Stops>,
        service: Option<&MintService>,
    ) -> Result<(), Failure> {
        if let Some(stops) = stops {
            blocked.add_rules(orders, stops);
        }
        if let Some(service) = service {
            if self.csv.is_some() {
                blocked.add_table(orders, |names| service.resolve(names, NameSource::Cell))?;
            } else {
                blocked.add(typed, self.sets_last_day(), orders);
            }
            orders.remarks.warnings.extend(orders.new_names.warning());
        }
        Ok(())
    }

    /// Returns the check that each order must pass.
    fn order_check(
        &self,
        users: &[NewUserName],
        permissions: Permissions,
        service: Option<&MintService>,
        global: &Global,
        now: UnixSeconds,
    ) -> Result<OrderCheck, Failure> {
        let names = Vec::from_iter(users.iter().map(NewUserName::name));
        let check = match service.filter(|service| service.is_required) {
            Some(service) => {
                OrderCheck::from_users(service.recorder.node().users_around(&names)?, permissions)
            }
            None => self.offline_check(&names, permissions, global, now),
        };
        let check = match service {
            Some(service) => check.with_limits(&service.limits, self.sets_last_day(), now),
            None => check,
        };
        let check = if self.unchecked { check.without_profiles() } else { check };
        Ok(check.with_passwords(minting::passwords(global)))
    }

    /// Returns what can be checked without recording: the profiles on this machine, if there are
    /// any, and who may have autologin, if a node is here.
    fn offline_check(
        &self,
        names: &[&UserName],
        permissions: Permissions,
        global: &Global,
        now: UnixSeconds,
    ) -> OrderCheck {
        let Ok(config) = global.loaded() else { return OrderCheck::offline(permissions) };
        if self.link.profile_type == ProfileKind::Autologin
            && !self.recording.offline
            && matches!(permissions, Permissions::Unknown)
            && let Ok(node) = AdminClient::open(config, None, &self.minter.passphrase)
            && let Ok(users) = node.users_around(names)
        {
            return OrderCheck::from_users(users, Permissions::Unknown);
        }

        let check = OrderCheck::offline(permissions);
        if self.unchecked {
            return check;
        }
        match config.profiles.as_ref().map(source::open) {
            Some(Ok(source)) => check.with_profiles(source, now),
            // A user who mints may not be allowed to read the profiles.
            Some(Err(ProfileError::Io { source, .. })) if source.kind() == PermissionDenied => {
                check
            }
            Some(Err(_)) if config.check_access().is_err() => check,
            Some(Err(error)) => {
                output::warn(format!(
                    "cannot open the profiles, so the users are not checked: {}",
                    error_chain(&error)
                ));
                check
            }
            None => check,
        }
    }

    /// Returns the orders of the command line or of the file.
    fn orders(
        &self,
        users: &[NewUserName],
        check: &OrderCheck,
        service: Option<&MintService>,
        now: UnixSeconds,
    ) -> Result<Orders<'_>, Failure> {
        let is_sent = self.mailing.is_wanted() || self.sheet.is_some();
        let expires = if is_sent { self.link.expires_if_sent() } else { self.link.expires() };
        let lifetime = link_args::lifetime(&expires, now)?;
        let order = move |user: &NewUserName| self.link.order(user, lifetime);

        let is_user = |name: &str| service::is_user(name, service, check);
        let options = TableOptions {
            has_notes: service.is_some(),
            skips_bad_notes: service.is_some_and(|service| !service.is_required),
            is_user: Some(&is_user),
            staff_columns: StaffColumns {
                includes_disabled: self.include_disabled,
                ..self.leavers.columns()
            },
            ..self.table.options()
        };
        let mut orders = match &self.csv {
            Some(path) => orders_csv::read(path, &options, order, check, now)?,
            None => Orders::given(users.iter().map(order).collect(), check)?,
        };

        if self.without_device {
            known_links::keep_without_device(&mut orders, service.map(|it| it.recorder.node()))?;
        }
        if self.sheet.is_some() && orders.count > CARDS_MAX {
            let error = format!("{} cards are more than the limit of {CARDS_MAX}", orders.count);
            return Err(Failure::say(error, "split the table; nothing was minted"));
        }
        orders.remarks.details.extend(orders.copied_columns().filter(|_| self.copies_columns()));
        orders.remarks.details.extend(expires.reading());
        Ok(orders)
    }
}
