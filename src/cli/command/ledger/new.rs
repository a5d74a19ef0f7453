//! `jeton ledger new`: creates an empty ledger in place of a lost one.

use clap::Args;
use jeton_access::people::binding;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::CLOCK_ALLOWANCE;
use jeton_service::node::config::{ControlKey, ProfilesConfig};
use serde_json::json;

use crate::cli::global::Global;
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::cluster::automatic::check_no_other_ledger;
use crate::recovery::ledger::replace_lost;

const EXAMPLES: &str = "\
Examples:
  jeton ledger new                                 # create the ledger that jeton.toml names
  jeton ledger new --config /etc/jeton/jeton.toml

Use this if the disk is lost and there is no backup; from a backup, `jeton ledger restore`
recovers more. The new ledger refuses every link minted before the time that this prints,
because it cannot know which of them were used. Mint new links after that time.";

/// Create an empty ledger in place of a lost one
///
/// A ledger counts the uses of links. A new one omits earlier uses, so it refuses
/// every link that was minted before its start time. That is one minute from now, because the clock
/// of a machine that mints may be that far ahead. An existing ledger is never changed.
///
/// Blocks, revocations and last days are repeated from the audit log, if that has survived. Before
/// serving, remove any stolen keys from `keys.trusted`; then allow autologin again. If jeton recently
/// ran with a clock that was ahead, replace the profile keys: links from that time could be used again.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct NewArgs {
    /// Confirm that the VPN server no longer accepts the profiles that were downloaded so far
    #[arg(long)]
    forget_downloads: bool,

    /// Confirm that the nodes in `cluster.peers` will never serve an older ledger again
    #[arg(long)]
    others_are_gone: bool,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

pub(super) fn run(args: &NewArgs, global: &Global) -> Result<(), Failure> {
    check_no_other_ledger(global.config.as_deref(), args.others_are_gone)?;
    let config = global.load()?;
    let dir = &config.ledger.dir;
    if let Some(secret) = config.profiles.as_ref().and_then(signer_of_downloads)
        && !args.forget_downloads
        && !dir.exists()
    {
        return Err(Failure::say(
            "a new ledger does not know which devices were revoked, so they could connect again",
            format!(
                "if you have a backup or a copy of the ledger, run `jeton ledger restore COPY`. \
                 Otherwise replace {secret}, here and at the VPN server; every device then needs \
                 a new profile. Then run this command again with --forget-downloads"
            ),
        ));
    }
    let born_at = SystemClock.now().plus(CLOCK_ALLOWANCE.into());
    let (has_lost_devices, audit) = replace_lost(&config, born_at)?;
    let dir = dir.display();
    let json = json!({ "dir": dir.to_string(), "born_at": born_at.to_string() });
    output::show_change(args.format, dir, &json)?;
    let revocations = match audit.summary() {
        Some(summary) => format!("{summary}\nThe ledger has no other revocations"),
        None => "The ledger has no revocations".to_owned(),
    };
    output::remark(&format!(
        "Links minted before {born_at} are refused.\n\
         So are older admin tokens: replace those of `jeton gate follow` and of your \
         monitoring.\n\
         {revocations}: remove stolen keys from keys.trusted before you serve.\n\
         The ledger has no permissions: run `jeton user allow-autologin NAME` for each user who \
         needs it.\n\
         Check this machine's clock, and wait until {born_at} before you mint."
    ));
    audit.errors.iter().for_each(output::warn);
    if has_lost_devices {
        output::warn(
            "the CA was not replaced, so its devices still connect. jeton lists each when it does; \
             blocks fail until you run `jeton ledger acknowledge-loss`",
        );
    }
    if config.cluster.listener.is_some() && config.cluster.peers.is_empty() {
        output::warn(
            "if other nodes still serve the old ledger, delete this one and join them instead, \
             because each ledger allows all uses of a link",
        );
    }
    if config.sign_in.is_some() {
        output::report(&binding::hold_warning());
    }
    Ok(())
}

/// Returns what makes a key for each download, if downloads can be ended one by one.
const fn signer_of_downloads(profiles: &ProfilesConfig) -> Option<&'static str> {
    match profiles {
        ProfilesConfig::Issue { .. } => Some("the CA"),
        ProfilesConfig::EasyRsa { control_key: Some(ControlKey::TlsCryptV2Server(_)), .. } => {
            Some("the server's tls-crypt-v2 key")
        }
        ProfilesConfig::EasyRsa { .. } | ProfilesConfig::Directory { .. } => None,
    }
}
