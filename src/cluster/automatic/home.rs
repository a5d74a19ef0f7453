//! Creates the settings, files and admin key that a persistent node is missing.
//!
//! Nothing that exists is replaced, and the caller creates the ledger last. An interrupted run is
//! therefore finished by the next one.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::os::durable;
use jeton_core::token::KeyPurpose;
use jeton_service::node::config::{ClusterAddresses, Config, LocalSettings, NODE_KEY_DIR};
use jeton_service::peers::node_files::{FileContents, InvitationTerms};
use rustix::fs::{Access, access};

use super::inheritance::Inheritance;
use crate::cluster::join::write_admin_key;
use crate::host::layout::Layout;
use crate::init::staging::{Staging, write_if_missing};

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

    /// Writes the files from the `sent` ones, and then the settings. Returns the paths.
    pub(super) fn write(&self, sent: &FileContents) -> Result<Vec<PathBuf>, Failure> {
        let (file, mut paths) = (&self.local.path, Vec::new());
        for inherited in self.inherited.contents(sent)? {
            let path = durable::parent(file).join(inherited.place);
            write_if_missing(&path, 0o600, &inherited.content)?;
            paths.push(path);
        }
        if self.inherited.values.is_empty() {
            return Ok(paths);
        }

        let (config, text) = self.local.complete(&self.inherited.values)?;
        if config.file.is_some() {
            let unwritable = Failure::cannot("add settings to", file, PROVIDE_ALL);
            durable::rewrite(file, text.as_bytes()).map_err(unwritable)?;
        } else {
            write_if_missing(file, 0o644, format!("{HEADER}{}", text.trim_start()).as_bytes())?;
        }
        paths.push(file.clone());
        Ok(paths)
    }
}

const PROVIDE_ALL: &str =
    "let jeton write there, or provide all settings and trusted keys yourself";

/// Creates an admin key that only the node in `dir` trusts, unless it has one or `dir` is read-only.
pub(super) fn add_node_key(dir: &Path) -> Result<(), Failure> {
    if dir.join(NODE_KEY_DIR).exists() || !is_writable(dir) {
        return Ok(());
    }
    let staging = Staging::begin(&Layout::in_one(dir), &[NODE_KEY_DIR])?;
    write_admin_key(&staging.path(NODE_KEY_DIR))?;
    staging.publish(&[NODE_KEY_DIR])
}

/// Returns `true` unless `trusted` is known to contain no key for links.
pub(super) fn has_link_keys(trusted: &Path) -> bool {
    trusted.exists() && Keyring::load(trusted).map_or(true, |keys| keys.has(KeyPurpose::Profile))
}

const fn can_serve(config: &Config) -> bool {
    config.has_https() && config.profiles.is_some() && config.cluster.listener.is_some()
}

/// Checks that this user can write to `dir`, or create it.
pub(super) fn check_writable(dir: &Path) -> Result<(), Failure> {
    if is_writable(dir) {
        return Ok(());
    }
    Err(Failure::say(format!("cannot write to {}", dir.display()), PROVIDE_ALL))
}

fn is_writable(dir: &Path) -> bool {
    let existing = dir.ancestors().find(|one| one.exists()).unwrap_or_else(|| Path::new("."));
    access(existing, Access::WRITE_OK).is_ok()
}
