//! Chooses the key that signs, and reads it.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, KeyringError, SigningKeys};
use jeton_core::token::{KeyId, KeyPurpose, SigningKey};

use super::key_files::{self, KeyFile};
use crate::keys::passphrase::Passphrase;

/// Reads the signing key for `purpose` with `id` in `directory`, or without an id the newest one.
pub fn load(
    directory: &Path,
    purpose: KeyPurpose,
    id: Option<KeyId>,
    passphrase: &Passphrase,
) -> Result<SigningKey, Failure> {
    Ok(passphrase.or_typed(|passphrase| match id {
        Some(id) => by_id(directory, purpose, id, passphrase),
        None => newest(directory, purpose, passphrase),
    })?)
}

/// Reads only the key with this id, because others may have other passphrases.
fn by_id(
    directory: &Path,
    purpose: KeyPurpose,
    id: KeyId,
    passphrase: &Passphrase,
) -> Result<SigningKey, KeyringError> {
    let matches = |file: &KeyFile| file.purpose == purpose && file.id == Some(id);
    let file = key_files::signing(directory)?.into_iter().find(matches).ok_or_else(|| {
        KeyringError::NoSigningKey { path: directory.into(), purpose, id: Some(id) }
    })?;
    keyring::read_private(&file.path, passphrase.as_str())
}

/// Reads the newest signing key for `purpose`. Never asks for a passphrase.
pub fn newest(
    directory: &Path,
    purpose: KeyPurpose,
    passphrase: &Passphrase,
) -> Result<SigningKey, KeyringError> {
    let keys = SigningKeys::load_for(directory, &[purpose], passphrase.as_str())?;
    let chosen = keys.choose(purpose, None)?;
    Ok(SigningKey::from_seed(&chosen.key.dangerous_seed()))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use jeton_core::keyring::write_new;

    use super::*;
    use crate::keys::file::load as load_file;

    fn directories() -> (tempfile::TempDir, PathBuf, PathBuf) {
        let root = tempfile::tempdir().unwrap();
        let trusted = root.path().join("trusted");
        let signing = root.path().join("signing");
        (root, trusted, signing)
    }

    #[test]
    fn loads_a_key_by_id_and_by_file() {
        let (_root, trusted, signing) = directories();
        let key = SigningKey::from_seed(&[1; 32]);
        let id = key.verifying_key().id();
        let pair = write_new(&trusted, &signing, KeyPurpose::Profile, &key, None).unwrap();
        for requested in [None, Some(id)] {
            let found =
                load(&signing, KeyPurpose::Profile, requested, &Passphrase::none()).unwrap();
            assert_eq!(found.verifying_key().id(), id);
        }
        let found = load_file(&pair.private, KeyPurpose::Profile, &Passphrase::none()).unwrap();
        assert_eq!(found.verifying_key().id(), id);
    }

    #[test]
    fn a_missing_key_is_reported_with_its_purpose() {
        let (_root, trusted, signing) = directories();
        let key = SigningKey::from_seed(&[3; 32]);
        write_new(&trusted, &signing, KeyPurpose::Profile, &key, None).unwrap();
        let missing = load(&signing, KeyPurpose::Admin, None, &Passphrase::none()).unwrap_err();
        let hint = missing.hint();
        assert!(hint.contains("`jeton key new --purpose admin` makes one"), "{hint}");
        assert!(hint.contains("directory admin of `keys.trusted`"), "{hint}");
        assert!(hint.contains("reload the service"), "{hint}");
    }

    #[test]
    fn refuses_a_key_for_another_purpose() {
        let (_root, trusted, signing) = directories();
        let key = SigningKey::from_seed(&[2; 32]);
        let pair = write_new(&trusted, &signing, KeyPurpose::Admin, &key, None).unwrap();
        let id = Some(key.verifying_key().id());
        let refused =
            load(&signing, KeyPurpose::Profile, id, &Passphrase::none()).unwrap_err().to_string();
        assert!(refused.contains("no profile signing key"), "{refused}");
        assert!(refused.contains("`jeton key new --purpose profile`"), "{refused}");
        let refused =
            load_file(&pair.private, KeyPurpose::Profile, &Passphrase::none()).unwrap_err();
        assert!(refused.to_string().contains("is a key for admin links"), "{refused}");
    }
}
