//! Reads this node's files, to compare them or to pass them on.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Keyring};
use jeton_core::os::{durable, input};
use jeton_core::token::KeyPurpose;
use zeroize::Zeroizing;

use super::catalog::{self, CA_CERTIFICATE, NodeFile};
use super::digests::{CertificateDigest, FileDigest, NodeDigests, SettingValues};
use super::messages::{
    FileContent, FileContents, InvitationSecrets, InvitationTerms, MemberFiles, SecretSettings,
};
use super::settings::needs_restart;

/// A trusted key whose file has a name with this start is for this node only. No new node gets it.
pub const OWN_KEY_PREFIX: &str = "this-node-";

/// Returns `true` if the trusted key in `file` is for this node only.
pub fn is_own_key(file: &Path) -> bool {
    file.file_name().is_some_and(|name| name.to_string_lossy().starts_with(OWN_KEY_PREFIX))
}

/// The settings of a node, and the paths of its files.
#[derive(Clone, Debug, Default)]
pub struct FileSources {
    /// The path of `jeton.toml`.
    pub config_file: Option<PathBuf>,
    pub files: Vec<(&'static NodeFile, PathBuf)>,
    /// The settings that a new node gets.
    pub copied: SettingValues,
    /// The settings as [`NodeDigests`] has them, with `null` in place of each file's SHA-256.
    pub compared: SettingValues,
    /// The HTTPS certificate that the service presents.
    pub certificate: Option<CertificateDigest>,
    /// The paths that hold the keys of users, or belong to those, by setting.
    pub to_copy: BTreeMap<String, String>,
    pub has_server: bool,
    pub has_private_keys: bool,
    pub is_ephemeral: bool,
    /// Whether each device gets a certificate from jeton's CA.
    pub needs_signer: bool,
    pub secret_settings: Option<SecretSettings>,
}

impl FileSources {
    pub fn path(&self, file: &NodeFile) -> Option<&Path> {
        self.files.iter().find(|(known, _)| *known == file).map(|(_, path)| path.as_path())
    }

    /// Returns what is in effect after a service with these sources has reloaded the `new` ones.
    pub fn reloaded(&self, mut new: Self) -> Self {
        for (values, running) in
            [(&mut new.copied, &self.copied), (&mut new.compared, &self.compared)]
        {
            values.retain(|name, _| !needs_restart(name));
            values.extend(running.clone().into_iter().filter(|(name, _)| needs_restart(name)));
        }
        new
    }

    /// Returns the digests of the files as they are now, and of the trusted `keys`.
    pub fn digests(&self, keys: &Keyring) -> NodeDigests {
        let is_compared =
            |file: &NodeFile| file.is_in_profiles() || self.compared.contains_key(file.setting);
        let compared = || self.files.iter().filter(|(file, _)| is_compared(file));
        let (mut files, mut settings) = (BTreeMap::new(), self.compared.clone());
        for (file, path) in compared() {
            let name = file.setting.to_owned();
            let sha256 = read(file, path).ok().map(|content| catalog::digest(&content));
            if file.is_in_profiles() {
                files.insert(name, FileDigest { path: path.display().to_string(), sha256 });
            } else if let Some(sha256) = sha256 {
                settings.insert(name, sha256.into());
            } else {
                // The node reports a file that it cannot read itself.
                settings.remove(&name);
            }
        }

        let for_links = || keys.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        // The time of the directory also shows that a key was removed.
        let key_dirs = for_links().map(|(path, _)| durable::parent(path));
        let paths = compared().map(|(_, path)| path.as_path()).chain(key_dirs);
        let paths = paths.chain(self.config_file.as_deref());
        NodeDigests {
            keys: for_links().map(|(_, trusted)| trusted.key.sha256()).collect(),
            files,
            settings,
            certificate: self.certificate.clone(),
            has_server: self.has_server,
            is_original: self.has_private_keys && !keys.iter().any(|(path, _)| is_own_key(path)),
            is_ephemeral: self.is_ephemeral,
            changed_at: paths.filter_map(changed_at).max().unwrap_or_default(),
            abilities: None,
        }
    }

    /// Returns what another member may fetch. A file that cannot be read is left out.
    pub fn for_member(&self, keys: &Keyring) -> MemberFiles {
        let files = self.passed_on().filter_map(|(file, path)| {
            Some((file.setting.to_owned(), FileContent::new(&read(file, path).ok()?)))
        });
        let for_links = keys.iter().filter(|(_, key)| key.purpose == KeyPurpose::Profile);
        MemberFiles {
            digests: self.digests(keys),
            keys: for_links.map(|(_, trusted)| keyring::encode_public(&trusted.key)).collect(),
            files: files.collect(),
        }
    }

    /// Returns the terms of an invitation with `enclosures`, and the files for the new node.
    pub fn for_new_node(
        &self,
        enclosures: &InvitationSecrets,
    ) -> Result<(InvitationTerms, FileContents), Failure> {
        let ca = self.files.iter().find(|(file, _)| file.title == CA_CERTIFICATE.title);
        let ca = ca.and_then(|(file, path)| read(file, path).ok()).unwrap_or_default();
        let mut terms = InvitationTerms {
            settings: self.copied.clone(),
            ca_certificates: String::from_utf8_lossy(&ca).into_owned(),
            to_copy: self.to_copy.clone(),
            has_ca_key: enclosures.ca_key.is_some(),
            has_test_link: enclosures.test_link.is_some(),
            has_shared_secret: enclosures.shared_secret.is_some(),
            secret_settings: self.secret_settings.clone(),
            ..InvitationTerms::default()
        };

        let mut contents = FileContents::new();
        for (file, path) in self.passed_on() {
            let content = read(file, path).map_err(|error| {
                Failure::say(
                    format!("the inviting node cannot read {}: {error}", path.display()),
                    "run `jeton config check` there. The invitation is still valid",
                )
            })?;
            terms.files.insert(file.setting.to_owned());
            if file.is_secret(&content) {
                terms.secrets.insert(file.setting.to_owned());
            }
            contents.insert(file.setting.to_owned(), FileContent::new(&content));
        }
        Ok((terms, contents))
    }

    fn passed_on(&self) -> impl Iterator<Item = &(&'static NodeFile, PathBuf)> {
        self.files.iter().filter(|(file, _)| file.is_passed_on)
    }
}

fn read(file: &NodeFile, path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    input::regular_or_linked(path, input::KEY_MAX).map(|bytes| file.extract(bytes))
}

fn changed_at(path: &Path) -> Option<u64> {
    let modified = path.metadata().ok()?.modified().ok()?;
    Some(modified.duration_since(UNIX_EPOCH).ok()?.as_secs())
}
