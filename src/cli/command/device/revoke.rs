//! `jeton device revoke`: revokes one device, from jeton or from the PKI.

use clap::{Args as _, FromArgMatches as _};
use jeton_access::enforce::pki::TypedCertificates;
use jeton_api::json::verdict::VerdictQuery;
use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_service::node::config::Config;

use super::choice::DeviceChoice;
use crate::cli::confirmation::WaitArgs;
use crate::cli::shutout::{RecordedChanges, Shutout, pki_targets};
use crate::cli::terminal::format::ChangeFormat;
use crate::cli::terminal::output;
use crate::client::{self, AdminClient};

const EXAMPLES: &str = "\
Examples:
  jeton device list --user alice
  jeton device revoke alice.4f3c2a10

jeton revokes a certificate from your PKI only with `revoke_in_pki = true` under [openvpn].
Otherwise it prints the command for you to run. jeton cannot revoke an exported profile, and
says what to do at your VPN server.

Exit codes: 0 the device is out, or jeton lists what it could not check; 1 the device can
still connect, or the revocation failed.";

/// Revoke one device, such as a lost phone, and disconnect it
///
/// This cannot be undone. The user's other devices and links keep working. jeton lists those links,
/// and the user's replaced and outdated profiles, because the lost phone may hold them, too.
///
/// If the device was renewed, its successor stays valid, and jeton names it. If the device is lost,
/// revoke the successor too.
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RevokeDeviceArgs {
    #[command(flatten)]
    device: DeviceChoice,

    #[command(flatten)]
    wait: WaitArgs,

    /// Output format
    #[arg(long, value_enum, default_value_t = ChangeFormat::Text)]
    format: ChangeFormat,
}

/// Does what `jeton device revoke NAME` does without options.
pub(in crate::cli) fn revoke_named(
    name: &str,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let command = RevokeDeviceArgs::augment_args(clap::Command::new("revoke"));
    let matches = command.try_get_matches_from(["revoke", "--", name]);
    let args = matches.and_then(|matches| RevokeDeviceArgs::from_arg_matches(&matches));
    run(&args.map_err(|error| Failure::bug(&error))?, node, config)
}

pub(super) fn run(
    args: &RevokeDeviceArgs,
    node: &AdminClient,
    config: &Config,
) -> Result<(), Failure> {
    let shutout = Shutout::begin(node, config, args.wait);
    let recorded = client::blocks::revoke_device(node, args.device.name())?;

    // Root must not revoke several certificates on the word of the service.
    let mut targets = pki_targets(&recorded.user, &recorded.open_ways);
    let typed = TypedCertificates::new([args.device.name()]);
    for target in &mut targets {
        target.is_named = typed.include(target);
    }
    if targets.iter().any(|target| Some(target.serial) != targets.first().map(|it| it.serial)) {
        let cause = "the service has named several certificates for one device";
        return Err(Failure::say(cause, "the PKI is unchanged; see the log of the service"));
    }
    let result = shutout.finish(RecordedChanges {
        query: VerdictQuery { device: Some(recorded.device.clone()), ..VerdictQuery::default() },
        targets,
        positions: recorded.since.into_iter().chain(recorded.position).collect(),
    })?;
    let json = result.to_json([&recorded]).pop();
    output::show_change(args.format, result.text().trim_end(), &json)?;
    // This is the ordinary end of a renewal. For a lost device, revoking the successor names the links.
    if !recorded.links.is_empty() && recorded.replaced_by.is_empty() {
        let ids = Vec::from_iter(recorded.links.iter().map(ToString::to_string)).join(" ");
        output::remark(&format!(
            "{} still has {} that a lost device may find in its mailbox. To revoke: jeton revoke {ids}",
            recorded.user,
            counted(recorded.links.len(), "working link")
        ));
    }
    result.conclude()
}
