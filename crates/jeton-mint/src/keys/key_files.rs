//! Lists key files for operators, with their purpose and use.

use std::path::{Path, PathBuf};

use jeton_core::keyring::{self, KeyFileError, Keyring, KeyringError};
use jeton_core::token::{KeyId, KeyPurpose, VerifyingKey};

/// A key file.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct KeyFile {
    /// The id of the key; `None` if it is encrypted and its file name has no id.
    pub id: Option<KeyId>,
    /// The SHA-256 of the public key in hex; `None` if it is encrypted.
    pub sha256: Option<String>,
    /// What the key signs.
    pub purpose: KeyPurpose,
    /// What the file is for.
    pub place: Place,
    /// Whether the key needs a passphrase.
    pub encrypted: bool,
    /// The file.
    pub path: PathBuf,
}

/// What a key file is for.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Place {
    /// A private key that signs.
    Signing,
    /// A public key that verifies.
    Trusted,
    /// A private key that no longer signs.
    Retired,
}

impl Place {
    /// Returns the word that `jeton key list` prints.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Signing => "signing",
            Self::Trusted => "trusted",
            Self::Retired => "retired",
        }
    }
}

/// Lists all key files of the directories of trusted and signing keys, sorted by purpose, place and
/// id.
pub fn list(trusted: &Path, signing: Option<&Path>) -> Result<Vec<KeyFile>, KeyringError> {
    let mut files = public(trusted)?;
    if let Some(signing) = signing {
        files.extend(private(signing, Place::Signing)?);
        let retired = signing.join(keyring::RETIRED);
        if retired.is_dir() {
            files.extend(private(&retired, Place::Retired)?);
        }
    }
    files.sort_by_key(|file| (file.purpose, file.place, file.id));
    Ok(files)
}

/// Lists the signing keys in `directory`.
pub fn signing(directory: &Path) -> Result<Vec<KeyFile>, KeyringError> {
    private(directory, Place::Signing)
}

fn public(directory: &Path) -> Result<Vec<KeyFile>, KeyringError> {
    let ring = Keyring::load(directory)?;
    let file = |(path, trusted): (&Path, &jeton_core::token::TrustedKey)| KeyFile {
        id: Some(trusted.key.id()),
        sha256: Some(trusted.key.sha256()),
        purpose: trusted.purpose,
        place: Place::Trusted,
        encrypted: false,
        path: path.into(),
    };
    Ok(ring.iter().map(file).collect())
}

fn private(directory: &Path, place: Place) -> Result<Vec<KeyFile>, KeyringError> {
    let mut files = Vec::new();
    for path in keyring::list(directory)? {
        // `SigningKeys` reports files without a purpose.
        let Some((purpose, named_id)) = keyring::purpose_and_id(&path) else { continue };
        let key = match keyring::read_private(&path, None) {
            Ok(key) => Some(*key.verifying_key()),
            Err(KeyringError::File { source: KeyFileError::PassphraseNeeded, .. }) => None,
            Err(error) => return Err(error),
        };
        files.push(KeyFile {
            id: key.map_or(named_id, |key| Some(key.id())),
            sha256: key.map(VerifyingKey::sha256),
            purpose,
            place,
            encrypted: key.is_none(),
            path,
        });
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use jeton_core::keyring::{Encryption, retire, write_new};
    use jeton_core::token::SigningKey;

    use super::*;

    #[test]
    fn lists_keys_with_their_place_and_encryption() {
        let root = tempfile::tempdir().unwrap();
        let trusted = root.path().join("trusted");
        let signing = root.path().join("signing");
        let [plain, encrypted, admin] = [1, 2, 3].map(|seed| SigningKey::from_seed(&[seed; 32]));
        let encryption = Encryption { passphrase: "correct horse", salt: [1; 16], iv: [2; 16] };
        write_new(&trusted, &signing, KeyPurpose::Profile, &plain, None).unwrap();
        write_new(&trusted, &signing, KeyPurpose::Profile, &encrypted, Some(&encryption)).unwrap();
        write_new(&trusted, &signing, KeyPurpose::Admin, &admin, None).unwrap();
        retire(&signing, plain.verifying_key().id(), None).unwrap();
        let files = list(&trusted, Some(&signing)).unwrap();
        for file in files.iter().filter(|file| !file.encrypted) {
            let id = file.id.unwrap().to_string();
            let sha256 = file.sha256.clone().unwrap();
            assert!(sha256.len() == 64 && sha256.starts_with(&id), "{sha256}");
        }
        let listed = |key: &SigningKey| -> Vec<_> {
            let id = Some(key.verifying_key().id());
            let of_key = files.iter().filter(|file| file.id == id);
            of_key.map(|file| (file.purpose, file.place, file.encrypted)).collect()
        };
        let profile = KeyPurpose::Profile;
        let admin_purpose = KeyPurpose::Admin;
        assert_eq!(
            listed(&plain),
            [(profile, Place::Trusted, false), (profile, Place::Retired, false)]
        );
        assert_eq!(
            listed(&encrypted),
            [(profile, Place::Signing, true), (profile, Place::Trusted, false)]
        );
        assert_eq!(
            listed(&admin),
            [(admin_purpose, Place::Signing, false), (admin_purpose, Place::Trusted, false)]
        );
    }
}
