//! The options of `jeton setup` that have a heading of their own.

use std::net::SocketAddr;

use clap::Args;
use jeton_core::failure::Failure;

use crate::cli::join_line;
use crate::cluster::{ClusterOptions, KeyName};
use crate::setup::OfferOptionsGiven;

#[derive(Args)]
#[command(next_help_heading = "Changes that --yes alone does not make")]
pub(super) struct OfferOptions {
    /// Serve the links without a reverse proxy: on the port of the public URL if it is free, and
    /// otherwise on another port
    #[arg(long, conflicts_with_all = ["undo", "join"])]
    no_proxy: bool,

    /// Open the ports that jeton needs in ufw or firewalld
    #[arg(long, conflicts_with_all = ["undo", "join"])]
    open_firewall: bool,

    /// Create a new CA if the VPN server no longer accepts jeton's CA
    #[arg(long, conflicts_with_all = ["undo", "join"])]
    replace_ca: bool,

    /// Revoke jeton's former CAs in your PKI. This locks out all of their devices
    #[arg(long, conflicts_with_all = ["undo", "join", "no_revoke_in_pki"])]
    retire_ca: bool,
}

impl OfferOptions {
    pub(super) const fn consents(&self) -> OfferOptionsGiven {
        OfferOptionsGiven {
            has_no_proxy: self.no_proxy,
            opens_firewall: self.open_firewall,
            replaces_ca: self.replace_ca,
            retires_cas: self.retire_ca,
        }
    }
}

/// The options of `jeton setup` for a cluster.
#[derive(Args)]
#[command(next_help_heading = "Several nodes")]
pub(super) struct NodeOptions {
    /// Make this machine another node of a cluster. `-` reads the line of `jeton cluster invite`
    /// from stdin. A VPN server on this machine is set up, too. A jeton.toml from a backup stays, if
    /// the machine has no ledger. Without --yes, the node also takes the shared secret
    #[arg(long, value_name = "LINE")]
    #[arg(conflicts_with_all = [
        "undo", "pki", "certificates", "ca_key", "template", "vpn_port", "several_devices",
        "one_device", "acme_directory", "acme_contact", "no_acme", "organization",
    ])]
    join: Option<String>,

    /// Where the other nodes connect to [default: the address from which this machine reaches the
    /// inviting node, and the port of that node]
    #[arg(long, value_name = "HOST[:PORT]", requires = "join", value_parser = join_line::host_or_address)]
    address: Option<String>,

    /// Where to listen for the other nodes [default: all addresses, the port of --address]
    #[arg(long, value_name = "ADDRESS:PORT", requires = "join")]
    listen: Option<SocketAddr>,

    /// Trust this key for links, which another node has: its id or its SHA-256, as `jeton key new`
    /// has printed it; may be repeated
    #[arg(long, value_name = "ID", conflicts_with = "undo")]
    trust_key: Vec<KeyName>,
}

impl NodeOptions {
    /// Returns the options, with the join line from stdin for `-`.
    pub(super) fn read(&self) -> Result<ClusterOptions<'_>, Failure> {
        Ok(ClusterOptions {
            line: self.join.as_deref().map(join_line::read).transpose()?,
            listen: self.listen,
            address: self.address.as_deref(),
            trusted_keys: &self.trust_key,
        })
    }
}
