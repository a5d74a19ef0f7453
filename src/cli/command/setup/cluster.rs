//! The options and the dialog of `jeton setup` on a node of a cluster.

use std::net::SocketAddr;

use clap::Args;
use jeton_core::failure::Failure;
use jeton_core::token::url::PublicUrl;

use super::report::{lines_of, say};
use crate::cli::join_line;
use crate::cli::terminal::{output, question};
use crate::cluster::{ClusterNotes, ClusterSetup, KeyName, NodeDialog};
use crate::setup::SetupRequest;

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
    /// Does what a node of a cluster needs. Returns `None` if no plan for a VPN server follows.
    pub(super) fn run(
        &self,
        request: &SetupRequest<'_>,
        public_url: Option<&PublicUrl>,
        dialog: &TerminalDialog<'_>,
    ) -> Result<Option<ClusterNotes>, Failure> {
        let setup = ClusterSetup {
            request,
            line: self.join.as_deref().map(join_line::read).transpose()?,
            listen: self.listen,
            address: self.address.as_deref(),
            trusted_keys: &self.trust_key,
            public_url,
            dialog,
        };
        setup.run()
    }
}

pub(super) struct TerminalDialog<'a> {
    /// Implements [`NodeDialog::agree`].
    pub(super) agree: &'a dyn Fn(&[String]) -> Result<bool, Failure>,
    pub(super) may_ask: bool,
}

impl NodeDialog for TerminalDialog<'_> {
    fn say(&self, text: &str) {
        say(text);
    }

    fn show(&self, text: &str) -> Result<(), Failure> {
        output::show(&format!("{}\n", lines_of(text)))
    }

    fn agree(&self, steps: &[String]) -> Result<bool, Failure> {
        (self.agree)(steps)
    }

    fn may_ask(&self) -> bool {
        self.may_ask
    }

    fn confirm(&self, question: &str) -> Result<bool, Failure> {
        question::confirm(question)
    }

    fn ask(&self, question: &str) -> Result<String, Failure> {
        question::ask(question)
    }
}
