//! The options that say which node a command asks.

use std::path::{Path, PathBuf};

use clap::ValueHint;
use jeton_core::failure::Failure;
use jeton_core::token::KeyPurpose;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::cli::global::Global;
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
    key: AdminKeyArgs,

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

    /// Returns the configuration of this machine, which is optional with `--node`.
    pub(crate) fn config<'a>(&self, global: &'a Global) -> Result<&'a Config, Failure> {
        global.loaded_for(self.url.as_ref())
    }

    /// Returns a client of the node, with the admin key.
    pub(crate) fn open(&self, global: &Global) -> Result<AdminClient, Failure> {
        self.key.open(self.url.as_ref(), &self.passphrase, global)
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

/// The option that names the key with which a command signs its requests.
#[derive(Debug, clap::Args)]
pub(crate) struct AdminKeyArgs {
    /// File with a private admin key, for --node on a machine without jeton.toml [default: the
    /// newest one in `keys.signing`]
    #[arg(long, global = true, value_name = "FILE", value_hint = ValueHint::FilePath)]
    admin_key: Option<PathBuf>,
}

impl AdminKeyArgs {
    /// Returns a client of the service at `url`, or else of the one on this machine.
    pub(crate) fn open(
        &self,
        url: Option<&NodeUrl>,
        passphrase: &PassphraseArgs,
        global: &Global,
    ) -> Result<AdminClient, Failure> {
        let config = global.loaded_for(url)?;
        if let Some(file) = &self.admin_key {
            return AdminClient::with_key_file(config, url, file, passphrase);
        }
        if url.is_some()
            && config.file.is_none()
            && config.keys.dir_to_sign_with(KeyPurpose::Admin).is_err()
        {
            return Err(Failure::say(
                "--node needs an admin key",
                "name its file with --admin-key FILE, or its directory in JETON_KEYS_SIGNING",
            ));
        }
        AdminClient::open(config, url, passphrase)
    }
}
