//! The options that say which node a command asks.

use std::path::Path;

use clap::ValueHint;
use jeton_core::failure::Failure;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::client::AdminClient;
use crate::client::endpoint::NodeUrl;

/// The options of a command that asks a node.
#[derive(Debug, clap::Args)]
pub(crate) struct NodeChoice {
    /// Ask the service at this URL, such as http://127.0.0.1:8444 through a tunnel [default: the
    /// service on this machine]
    #[arg(id = "node-url", long = "node", global = true, value_name = "URL")]
    #[arg(value_hint = ValueHint::Url)]
    url: Option<NodeUrl>,

    #[command(flatten)]
    passphrase: PassphraseArgs,
}

impl NodeChoice {
    pub(crate) const fn passphrase(&self) -> &PassphraseArgs {
        &self.passphrase
    }

    /// Returns `true` if the command asks the service on this machine.
    pub(crate) const fn is_local(&self) -> bool {
        self.url.is_none()
    }

    /// Returns a client of the node, with the admin key that the configuration names.
    pub(crate) fn open(&self, config: &Config) -> Result<AdminClient, Failure> {
        AdminClient::open(config, self.url.as_ref(), &self.passphrase)
    }

    /// Returns a client of the node that the command line names, with the admin token in `file`.
    pub(crate) fn open_with_token(&self, file: &Path) -> Result<AdminClient, Failure> {
        let url = self
            .url
            .clone()
            .ok_or_else(|| Failure::say("the URL of the service is missing", "--node URL"))?;
        AdminClient::with_token_file(url, file)
    }
}
