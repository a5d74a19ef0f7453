//! The requests by which `jeton cluster invite`, `jeton setup` and `jeton key` add and update nodes.

use std::time::Duration;

use jeton_api::json::cluster::{Invite, NewInvite};
use jeton_api::json::enforcement::LOCAL_CREDENTIAL;
use jeton_api::json::node::{KEYS_PATH, LoadedKeys};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;
use jeton_net::peers::node_files::{
    COMPARISON_PATH, INVITATION_PATH, InvitationSecrets, NodeComparison, RELOAD_PATH,
    SURVIVOR_BACKUP_PATH,
};
use jeton_service::node::config::Config;
use serde::Serialize;
use serde::de::DeserializeOwned;
use zeroize::Zeroizing;

use super::{AdminClient, ClientError, Credential, own_node};

/// How long to wait for the list of keys, so that `key list` also works while the service hangs.
const KEYS_TIMEOUT: Duration = Duration::from_secs(5);

impl AdminClient {
    /// Invites a node that gets no secret of this machine.
    pub(crate) fn invite(&self) -> Result<Invite, ClientError> {
        self.post(AdminRole::Admin, "cluster/invites", &NewInvite {})
    }

    /// Invites a node that gets `enclosures`. Returns `None` if the service listens for no other node.
    pub(crate) fn invite_with(
        &self,
        enclosures: &InvitationSecrets,
    ) -> Result<Option<Invite>, ClientError> {
        self.post_beside_api(INVITATION_PATH, enclosures)
    }

    fn post_beside_api<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        let request = self.agent.post(format!("{}{path}", self.endpoint.origin()));
        self.send(AdminRole::Admin, request, body)
    }
}

/// Has the service of `config` compare itself with the other nodes, and fetch their files. A node that
/// `is_new` follows the others, whatever its rank.
pub(crate) fn compare(config: &Config, is_new: bool) -> Result<NodeComparison, Failure> {
    ask_own_service(config, COMPARISON_PATH, &is_new.then_some(true))
}

/// Has the service of `config` reload its files.
pub(crate) fn reload(config: &Config) -> Result<(), Failure> {
    if ask_own_service(config, RELOAD_PATH, &())? {
        return Ok(());
    }
    Err(Failure::say("the service cannot reload itself", "send it the signal HUP"))
}

/// Returns the keys of the service of `config`, or `None` if it is not running.
pub(crate) fn loaded_keys(config: &Config) -> Result<Option<LoadedKeys>, Failure> {
    match local_client(config)?.with_timeout(KEYS_TIMEOUT).post_beside_api(KEYS_PATH, &()) {
        Err(ClientError::Unreachable { .. }) => Ok(None),
        answer => Ok(Some(answer?)),
    }
}

/// Returns a backup of everything that the service of `config` has stored, even without a majority.
pub(crate) fn survivor_backup(config: &Config) -> Result<Vec<u8>, Failure> {
    let client = local_client(config)?;
    Ok(client.backup_from(&format!("{}{SURVIVOR_BACKUP_PATH}", client.endpoint.origin()))?)
}

/// Returns a client for the routes that need no admin key, which a node may lack.
fn local_client(config: &Config) -> Result<AdminClient, Failure> {
    let endpoint = own_node(config)?;
    let credential = Credential::Token(Zeroizing::new(LOCAL_CREDENTIAL.to_owned()));
    Ok(AdminClient::with_credential(endpoint, credential))
}

fn ask_own_service<T: DeserializeOwned>(
    config: &Config,
    path: &str,
    body: &impl Serialize,
) -> Result<T, Failure> {
    Ok(local_client(config)?.post_beside_api(path, body)?)
}
