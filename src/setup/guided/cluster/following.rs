//! Gives a member the trusted keys and the files of the node that it follows.
//!
//! The service fetches them. This side chooses each path, takes only settings that name no file, and
//! adds a key only on the administrator's word.

use std::collections::BTreeSet;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Keyring};
use jeton_core::os::durable;
use jeton_core::token::{KeyId, KeyPurpose, TrustedKey, VerifyingKey};
use jeton_openvpn::probe::routes::wait;
use jeton_service::mint::signing::key_files::{self, Place};
use jeton_service::node::config::Config;
use jeton_service::peers::node_files::NodeComparison;

use super::file_changes::{FileChanges, NodePair, with_suffix};
use super::key_changes::{KeyChanges, KeyName, KnownKeys};
use super::settings_file::SettingsEdit;
use crate::client::other_nodes;
use crate::setup::guided::systemd;
use crate::setup::layout::Layout;

/// How long the service may take to use the new files.
const RELOADING: Duration = Duration::from_secs(15);

/// What `jeton setup` changes so that this node equals the others.
pub(crate) struct FollowPlan<'a> {
    layout: &'a Layout,
    config: &'a Config,
    comparison: NodeComparison,
    keyring: Keyring,
    known: KnownKeys,
    keys: KeyChanges,
    files: FileChanges,
    /// Whether the running service lacks what the files have already.
    is_outdated: bool,
}

impl<'a> FollowPlan<'a> {
    /// Compares the files of `config` with those of the other nodes. Trusts no new key yet.
    pub(crate) fn new(layout: &'a Layout, config: &'a Config) -> Result<Self, Failure> {
        let comparison = other_nodes::compare(config)?;
        let keyring = Keyring::load(&config.keys.trusted)?;
        let own = config.file_sources();
        let digests = own.digests(&keyring);

        let reference = comparison.reference.as_ref();
        let differences = reference.map(|node| digests.differences(&node.files.digests));
        let differences = differences.unwrap_or_default();
        let files = reference.map(|reference| {
            FileChanges::new(&NodePair { layout, config, own: &own, reference }, &differences)
        });

        let for_links = keyring.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        let known = KnownKeys {
            own: for_links.map(|(_, trusted)| trusted.key).collect(),
            made_here: made_here(config)?,
            wanted: reference.map(|node| decoded(&node.files.keys)),
            offered: decoded(&comparison.keys),
        };
        Ok(Self {
            layout,
            config,
            keyring,
            keys: known.changes(&[])?,
            known,
            files: files.unwrap_or_default(),
            is_outdated: comparison.trusted != digests.keys
                || comparison.differs && differences.is_empty(),
            comparison,
        })
    }

    /// Plans to trust the keys with `names`, and no other new key.
    pub(crate) fn trust(&mut self, names: &[KeyName]) -> Result<(), Failure> {
        self.keys = self.known.changes(names)?;
        Ok(())
    }

    /// Returns the keys that the followed node trusts, and that wait for the administrator.
    pub(crate) fn unconfirmed_keys(&self) -> &[VerifyingKey] {
        &self.keys.unconfirmed
    }

    /// Returns the address of the node that this one follows.
    pub(crate) fn followed(&self) -> Option<&str> {
        self.comparison.reference.as_ref().map(|node| node.address.as_str())
    }

    /// Returns a sentence for each node that could not be asked.
    pub(crate) fn unanswered(&self) -> &[String] {
        &self.comparison.unanswered
    }

    /// Returns `true` if there are other nodes, and none could be asked. Each node trusts a key.
    pub(crate) fn has_no_answer(&self) -> bool {
        !self.comparison.unanswered.is_empty() && self.comparison.keys.is_empty()
    }

    /// Returns the differences that stay, in sentences.
    pub(crate) fn left(&self) -> Vec<String> {
        let other = self.followed().unwrap_or_default();
        let unconfirmed = self.keys.unconfirmed.iter().map(|key| {
            format!(
                "{other} trusts the key {}, whose links this node refuses. If the key is yours, take \
                 its id from the machine that made it: jeton setup --trust-key ID",
                key.id()
            )
        });
        let only_here = self.keys.only_here.iter().map(|key| {
            let id = key.id();
            format!("The key {id} was made here. On each other node: jeton setup --trust-key {id}")
        });
        let by_hand = self.files.left.iter().map(|text| format!("{text} Make them equal by hand."));
        unconfirmed.chain(only_here).chain(by_hand).collect()
    }

    pub(crate) fn steps(&self) -> Vec<String> {
        let other = self.followed().unwrap_or_default();
        let added = self.keys.add.iter().map(|key| {
            format!("trust the key {} for links\n  (SHA-256 {})", key.id(), key.sha256())
        });
        let removed = self.keys.remove.iter().map(|key| {
            format!("refuse the links of the key {}, which {other} does not trust", key.id())
        });

        let mut steps: Vec<_> = added.chain(removed).chain(self.files.steps.clone()).collect();
        if !steps.is_empty() || self.is_outdated {
            steps.push("reload jeton".to_owned());
        }
        steps
    }

    /// Carries out the plan, and checks that the running service has taken it.
    pub(crate) fn carry_out(&self) -> Result<(), Failure> {
        let settings = &self.files.settings;
        let edit = (!settings.is_empty()).then(|| SettingsEdit::new(self.config, settings));
        let edit = edit.transpose()?;
        self.keys.add.iter().try_for_each(|key| self.add_key(key))?;
        self.files.write_files()?;
        edit.iter().try_for_each(SettingsEdit::write)?;
        for (path, _) in self.keyring.iter().filter(|(_, one)| self.keys.remove.contains(&one.key))
        {
            // A name that does not end in `.pem` is ignored.
            let renamed = durable::rename(path, &with_suffix(path, ".old"));
            renamed.map_err(Failure::cannot("rename", path, "run this as root"))?;
        }

        if self.layout.service && systemd::is_running() && systemd::is_active("jeton") {
            systemd::run(&["reload"], &["jeton"])?;
        } else {
            other_nodes::reload(self.config)?;
        }
        self.wait_for_service()
    }

    fn add_key(&self, key: &VerifyingKey) -> Result<(), Failure> {
        let dir = self.config.keys.trusted.join(KeyPurpose::Profile.as_str());
        let path = dir.join(format!("{}.pem", key.id()));
        // The service would refuse all keys if an admin key had the same id.
        let trusted = self.keyring.iter().map(|(path, one)| (path.to_owned(), *one));
        let new = (path.clone(), TrustedKey { purpose: KeyPurpose::Profile, key: *key });
        Keyring::new(trusted.chain([new]))?;

        let written = durable::create_dirs(&dir, 0o755).and_then(|()| {
            durable::write_new(&path, 0o644, keyring::encode_public(key).as_bytes())
        });
        written.map_err(Failure::cannot("write", &path, "run this as root"))
    }

    fn wait_for_service(&self) -> Result<(), Failure> {
        let kept = self.known.own.iter().filter(|key| !self.keys.remove.contains(key));
        let keys: BTreeSet<_> = kept.chain(&self.keys.add).map(|key| key.sha256()).collect();
        let may_differ = !self.left().is_empty() || self.trusts_more();
        let is_done = || {
            other_nodes::compare(self.config)
                .is_ok_and(|now| now.trusted == keys && (may_differ || !now.differs))
        };
        wait(RELOADING, is_done);
        if is_done() {
            return Ok(());
        }
        Err(Failure::say(
            "the files are written, but the service still differs from the other nodes",
            "its log says why it refuses them; see also `jeton config check`",
        ))
    }

    /// Returns `true` if this node will trust a key that the followed node lacks.
    fn trusts_more(&self) -> bool {
        let Some(wanted) = &self.known.wanted else { return false };
        let mut all = self.known.own.iter().chain(&self.keys.add);
        all.any(|key| !wanted.contains(key) && !self.keys.remove.contains(key))
    }
}

fn decoded<'a>(pems: impl IntoIterator<Item = &'a String>) -> Vec<VerifyingKey> {
    let mut keys = Vec::new();
    for key in pems.into_iter().filter_map(|pem| keyring::decode_public(pem).ok()) {
        if !keys.contains(&key) {
            keys.push(key);
        }
    }
    keys
}

/// Returns the ids of the private keys on this machine, the retired ones included.
fn made_here(config: &Config) -> Result<Vec<KeyId>, Failure> {
    let signing = config.keys.signing.as_deref().filter(|dir| dir.exists());
    let files = key_files::list(&config.keys.trusted, signing)?;
    let private = files.iter().filter(|file| file.place != Place::Trusted).map(|file| file.id);
    let of_service = config.admin.signing_key.as_deref().and_then(keyring::purpose_and_id);
    Ok(private.chain(of_service.map(|(_, id)| id)).flatten().collect())
}
