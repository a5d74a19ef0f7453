//! Invites a node from this machine.
//!
//! This command, and not the service, reads the key of the CA and the shared secret, and signs the
//! link for the test. So an admin token gets none of them:
//! its holder can enclose only what the holder has already.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use jeton_api::json::cluster::Invite;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_net::peers::node_files::InvitationSecrets;
use jeton_openvpn::probe::routes::wait;
use jeton_redeem::ca::CertificateAuthority;
use jeton_service::listeners::cluster::{NodeAddress, SharedSecrets};
use jeton_service::node::config::{ClusterAddresses, Config, ProfilesConfig};
use zeroize::Zeroizing;

use crate::client::{AdminClient, members};
use crate::diagnose::doctor;
use crate::host::firewall::{self, PortClients};
use crate::host::layout::Layout;
use crate::host::settings_file::{SettingsEdit, listener_changes, restart_service};
use crate::host::systemd;
use crate::init::new_node;
use crate::setup::observe::proxy;

/// The port of the cluster listener, unless an address has another one.
pub(crate) const CLUSTER_PORT: u16 = 7443;

/// How long a restarted node may take to lead again.
const RESTARTING: Duration = Duration::from_secs(15);

/// Invites a node through `node`, the service of `config`. With `address`, first has the service
/// listen there. A `signer` gets the key of the CA.
pub(crate) fn invite(
    config: &Config,
    node: &AdminClient,
    (address, signer): (Option<&str>, bool),
    passphrase: &PassphraseArgs,
    report: impl Fn(&str),
) -> Result<Invite, Failure> {
    let address = address.map(|text| own_address(config, text)).transpose()?;
    let ca_key = if signer { ca_key(config, passphrase, &report)? } else { None };
    let test_link = doctor::link_for_new_node(config, passphrase);
    let enclosures =
        InvitationSecrets { ca_key, test_link, shared_secret: shared_secret(config, &report) };

    let invitation = node.invite_with(&enclosures)?;
    let Some(address) = address else {
        // The route of the API says why a node cannot invite.
        return invitation.map_or_else(|| Ok(node.invite()?), Ok);
    };

    let invitation = match invitation {
        Some(invitation) => invitation,
        None => {
            open_listener(config, node, &address)?;
            report(&format!("jeton has restarted, and listens for other nodes at {address}."));
            node.invite_with(&enclosures)?.ok_or_else(|| {
                let hint = "remove JETON_CLUSTER_LISTEN from the environment of the service";
                Failure::say("the service still does not listen for other nodes", hint)
            })?
        }
    };
    for remedy in firewall::remedies(address.host(), address.port(), PortClients::KnownMachines) {
        report(&remedy);
    }
    Ok(invitation)
}

/// Returns the address that `text` names. Rejects another address than the configured one.
pub(super) fn own_address(config: &Config, text: &str) -> Result<NodeAddress, Failure> {
    let known = config.cluster.listener.as_ref().map(|listener| &listener.address);
    let address =
        NodeAddress::with_default_port(text, known.map_or(CLUSTER_PORT, NodeAddress::port))
            .map_err(|error| Failure::new(&error, "correct --address"))?;
    match known {
        Some(known) if *known != address => Err(Failure::say(
            format!("this node has the address {known} already"),
            format!(
                "leave out --address; or change `cluster.address` in {}, and restart jeton",
                config.name()
            ),
        )),
        Some(_) | None => Ok(address),
    }
}

/// Returns the text of the CA's key; `None` if jeton has no CA.
pub(super) fn ca_key(
    config: &Config,
    passphrase: &PassphraseArgs,
    report: &impl Fn(&str),
) -> Result<Option<Zeroizing<String>>, Failure> {
    let Some(ProfilesConfig::Issue { ca_cert, ca_key, .. }) = &config.profiles else {
        report("--signer has no effect, because jeton signs no certificates here.");
        return Ok(None);
    };
    let key = ca_key.as_deref().ok_or_else(|| {
        Failure::say(
            "this node does not have the key of the CA",
            "run this on a node that has `profiles.ca_key`, or leave out --signer",
        )
    })?;

    // No other file may leave the machine under the name of that key.
    let passphrase = passphrase.peek()?.opening(key)?;
    CertificateAuthority::read(ca_cert, key, passphrase.as_str(), SystemClock.now())
        .map_err(|error| Failure::new(&error, "`jeton config check` lists every problem"))?;
    let unreadable = Failure::cannot("read", key, "run this as root");
    let text = input::secret(key, input::KEY_MAX).map_err(unreadable)?;
    if text.contains("ENCRYPTED") {
        report(
            "The key of the CA is encrypted: the new node's service needs JETON_PASSPHRASE, too.",
        );
    }
    Ok(Some(text))
}

/// Returns the text of `cluster.secret_file`. An invitation also works without it.
pub(super) fn shared_secret(config: &Config, report: &impl Fn(&str)) -> Option<Zeroizing<String>> {
    let file = config.cluster.secret_file.as_deref()?;
    // No other file may leave the machine under the name of the secret.
    if let Err(failure) = SharedSecrets::read(file) {
        report(&format!("The invitation lacks the shared secret: {}.", failure.reason()));
        return None;
    }
    input::secret(file, input::KEY_MAX).ok()
}

/// Writes `[cluster]` if the configuration lacks it, and restarts the service.
fn open_listener(
    config: &Config,
    node: &AdminClient,
    address: &NodeAddress,
) -> Result<(), Failure> {
    let edit = config.cluster.listener.is_none().then(|| listener_settings(config, address));
    let edit = edit.transpose()?;
    edit.iter().try_for_each(SettingsEdit::write)?;
    if !is_packaged_service(config) {
        return Err(Failure::say(
            format!("{} has [cluster] now, but jeton has not restarted since", config.name()),
            "restart jeton, and run this again",
        ));
    }

    restart_service(edit.as_ref())?;
    wait(RESTARTING, || {
        members::request(node).is_ok_and(|list| list.is_by_leader && !list.is_stale)
    });
    Ok(())
}

fn listener_settings(config: &Config, address: &NodeAddress) -> Result<SettingsEdit, Failure> {
    let listen = listener_for(address);
    check_free(listen)?;
    SettingsEdit::new(
        config,
        &listener_changes(&ClusterAddresses { listen, address: address.clone() }),
    )
}

/// Returns where a node with `address` listens for the others.
pub(super) fn listener_for(address: &NodeAddress) -> SocketAddr {
    new_node::listen_at(address.host(), address.port())
}

pub(super) fn check_free(listen: SocketAddr) -> Result<(), Failure> {
    if !proxy::is_taken(listen) {
        return Ok(());
    }
    Err(Failure::say(
        format!("another program listens on {listen}, so nothing was changed"),
        "stop it, or name another port: --address HOST:PORT",
    ))
}

fn is_packaged_service(config: &Config) -> bool {
    let packaged = Layout::choose(None);
    let real = |file: &Path| file.canonicalize().ok();
    packaged.service
        && config.file.as_deref().and_then(real) == real(&packaged.path("jeton.toml"))
        && systemd::is_running()
        && systemd::is_active("jeton")
}
