//! The minter of a node that has a signing key.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{KeyPurpose, SigningKey, TrustedKeys as _};
use jeton_mint::Minter;
use jeton_mint::keys::passphrase::{Passphrase, PassphraseArgs};

use crate::node::config::Config;

/// Opens `admin.signing_key`, if it is set, with the passphrase in JETON_PASSPHRASE if it is
/// encrypted. Rejects a key whose tokens `trusted` would reject.
///
/// A node whose key is gone, as after `jeton key retire`, does not mint. It still serves downloads.
pub(super) fn open(
    config: &Config,
    trusted: &Keyring,
    public_url: &PublicUrl,
) -> Result<Option<Minter>, Failure> {
    let Some(path) = &config.admin.signing_key else {
        return Ok(None);
    };
    if is_gone(path) {
        let path = path.display();
        tracing::error!(
            %path,
            "the file in `admin.signing_key` does not exist, so the admin \
             pages and the API cannot mint links"
        );
        return Ok(None);
    }
    let key = read(path, trusted, &PassphraseArgs::default().read()?)?;
    Ok(Some(Minter::new(&key, public_url.clone())))
}

pub(super) fn is_gone(path: &Path) -> bool {
    matches!(path.try_exists(), Ok(false))
}

fn read(path: &Path, trusted: &Keyring, passphrase: &Passphrase) -> Result<SigningKey, Failure> {
    let key = jeton_mint::keys::file::load(path, KeyPurpose::Profile, passphrase)?;
    let id = key.verifying_key().id();
    let is_trusted = trusted.find(id).is_some_and(|known| {
        known.purpose == KeyPurpose::Profile && known.key == *key.verifying_key()
    });
    if is_trusted {
        return Ok(key);
    }
    Err(Failure::say(
        format!(
            "jeton would mint with {}, but does not trust its key {id} for profiles",
            path.display()
        ),
        "copy the public key into the directory `profile` of `keys.trusted`, or change \
         `admin.signing_key`",
    ))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use jeton_core::keyring::{KeyPair, write_new};

    use super::*;

    fn pair(root: &Path, purpose: KeyPurpose, seed: u8) -> KeyPair {
        let key = SigningKey::from_seed(&[seed; 32]);
        write_new(&root.join("trusted"), &root.join("signing"), purpose, &key, None).unwrap()
    }

    fn failure(path: &Path, root: &Path) -> String {
        let trusted = Keyring::load(&root.join("trusted")).unwrap();
        read(path, &trusted, &Passphrase::none()).unwrap_err().to_string()
    }

    #[test]
    fn accepts_a_trusted_profile_key() {
        let root = tempfile::tempdir().unwrap();
        let pair = pair(root.path(), KeyPurpose::Profile, 1);
        let trusted = Keyring::load(&root.path().join("trusted")).unwrap();
        assert!(read(&pair.private, &trusted, &Passphrase::none()).is_ok());
        assert!(failure(Path::new("/nowhere.pem"), root.path()).contains("cannot read"));
        fs::set_permissions(&pair.private, fs::Permissions::from_mode(0o660)).unwrap();
        assert!(failure(&pair.private, root.path()).contains("chmod 600"));
    }

    #[test]
    fn rejects_a_key_for_another_purpose_or_without_trust() {
        let root = tempfile::tempdir().unwrap();
        let admin = pair(root.path(), KeyPurpose::Admin, 1);
        assert!(failure(&admin.private, root.path()).contains("is a key for admin links"));
        // The name of the file does not matter.
        let renamed = root.path().join("signing/mine.pem");
        fs::rename(&admin.private, &renamed).unwrap();
        assert!(failure(&renamed, root.path()).contains("does not trust its key"));
        let untrusted = pair(root.path(), KeyPurpose::Profile, 2);
        fs::remove_file(&untrusted.public).unwrap();
        assert!(failure(&untrusted.private, root.path()).contains("does not trust its key"));
    }
}
