//! Asks the service that runs on this machine what it has found.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use jeton_core::keyring::SigningKeys;
use jeton_core::token::KeyPurpose;
use jeton_service::api::node::NodeFindings;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::client::AdminClient;

/// How long to wait for the node. A node that hangs must not hold up the check of its files.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// Returns what the node that runs here has found, if it can be asked without a passphrase.
pub(super) fn ask(config: &Config) -> Option<NodeFindings> {
    if !config.admin.socket.exists() {
        return None;
    }
    SigningKeys::load(config.keys.dir_to_sign_with(KeyPurpose::Admin).ok()?, None).ok()?;
    let node = AdminClient::open(config, None, &PassphraseArgs::default()).ok()?;

    let (sender, receiver) = mpsc::channel();
    thread::Builder::new()
        .spawn(move || sender.send(node.get::<NodeFindings>("status").ok()).is_ok())
        .ok()?;
    receiver.recv_timeout(ANSWER_WITHIN).ok()?
}
