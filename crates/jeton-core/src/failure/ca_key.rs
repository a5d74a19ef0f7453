//! What to do about each error of the file with a CA's private key.

use std::io::ErrorKind;
use std::path::Path;

use super::Failure;
use crate::keyring::{KeyFileError, KeyringError};
use crate::os::durable;
use crate::text::shell;

impl Failure {
    /// Makes a failure from an `error` of a CA's key.
    pub fn about_ca_key(error: &KeyringError) -> Self {
        Self::new(error, key_hint(error))
    }
}

fn key_hint(error: &KeyringError) -> String {
    let hint = match error {
        KeyringError::File { path, source } => return key_file_hint(path, source),
        KeyringError::Exposed(_) => "find out who could have read it",
        KeyringError::Io { source, .. } if source.kind() == ErrorKind::PermissionDenied => {
            "run this with sudo, or as the owner of the key"
        }
        KeyringError::Io { .. }
        | KeyringError::NotAFile(_)
        | KeyringError::TooLarge(_)
        | KeyringError::Writable(_)
        | KeyringError::NoPurpose { .. }
        | KeyringError::Duplicate { .. }
        | KeyringError::NoSigningKey { .. }
        | KeyringError::NoPrivateKey { .. }
        | KeyringError::Ambiguous { .. }
        | KeyringError::Exists(_) => {
            "check that this path names the file with the CA's private key"
        }
    };
    hint.to_owned()
}

fn key_file_hint(path: &Path, error: &KeyFileError) -> String {
    let hint = match error {
        KeyFileError::PassphraseNeeded => {
            "pass it with --passphrase-file FILE or in the variable JETON_PASSPHRASE"
        }
        KeyFileError::WrongPassphrase => {
            "give the passphrase of this key; if `jeton ca new` needs two, --parent-passphrase-file \
             FILE has the passphrase of the parent CA"
        }
        KeyFileError::Der => return conversion("openssl pkey -inform DER -aes256", path),
        KeyFileError::Pkcs12 => {
            let hint = conversion("openssl pkcs12 -nocerts -aes256", path);
            return format!("{hint}. For an old archive, OpenSSL 3 also needs -legacy");
        }
        KeyFileError::Encryption(_) | KeyFileError::DerivationCost => {
            return conversion("openssl pkey -aes256", path);
        }
        KeyFileError::SeveralKeys => {
            "copy the CA's key into a file of its own; --ca-key FILE names the key of a parent CA"
        }
        KeyFileError::NoKey | KeyFileError::Label { .. } => {
            "find the file with the CA's private key; --ca-key FILE names the key of a parent CA"
        }
        KeyFileError::Pem
        | KeyFileError::DamagedBlock
        | KeyFileError::Malformed
        | KeyFileError::Algorithm(_)
        | KeyFileError::PublicHalf
        | KeyFileError::PublicKey(_) => "copy the file again, or restore it from a backup",
    };
    hint.to_owned()
}

/// Returns the hint to convert `key` with `command`, which writes an encrypted copy beside it.
fn conversion(command: &str, key: &Path) -> String {
    let copy = shell::path(&durable::parent(key).join("ca-converted.key"));
    format!(
        "convert it with `{command} -in {} -out {copy}`, and use that copy: --ca-key {copy} for a \
         parent CA, or `profiles.ca_key` for jeton's own",
        shell::path(key)
    )
}
