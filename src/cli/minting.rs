//! The options of minting, shared by `mint`, `device renew` and `sacli`.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use clap::ValueHint;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_core::profile::{Clients, Passwords};
use jeton_core::text::counted;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{Batch, CLOCK_ALLOWANCE, KeyPurpose, UnixSeconds, UseLimit};
use jeton_ledger::Note;
use jeton_ledger::raft::Identity;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_mint::permission::Permissions;
use jeton_mint::{Minter, link_text, users_file};
use jeton_service::node::config::{Config, ProfilesConfig, source};
use jeton_tables::orders_csv::Orders;

use crate::cli::global::Global;
use crate::cli::key_choice::{self, KeyChoice};
use crate::cli::node_choice::AdminKeyArgs;
use crate::cli::terminal::output;
use crate::client::endpoint::NodeUrl;
use crate::client::recording::Recorder;
use crate::diagnose::check::is_self_signed;
use crate::init::certificate::SELF_SIGNED;
use crate::init::openvpn_server::one_device_remark;

const DAY_S: u64 = 86_400;

#[derive(clap::Args)]
pub(crate) struct MinterArgs {
    /// Signing key: an id from `jeton key list`, or a file [default: the newest profile key in the
    /// signing directory]
    #[arg(long, value_name = "KEYID|FILE", value_hint = ValueHint::FilePath)]
    key: Option<KeyChoice>,

    /// Public URL of the links, https://HOST or https://HOST:PORT [default: `public_url` in
    /// jeton.toml]
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url, env = "JETON_PUBLIC_URL")]
    public_url: Option<PublicUrl>,

    #[command(flatten)]
    pub passphrase: PassphraseArgs,
}

impl MinterArgs {
    /// Returns `true` if `--key` is `name`. In `sacli`, that option also names a property.
    pub(crate) fn names_key(&self, name: &str) -> bool {
        self.key == Some(KeyChoice::File(name.into()))
    }

    /// Opens the key. The configuration is loaded only for what the command line does not set, so
    /// minting with a key file needs none.
    pub(crate) fn open(&self, global: &Global) -> Result<Minter, Failure> {
        open_minter(self.key.as_ref(), self.public_url.as_ref(), &self.passphrase, global)
    }

    /// Returns `true` if the links are for another installation than that of `config`.
    pub(crate) fn is_foreign_to(&self, config: &Config) -> bool {
        matches!(self.key, Some(KeyChoice::File(_)))
            && self.public_url.is_some()
            && self.public_url != config.public_url
    }

    /// Returns the public URL of the links if it comes from `jeton.toml`.
    pub(crate) fn configured_url<'a>(&self, global: &'a Global) -> Option<&'a PublicUrl> {
        global.loaded().ok()?.public_url.as_ref().filter(|_| self.public_url.is_none())
    }

    /// Calls [`wait_for_ledger`] if the links are for the ledger on this machine.
    pub(crate) fn wait_for_ledger(&self, global: &Global) {
        if let Some(config) = global.loaded().ok().filter(|config| !self.is_foreign_to(config)) {
            wait_for_ledger(config);
        }
    }
}

/// Waits out the first minute of a new or restored ledger, whose links it would reject forever.
/// Dating the links ahead instead would let them escape a revocation of their user.
pub(crate) fn wait_for_ledger(config: &Config) {
    let Ok(identity) = Identity::read(&config.ledger.dir) else { return };
    let seconds = identity.born_at.get().saturating_sub(SystemClock.now().get());
    if (1..=u64::from(CLOCK_ALLOWANCE)).contains(&seconds) {
        output::remark(&format!(
            "Waiting {}, because a new or restored ledger rejects the links of its first minute.",
            counted(seconds, "second")
        ));
        thread::sleep(Duration::from_secs(seconds));
    }
}

/// Warns of each import link or QR code that is useless, because OpenVPN Connect cannot use the
/// profile. A profile that this process cannot read is not checked.
pub(crate) fn warn_of_imports(orders: &Orders<'_>, config: &Config, now: UnixSeconds) {
    let Some(Ok(source)) = config.profiles.as_ref().map(source::open) else { return };
    for order in orders.rows().flatten().map(|row| row.order) {
        let profile = source.load(order.user.name(), order.kind, now);
        if profile.is_ok_and(|profile| !profile.working_clients().contain(Clients::CONNECT)) {
            let cause = format!(
                "OpenVPN Connect cannot import the profile of {}, or cannot connect with it",
                order.user
            );
            let remedy = "send the share link instead, whose page offers the file";
            output::report(&Problem::warning(cause).with_remedy(remedy));
        }
    }
}

/// Opens a profile key. The configuration has the defaults of `key` and `public_url`.
pub(crate) fn open_minter(
    key: Option<&KeyChoice>,
    public_url: Option<&PublicUrl>,
    passphrase: &PassphraseArgs,
    global: &Global,
) -> Result<Minter, Failure> {
    let public_url = match public_url {
        Some(public_url) => public_url.clone(),
        None => global.loaded()?.public_url.clone().ok_or_else(no_public_url)?,
    };
    let key = key_choice::choose(key, KeyPurpose::Profile, global, passphrase)?;
    Ok(Minter::new(&key, public_url))
}

/// Says which form of a link to send, if a person reads stderr. For output that has a download link.
pub(crate) fn remind_of_share_link() {
    if io::stderr().is_terminal() {
        output::remark(link_text::SEND_THE_SHARE_LINK);
    }
}

pub(crate) fn batch_remark(count: usize, batch: Batch) -> String {
    let links = counted(count, "link");
    format!("{links}, batch {batch}. To revoke all of them: jeton revoke --batch {batch}")
}

/// Returns for how long a profile is valid between two times, rounded to days.
pub(crate) fn profile_span(from: UnixSeconds, until: UnixSeconds) -> String {
    match until.get().saturating_sub(from.get()) {
        ..DAY_S => "less than a day".to_owned(),
        seconds => counted(seconds.saturating_add(DAY_S / 2) / DAY_S, "day"),
    }
}

/// Returns whether the VPN server asks for passwords, as far as the configuration of this machine
/// tells.
pub(crate) fn passwords(global: &Global) -> Passwords {
    let profiles = global.loaded().ok().and_then(|config| config.profiles.as_ref());
    profiles.map_or_else(Passwords::default, ProfilesConfig::passwords)
}

/// Does the same, but returns `None` if each user's file decides for itself: an export may ask for
/// anything, and a key that jeton did not create may have a passphrase.
pub(crate) fn passwords_of_all(global: &Global) -> Option<Passwords> {
    let profiles = global.loaded().ok().and_then(|config| config.profiles.as_ref());
    let is_up_to_file = |profiles: &ProfilesConfig| {
        let has_own_keys = matches!(profiles, ProfilesConfig::Issue { .. });
        profiles.is_exported() || (!has_own_keys && profiles.passwords() == Passwords::None)
    };
    (!profiles.is_some_and(is_up_to_file)).then(|| passwords(global))
}

/// Says that a user has one device connected at a time, if that is so and a link has several uses.
pub(crate) fn remark_on_devices(global: &Global, orders: &Orders<'_>) {
    if let Some(remark) = global.loaded().ok().and_then(one_device_remark)
        && orders.rows().flatten().any(|row| row.order.uses != UseLimit::ONCE)
    {
        output::remark(&remark);
    }
}

/// Says what recipients will see, if the node of this machine has a self-signed certificate.
pub(crate) fn remark_on_certificate(global: &Global) {
    if global.loaded().is_ok_and(is_self_signed) {
        output::remark(SELF_SIGNED);
    }
}

fn no_public_url() -> Failure {
    Failure::say(
        "a link needs the public URL, which is not set",
        "give --public-url https://HOST, or set `public_url` in the configuration",
    )
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct PermissionArgs {
    /// File with the users who may have autologin, written by `jeton user list --format toml`
    #[arg(long = "users", value_name = "FILE", value_hint = ValueHint::FilePath)]
    users_file: Option<PathBuf>,

    /// Mint autologin links without --users: you vouch that their users may have them
    #[arg(long, conflicts_with = "users_file")]
    allow_autologin: bool,
}

impl PermissionArgs {
    pub(crate) fn read(&self) -> Result<Permissions, Failure> {
        match &self.users_file {
            Some(path) => users_file::read(path).map(Permissions::Listed),
            None if self.allow_autologin => Ok(Permissions::Vouched),
            None => Ok(Permissions::Unknown),
        }
    }
}

#[derive(clap::Args)]
pub(crate) struct RecordArgs {
    /// Fail unless the service on this machine accepts and records the links [default: record them
    /// if it answers within a second]
    #[arg(long)]
    record: bool,

    /// Record the links with the service at this URL instead, such as http://127.0.0.1:8444 through
    /// a tunnel
    #[arg(long, value_name = "URL", requires = "record", value_hint = ValueHint::Url)]
    node: Option<NodeUrl>,

    #[command(flatten)]
    admin_key: AdminKeyArgs,

    /// Note that `jeton list` shows with each link, and the label of its devices; implies --record
    #[arg(long, value_name = "TEXT")]
    note: Option<Note>,

    /// Do not contact the service: record nothing, and do not check whether a user is blocked
    #[arg(long, conflicts_with_all = ["record", "note"])]
    pub(crate) offline: bool,
}

impl RecordArgs {
    /// Returns `true` unless the command line names another service.
    pub(crate) const fn is_local(&self) -> bool {
        self.node.is_none()
    }

    /// Returns the node's client, with its key, if the tokens must be recorded, or if the service
    /// `is_needed` for another reason.
    pub(crate) fn open(
        &self,
        is_needed: bool,
        passphrase: &PassphraseArgs,
        global: &Global,
    ) -> Result<Option<Recorder>, Failure> {
        if !is_needed && !self.record && self.note.is_none() {
            return Ok(None);
        }
        let node = self.admin_key.open(self.node.as_ref(), passphrase, global)?;
        Ok(Some(Recorder::new(node, self.note.clone())))
    }
}
