//! Runs an ephemeral node: joins under a new identity, follows the voters, and joins again if needed.

use std::collections::BTreeSet;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::random;
use jeton_core::token::KeyPurpose;
use jeton_net::peers::node_files::{InvitationTerms, SharedItems};
use jeton_service::listeners::cluster::JoiningMachine;
use jeton_service::node::Node;
use jeton_service::node::config::{ClusterAddresses, Config, LocalSettings};
use jeton_service::node::handle::NodeHandle;
use jeton_service::node::signals::{Hangup, Signals};
use tokio::time::sleep;

use super::inheritance::Inheritance;
use super::scratch::{ScratchDir, TRUSTED};
use super::{peers, waiting};
use crate::cluster::join::applicant::{Admitted, Applicant, public_url};
use crate::cluster::node_settings::forget_local_proxy;

/// All nodes learn of a change at once. Each waits for a random part of this time before it restarts,
/// so that the others keep serving.
const RESTARTS_SPREAD_OVER: Duration = Duration::from_secs(10);

/// The local settings that give a node private keys of users, or the means to create them.
const SENSITIVE: [&str; 3] = ["profiles.ca_key", "profiles.pki", "profiles.root"];

const LEDGER: &str = "ledger";

/// The only file that a node does not read again while it runs.
const LOGO: &str = "share.logo";

/// Serves until a stop signal.
pub(crate) async fn serve_ephemeral(
    local: &LocalSettings,
    signals: &mut Signals,
) -> Result<(), Failure> {
    let mut key_limit = None;
    loop {
        let dir = ScratchDir::new()?;
        let Some((listener, admitted, items)) = waiting::keep_trying(local, signals, apply).await?
        else {
            return Ok(());
        };
        if SENSITIVE.iter().any(|name| local.sets(name)) {
            key_limit.get_or_insert_with(|| items.keys.clone());
        }
        let home = EphemeralHome { local, listener, dir, key_limit: key_limit.as_ref() };
        home.write_keys(&items)?;
        let config = home.write_files(&items)?;
        admitted.write_ledger(&config.ledger.dir).await?;
        tracing::info!(node_id = %admitted.node_id, "joined the cluster");

        let node = Box::pin(Node::open(config.clone())).await?;
        let following = Box::pin(home.follow_cluster(node.handle(), config, items));
        if signals.serve(node, Hangup::Reloads, following).await?.is_none() {
            return Ok(());
        }
    }
}

/// Checks that the cluster's settings work here, and then has the cluster admit this node.
fn apply(
    local: &LocalSettings,
    listener: &ClusterAddresses,
) -> Result<(ClusterAddresses, Admitted, SharedItems), Failure> {
    let (line, terms) = peers::invitation(local)?;
    local.complete(&Inheritance::new(local, &terms, listener)?.values)?;
    let url = public_url(&terms)?;

    let machine = Some(JoiningMachine::Ephemeral);
    let applicant = Applicant {
        line: &line,
        address: &listener.address,
        wants_files: true,
        machine,
        is_by_secret: true,
    };
    let admitted = applicant.apply()?;

    // Without admin keys, the node opens no admin listener.
    let keys =
        admitted.welcome.trusted.iter().filter(|key| key.purpose == KeyPurpose::Profile.as_str());
    let keys = keys.map(|key| key.pem.clone()).collect();
    let supplies = admitted.supplies()?;
    let mut items = SharedItems { settings: terms.settings, files: supplies.files.clone(), keys };
    forget_local_proxy(&mut items.settings, &url);
    if let Some(voters) = &supplies.voters {
        items.follow(voters);
    }
    Ok((listener.clone(), admitted, items))
}

/// The files and settings of an ephemeral node, for as long as it has one identity.
struct EphemeralHome<'a> {
    local: &'a LocalSettings,
    listener: ClusterAddresses,
    dir: ScratchDir,
    /// On a node with [`SENSITIVE`] settings, the keys that it trusted when its process started. It
    /// trusts no others, or a stolen node could pose as the voters and mint itself any profile.
    key_limit: Option<&'a BTreeSet<String>>,
}

impl EphemeralHome<'_> {
    /// Keeps the node up to date, and returns when it has to join again.
    async fn follow_cluster(&self, node: NodeHandle, config: Config, items: SharedItems) {
        tokio::select! {
            _ = node.removed() => {
                tracing::warn!("joining again: this node was removed");
            }
            () = node.without_leader() => {
                let address = self.listener.address.as_str();
                tracing::warn!(address, "joining again: no leader reaches this node");
            }
            () = self.follow_voters(node.clone(), config, items) => {
                tracing::info!("joining again to apply the voters' new settings");
            }
        }
    }

    /// Reloads the node after each change at the voters. Returns if a change needs a restart.
    async fn follow_voters(
        &self,
        mut node: NodeHandle,
        mut config: Config,
        mut items: SharedItems,
    ) {
        let mut needs_restart = false;
        while !needs_restart {
            let mut new = items.clone();
            new.follow(&node.changed_voter_files().await);
            if new == items {
                continue;
            }
            match self.write_keys(&new).and_then(|()| self.write_files(&new)) {
                Ok(changed) => {
                    let (reloaded, left_over) = config.reloaded_with(&changed);
                    needs_restart =
                        !left_over.is_empty() || new.files.get(LOGO) != items.files.get(LOGO);
                    (config, items) = (reloaded, new);
                }
                Err(failure) => {
                    let (error, hint) = (failure.reason(), failure.hint());
                    tracing::error!(error, hint, "cannot follow the voters");
                    items.keys = new.keys;
                }
            }
            // Reload even after an error, so that a key which the voters have dropped stops working.
            node.reload_with(config.clone());
        }
        let [share] = random::bytes().unwrap_or_default();
        sleep(RESTARTS_SPREAD_OVER * u32::from(share) / u32::from(u8::MAX)).await;
    }

    fn write_keys(&self, items: &SharedItems) -> Result<(), Failure> {
        let mut keys = items.keys.clone();
        keys.retain(|key| self.key_limit.is_none_or(|limit| limit.contains(key)));
        if keys != items.keys {
            tracing::warn!("restart this node to trust the voters' new signing key");
        }
        self.dir.write_keys(&keys)
    }

    /// Writes the files of `items`, and returns the configuration that uses them.
    fn write_files(&self, items: &SharedItems) -> Result<Config, Failure> {
        let (settings, files) = (items.settings.clone(), items.files.keys().cloned().collect());
        let terms = InvitationTerms { settings, files, ..InvitationTerms::default() };
        let mut inherited = Inheritance::new(self.local, &terms, &self.listener)?;
        for file in inherited.files() {
            inherited.set_path(file.setting, &self.dir.path(file.place));
        }
        inherited.set_path("keys.trusted", &self.dir.path(TRUSTED));
        inherited.set_path("ledger.dir", &self.dir.path(LEDGER));
        inherited.set("admin.listen", "off");
        // Only a leader uses this setting, so a change must not restart the node.
        inherited.values.remove("cluster.voters");

        let (config, _) = self.local.complete(&inherited.values)?;
        for (place, content) in inherited.contents(&items.files)?.files {
            self.dir.write(place, &content)?;
        }
        Ok(config)
    }
}
