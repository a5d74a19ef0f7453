//! Plans the settings and files that a persistent node with `cluster.peers` is missing.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_net::peers::node_files::{FileContents, InvitationTerms};
use jeton_service::node::config::{ClusterAddresses, Config, LocalSettings};

use super::inheritance::Inheritance;
use crate::cluster::join::contents::{NodeContents, has_link_keys, is_writable};

const HEADER: &str =
    "# Created for a node with `cluster.peers`. JETON_* variables override these settings.\n\n";

/// The directory of a persistent node's `jeton.toml`, and what is to be added to it.
pub(super) struct NodeHome {
    local: LocalSettings,
    pub(super) inherited: Inheritance,
}

impl NodeHome {
    /// Plans the additions, and checks that they are possible. A complete `jeton.toml` gets none.
    pub(super) fn plan(
        local: &LocalSettings,
        terms: &InvitationTerms,
        listener: &ClusterAddresses,
    ) -> Result<Self, Failure> {
        let (config, dir) = (&local.partial, durable::parent(&local.path));
        let is_left_alone = can_serve(config) && (config.file.is_some() || !is_writable(dir));
        let inherited = match config.public_url.clone().filter(|_| is_left_alone) {
            Some(url) => Inheritance::nothing(url),
            None => {
                check_writable(dir)?;
                let mut inherited = Inheritance::new(local, terms, listener)?;
                inherited.set("log.audit", "audit.jsonl");
                inherited
            }
        };
        if !has_link_keys(&config.keys.trusted) {
            check_writable(&config.keys.trusted)?;
        }
        local.complete(&inherited.values)?;
        Ok(Self { local: local.clone(), inherited })
    }

    /// Returns the completed settings, and those of the `sent` files that they refer to.
    pub(super) fn contents(&self, sent: &FileContents) -> Result<NodeContents, Failure> {
        let mut contents = self.inherited.contents(sent)?;
        if !self.inherited.values.is_empty() {
            let (config, text) = self.local.complete(&self.inherited.values)?;
            let is_new = config.file.is_none();
            contents.settings =
                Some(if is_new { [HEADER, text.trim_start()].concat() } else { text });
        }
        Ok(contents)
    }
}

const fn can_serve(config: &Config) -> bool {
    config.has_https() && config.profiles.is_some() && config.cluster.listener.is_some()
}

/// Checks that this user can write to `dir`, or create it.
pub(super) fn check_writable(dir: &Path) -> Result<(), Failure> {
    if is_writable(dir) {
        return Ok(());
    }
    let hint = "let jeton write there, or provide all settings and trusted keys yourself. With the \
                package, join by `jeton setup --join`";
    Err(Failure::say(format!("cannot write to {}", dir.display()), hint))
}
