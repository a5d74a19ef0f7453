//! The settings that options of `jeton setup` ask for.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::findings::is_of_pivpn;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, Environment, ProfilesConfig, with_setting};

use crate::host::plan::{ChangeKind, PlanStep};
use crate::init::openvpn_server::{DevicesAtOnce, names_without_links, needs_device_names};
use crate::setup::changes::{ClusterWideChange, NodeChanges};
use crate::setup::ledger_query;
use crate::setup::request::SetupRequest;

const ORGANIZATION: &str = "share.name";
const COMMON_NAME: &str = "profiles.common_name";

/// The step for `common_name = "per-download"`.
pub(super) const SEVERAL_DEVICES: &str = "give each new device its own name, such as alice.4f3c2a10, so that a \
    user can connect\n  several at once. Existing profiles keep their names and addresses";

/// Adds the settings in which `config` differs from the options. The short plan of a node that
/// `is_new` leaves out the name that the administrator has just typed.
pub(super) fn add_to(
    changes: &mut NodeChanges,
    request: &SetupRequest<'_>,
    config: &Config,
    is_new: bool,
) -> Result<(), Failure> {
    let earlier = changes.settings.len();
    if let Some(name) = &request.organization
        && config.share.name.as_ref() != Some(name)
    {
        changes.set(ORGANIZATION, name.as_str());
        let text = format!("show the name \"{name}\" in emails and on the pages for users");
        let step = PlanStep::new(ChangeKind::ChangeSetting, text).about(ORGANIZATION);
        changes.plan.add(if is_new { step.only_in_detail() } else { step });
    }
    if is_new {
        // The search for a new node has taken the other options into account.
        return Ok(());
    }

    if !request.may_mint && config.admin.signing_key.is_some() {
        changes.unset("admin.signing_key", true);
        let text = "remove `admin.signing_key`, so that the admin pages, the API and single sign-on \
                    create no links";
        changes.describe_setting("admin.signing_key", text);
    }
    if !request.revokes_in_pki && config.openvpn.revoke_in_pki {
        changes.set("openvpn.revoke_in_pki", false);
        changes.step(ChangeKind::StopRevokingInPki, "stop revoking blocked users in your PKI");
    }
    if let Some(devices) = request.devices {
        add_device_names(changes, devices, config, request.passphrase)?;
    }
    changes.is_requested |= changes.settings.len() > earlier;
    Ok(())
}

fn add_device_names(
    changes: &mut NodeChanges,
    wanted: DevicesAtOnce,
    config: &Config,
    passphrase: &PassphraseArgs,
) -> Result<(), Failure> {
    let served_users = || ledger_query::served_users(config, passphrase);
    match (wanted, &config.profiles) {
        (DevicesAtOnce::Several, _) if needs_device_names(config, served_users)? => {
            changes.set(COMMON_NAME, "per-download");
            changes.step(ChangeKind::NameDevices, SEVERAL_DEVICES);
            changes.plan.extend(pivpn_step(&config.openvpn.config));
            changes.plan.extend(names_without_links(&config.openvpn.config));
        }
        (DevicesAtOnce::One, Some(ProfilesConfig::Issue { duplicate_cn: true, .. })) => {
            return Err(Failure::say(
                format!("{} has `duplicate_cn`, which --one-device contradicts", config.name()),
                "remove that setting and the server's `duplicate-cn`, after which users who share a \
                 profile disconnect each other, and run this again",
            ));
        }
        (DevicesAtOnce::One, Some(ProfilesConfig::Issue { plain_names: false, .. })) => {
            changes.set(COMMON_NAME, "user");
            let text = "give each new device its user's name, so that only one of them is connected at \
                        a time.\n  Existing profiles keep their names";
            changes.step(ChangeKind::NameDevices, text);
        }
        (DevicesAtOnce::One | DevicesAtOnce::Several, _) => return Ok(()),
    }
    changes.ask_for_other_nodes(config, ClusterWideChange::Settings);
    Ok(())
}

/// Returns `text` as the name of an organization, or else what is wrong with it.
pub(crate) fn parse_organization(text: &str) -> Result<String, String> {
    let settings = with_setting("", ORGANIZATION, text).ok_or("expected printable characters")?;
    let (config, faults) = Config::parse(&settings, &Environment::default(), Path::new(""));
    config.share.name.ok_or_else(|| faults.into_iter().map(|fault| fault.what).collect())
}

/// Returns the step that says how devices with their own names differ from PiVPN's profiles, if one of
/// the `servers` is from PiVPN.
pub(super) fn pivpn_step(servers: &[PathBuf]) -> Option<PlanStep> {
    let text = "allow several devices per user. `pivpn revoke` does not revoke them: use `jeton user block`";
    let mut servers = servers.iter().flat_map(|file| VpnServer::read(file));
    servers
        .any(|server| is_of_pivpn(&server))
        .then(|| PlanStep::new(ChangeKind::BypassPivpnRevoke, text))
}
