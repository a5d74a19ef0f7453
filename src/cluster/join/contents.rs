//! Writes the keys, files and settings that a node is missing. Each write is atomic, and a repeated run
//! completes an interrupted one.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Keyring};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::token::KeyPurpose;
use jeton_core::token::url::PublicUrl;
use jeton_net::peers::node_files::{
    FileContent, FileContents, LINKS_CERTIFICATE, LINKS_KEY, NodeFile, OWN_KEY_PREFIX,
};
use jeton_redeem::ca::self_signed;
use jeton_service::listeners::cluster::TrustedKeyFile;
use jeton_service::node::config::NODE_KEY_DIR;
use rustix::fs::{Access, access};
use zeroize::Zeroizing;

use super::applicant::bad_answer;
use crate::host::layout::Layout;
use crate::init::new_node;
use crate::init::staging::{Staging, write_if_missing};

/// An empty file below `keys.trusted` that exists while only some of the cluster's keys are there.
const KEYS_INCOMPLETE: &str = "profile/.incomplete";

const FULL_OR_FORBIDDEN: &str = "check that the disk is not full and that you may write there";

/// What a node gets besides its ledger and the cluster's trusted keys.
#[derive(Default)]
pub(crate) struct NodeContents {
    /// The files, by their paths relative to the directory of jeton.toml.
    pub(crate) files: BTreeMap<&'static str, Zeroizing<Vec<u8>>>,
    pub(crate) admin_key: Option<AdminKeyPlace>,
    /// The new text of jeton.toml; `None` if that file stays as it is.
    pub(crate) settings: Option<String>,
}

/// Where a node keeps the admin key that only it trusts.
#[derive(Clone, Copy)]
pub(crate) enum AdminKeyPlace {
    /// In `keys`, by which `jeton setup` recognizes the nodes that it has joined.
    WithOtherKeys,
    /// In [`NODE_KEY_DIR`], because the other keys may be mounted read-only.
    Separate,
}

impl NodeContents {
    pub(crate) fn add(&mut self, place: &'static str, text: &str) {
        self.files.insert(place, Zeroizing::new(text.as_bytes().to_vec()));
    }

    /// Adds `file`, which must be among the `sent` ones.
    pub(crate) fn add_sent(&mut self, file: &NodeFile, sent: &FileContents) -> Result<(), Failure> {
        let content = sent.get(file.setting).and_then(FileContent::bytes);
        self.files.insert(file.place, content.ok_or_else(bad_answer)?);
        Ok(())
    }

    /// Adds a self-signed HTTPS certificate for `url`, and its key.
    pub(crate) fn add_self_signed(&mut self, url: &PublicUrl) -> Result<(), Failure> {
        let (certificate, key) = self_signed::create(url.host(), SystemClock.now())
            .map_err(|error| Failure::new(&error, "check the host in `public_url`"))?;
        self.add(LINKS_CERTIFICATE.place, &certificate);
        self.add(LINKS_KEY.place, &key);
        Ok(())
    }

    /// Writes the missing files next to `settings_file`, and then the settings that refer to them.
    /// Returns the paths.
    pub(crate) fn write(&self, settings_file: &Path) -> Result<Vec<PathBuf>, Failure> {
        let dir = durable::parent(settings_file);
        // An interrupted run may have left a certificate without its key. The new key would not match.
        let [certificate, key] = [&LINKS_CERTIFICATE, &LINKS_KEY].map(|file| dir.join(file.place));
        if self.files.contains_key(LINKS_KEY.place) && certificate.exists() && !key.exists() {
            durable::rename(&certificate, &durable::with_suffix(&certificate, ".old"))
                .map_err(Failure::cannot("rename", &certificate, FULL_OR_FORBIDDEN))?;
        }

        let mut paths = Vec::new();
        for (place, content) in &self.files {
            let path = dir.join(place);
            write_if_missing(&path, if path == certificate { 0o644 } else { 0o600 }, content)?;
            paths.push(path);
        }
        match self.admin_key {
            Some(AdminKeyPlace::WithOtherKeys) => write_admin_key(&dir.join("keys"))?,
            Some(AdminKeyPlace::Separate) => add_node_key(dir)?,
            None => {}
        }

        let Some(text) = &self.settings else { return Ok(paths) };
        if settings_file.exists() {
            durable::rewrite(settings_file, text.as_bytes()).map_err(Failure::cannot(
                "add settings to",
                settings_file,
                FULL_OR_FORBIDDEN,
            ))?;
        } else {
            write_if_missing(settings_file, 0o644, text.as_bytes())?;
        }
        paths.push(settings_file.to_owned());
        Ok(paths)
    }
}

/// Writes the cluster's `keys` into the directory `trusted`, unless the node has its own keys for links.
pub(crate) fn add_trusted_keys(trusted: &Path, keys: &[TrustedKeyFile]) -> Result<(), Failure> {
    let marker = trusted.join(KEYS_INCOMPLETE);
    if has_link_keys(trusted) && !marker.exists() {
        return Ok(());
    }
    write_if_missing(&marker, 0o644, b"")?;
    for file in keys {
        let purpose = KeyPurpose::ALL.into_iter().find(|known| known.as_str() == file.purpose);
        let key = keyring::decode_public(&file.pem).ok();
        let (purpose, key) = purpose.zip(key).ok_or_else(bad_answer)?;
        let path = trusted.join(format!("{purpose}/{}.pem", key.id()));
        write_if_missing(&path, 0o644, keyring::encode_public(&key).as_bytes())?;
    }
    let removed = fs::remove_file(&marker).and_then(|()| durable::sync_name(&marker));
    removed.map_err(Failure::cannot("remove", &marker, FULL_OR_FORBIDDEN))
}

/// Creates an admin key that only the node in `dir` trusts, unless it has one or `dir` is read-only.
pub(crate) fn add_node_key(dir: &Path) -> Result<(), Failure> {
    if dir.join(NODE_KEY_DIR).exists() || !is_writable(dir) {
        return Ok(());
    }
    let staging = Staging::begin(&Layout::in_one(dir), &[NODE_KEY_DIR])?;
    write_admin_key(&staging.path(NODE_KEY_DIR))?;
    staging.publish(&[NODE_KEY_DIR])
}

/// Returns `true` unless `trusted` is known to contain no key for links.
pub(crate) fn has_link_keys(trusted: &Path) -> bool {
    trusted.exists() && Keyring::load(trusted).map_or(true, |keys| keys.has(KeyPurpose::Profile))
}

/// Creates an admin key that no other node will trust, in `trusted` and `signing` below `dir`.
pub(crate) fn write_admin_key(dir: &Path) -> Result<(), Failure> {
    let (key, pair) =
        new_node::create_key(&dir.join("trusted"), &dir.join("signing"), KeyPurpose::Admin)?;
    let name = format!("{OWN_KEY_PREFIX}{}.pem", key.verifying_key().id());
    let unwritable = Failure::cannot("rename", &pair.public, "check that the disk is not full");
    durable::rename(&pair.public, &pair.public.with_file_name(name)).map_err(unwritable)
}

/// Returns `true` if this user can write to `dir`, or create it.
pub(crate) fn is_writable(dir: &Path) -> bool {
    let existing = dir.ancestors().find(|one| one.exists()).unwrap_or_else(|| Path::new("."));
    access(existing, Access::WRITE_OK).is_ok()
}
