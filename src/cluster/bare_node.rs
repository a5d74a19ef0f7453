//! `jeton cluster join`: joins a node whose profiles and HTTPS certificate the administrator provides.

use std::net::SocketAddr;

use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;
use jeton_ledger::NodeId;
use jeton_ledger::raft::Identity;
use jeton_service::listeners::cluster::{JoinLine, NodeAddress};
use jeton_service::node::config::{Config, NODE_KEY_DIR};

use super::join::addresses::choose_addresses;
use super::join::applicant::{Applicant, bad_answer, terms};
use super::join::contents::{AdminKeyPlace, NodeContents};
use super::join::eligibility::check_may_join;
use super::join::{JoinTarget, join};
use super::joining::check_same_cluster;
use crate::host::layout::Layout;
use crate::init::{new_node, staging};

/// The files and directories of a new node.
const NAMES: [&str; 5] = ["ledger", "keys", NODE_KEY_DIR, "tls", "jeton.toml"];

/// A node that has joined.
pub(crate) struct BareNode {
    pub(crate) node_id: NodeId,
    pub(crate) address: NodeAddress,
    /// What the administrator has to do before a new node can start.
    pub(crate) next_steps: Option<String>,
}

/// Joins the cluster of `line`. A node that was removed, or has lost its ledger, gets a new identity and
/// keeps its settings and keys.
pub(crate) fn join_bare(
    line: &JoinLine,
    listen: Option<SocketAddr>,
    address: Option<NodeAddress>,
    layout: &Layout,
) -> Result<BareNode, Failure> {
    let file = &layout.path("jeton.toml");
    let had_settings = file.exists();
    staging::finish_interrupted(layout)?;
    let config = Config::load(Some(file)).ok();
    let own = config.as_ref().and_then(|config| config.cluster.listener.clone());
    let Some((config, own)) = config.as_ref().zip(own) else {
        return create(line, choose_addresses(line, listen, address)?, layout);
    };
    if address.is_some_and(|address| address != own.address) {
        return Err(Failure::say(
            format!("{} already exists, with the address {}", config.name(), own.address),
            "nothing was changed; edit `cluster.address` there, or name a new directory with --dir DIR",
        ));
    }

    if !had_settings && let Ok(identity) = Identity::read(&config.ledger.dir) {
        // An interrupted run had joined, and its files have just moved into place.
        check_same_cluster(config, line, None)?;
        let next_steps = Some(next_steps(layout, &own.address));
        return Ok(BareNode { node_id: identity.node_id, address: own.address, next_steps });
    }
    check_may_join(config, &terms(line)?)?;
    let target = JoinTarget::Existing { config, file };
    let node_id = join(&Applicant::bare(line, &own.address), target, |_| Ok(only_admin_key()))?;
    Ok(BareNode { node_id, address: own.address, next_steps: None })
}

fn create(
    line: &JoinLine,
    (listen, address): (SocketAddr, NodeAddress),
    layout: &Layout,
) -> Result<BareNode, Failure> {
    let target = JoinTarget::New { layout, names: &NAMES };
    let node_id = join(&Applicant::bare(line, &address), target, |admitted| {
        let url = admitted.welcome.public_url.parse().map_err(|_| bad_answer())?;
        let mut contents = only_admin_key();
        contents.add_self_signed(&url)?;
        contents.settings = Some(jeton_toml(layout, &url, (listen, &address)));
        Ok(contents)
    })?;
    Ok(BareNode { node_id, next_steps: Some(next_steps(layout, &address)), address })
}

fn only_admin_key() -> NodeContents {
    NodeContents { admin_key: Some(AdminKeyPlace::Separate), ..NodeContents::default() }
}

fn jeton_toml(
    layout: &Layout,
    public_url: &PublicUrl,
    (cluster, address): (SocketAddr, &NodeAddress),
) -> String {
    let listen = new_node::listen(public_url);
    let admin = new_node::admin_beside(listen);
    let profiles = new_node::PROFILES;
    let (socket, sections) = (layout.socket(), layout.sections());
    format!(
        "\
# Created by `jeton cluster join`. `jeton config example` prints every setting with its default.

# The same on all nodes.
public_url = \"{public_url}\"

[public]
listen = \"{listen}\"
# Self-signed, for the host above. Replace it with the certificate of the other nodes,
# or add their [acme].
tls_cert = \"tls/cert.pem\"
tls_key = \"tls/key.pem\"

[admin]
listen = \"{admin}\"
{socket}
[keys]
# The trusted keys of the inviting node. Copy new keys to every node.
trusted = \"keys/trusted\"
# To mint on this machine, put a profile-*.pem here. Admin commands use node-key.
#signing = \"keys/signing\"

{profiles}
[cluster]
listen = \"{cluster}\"
address = \"{address}\"

{sections}"
    )
}

fn next_steps(layout: &Layout, address: &NodeAddress) -> String {
    let (named, start) = (layout.config_option(), layout.start_command());
    format!(
        "\nThis node is a learner. Other nodes connect to it at {address}.\n\nNext:\n  set [profiles] \
         in {}, as on the other nodes\n  put the certificate for the public URL into {}\n  \
         jeton config check{named}\n  {start}",
        layout.path("jeton.toml").display(),
        layout.path("tls").display(),
    )
}
