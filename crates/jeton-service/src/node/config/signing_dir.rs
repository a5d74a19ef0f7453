//! `[keys]`, and what to do on a machine without private keys.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring::{Keyring, KeyringError};
use jeton_core::token::KeyPurpose;
use jeton_mint::keys::key_files;

use super::document::Settings;

/// The directory, next to `jeton.toml`, with an admin key that only this node trusts. It is separate
/// from the configured directories, because those may be mounted read-only.
pub const NODE_KEY_DIR: &str = "node-key";

/// `[keys]`: the directories of the keys.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Keys {
    /// The public keys that this node trusts, `PURPOSE/ID.pem`.
    pub trusted: PathBuf,
    /// The private keys, `PURPOSE-ID.pem`, on machines that sign.
    pub signing: Option<PathBuf>,
    /// The public half of the key in [`NODE_KEY_DIR`], if that directory exists.
    pub node_trusted: PathBuf,
    /// The private half of that key.
    pub node_signing: PathBuf,
}

impl Keys {
    pub(super) fn read(settings: &mut Settings<'_>) -> Self {
        Self {
            trusted: settings
                .take_path("keys.trusted")
                .unwrap_or_else(|| settings.resolve("keys/trusted")),
            signing: settings.take_path("keys.signing"),
            node_trusted: settings.resolve(NODE_KEY_DIR).join("trusted"),
            node_signing: settings.resolve(NODE_KEY_DIR).join("signing"),
        }
    }

    /// Reads the keys in `keys.trusted`, and this node's own admin key.
    pub fn load_trusted(&self) -> Result<Keyring, KeyringError> {
        let shared = Keyring::load(&self.trusted)?;
        if !self.node_trusted.is_dir() {
            return Ok(shared);
        }
        let own = Keyring::load(&self.node_trusted)?;
        let own = own.iter().filter(|(_, key)| key.purpose == KeyPurpose::Admin);
        Keyring::new(shared.iter().chain(own).map(|(path, key)| (path.to_owned(), *key)))
    }

    /// Returns the directory where private keys are created and retired.
    pub fn signing_dir(&self) -> Result<&Path, Failure> {
        let hint = "set `signing` in [keys], on machines that mint and nowhere else";
        self.signing.as_deref().ok_or_else(|| no_dir(hint))
    }

    /// Returns the directory of the private keys, to sign with a key for `purpose`.
    pub fn dir_to_sign_with(&self, purpose: KeyPurpose) -> Result<&Path, Failure> {
        if purpose == KeyPurpose::Admin && self.node_signing.is_dir() && self.lacks_admin_key() {
            return Ok(&self.node_signing);
        }
        self.signing.as_deref().ok_or_else(|| no_dir(&no_key_here(purpose)))
    }

    /// Returns `true` if `keys.signing` is known to contain no admin key.
    fn lacks_admin_key(&self) -> bool {
        let Some(dir) = self.signing.as_deref().filter(|dir| dir.exists()) else { return true };
        key_files::signing(dir)
            .is_ok_and(|all| all.iter().all(|key| key.purpose != KeyPurpose::Admin))
    }
}

fn no_dir(hint: &str) -> Failure {
    Failure::say("`keys.signing` is not set: there are no private keys on this machine", hint)
}

/// Returns the hint for a machine without private keys, such as a node that joined a cluster.
fn no_key_here(purpose: KeyPurpose) -> String {
    let instead = match purpose {
        KeyPurpose::Profile => {
            "mint on the machine that has the profile key; its links work at every node"
        }
        KeyPurpose::Admin => {
            "run this on a machine that has an admin key; a change applies to all nodes of a cluster"
        }
    };
    format!(
        "{instead}. To do it here, copy {purpose}-*.pem (mode 0600) from keys/signing there into a \
         directory (mode 0700), and set `signing` in [keys] to that directory"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hint_about_a_missing_key_depends_on_its_purpose() {
        let keys = Keys::default();
        let hint = |purpose| keys.dir_to_sign_with(purpose).unwrap_err().hint().to_owned();
        let profile = hint(KeyPurpose::Profile);
        assert!(profile.contains("mint on the machine") && profile.contains("profile-*.pem"));
        let admin = hint(KeyPurpose::Admin);
        assert!(admin.contains("copy admin-*.pem"), "{admin}");
    }
}
