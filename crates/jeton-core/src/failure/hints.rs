//! What to do about each error of a token, a key file and a server's configuration.

use std::io::ErrorKind;

use super::Failure;
use crate::keyring::{KeyFileError, KeyringError};
use crate::profile::server::option_list::ServerError;
use crate::token::{ClaimsError, KeyPurpose, VerifyError};

impl From<VerifyError> for Failure {
    fn from(error: VerifyError) -> Self {
        let hint = match error {
            VerifyError::TooLong | VerifyError::Base64 | VerifyError::TooShort => {
                "it may be cut off: copy the whole link again from where it was sent"
            }
            VerifyError::Version(_) => {
                "another version of jeton minted it, or it is not a link of jeton"
            }
            VerifyError::UnknownKey(_) => {
                "it was minted with a key that is not trusted here; a service with these keys \
                 answers `token not found`"
            }
            VerifyError::Signature => "it was cut off, altered or forged: do not trust its content",
            VerifyError::Claims(ClaimsError::Time) => {
                "the clock of the machine that minted it is wrong"
            }
            VerifyError::Claims(_) => {
                "it may be cut off: copy the whole link again. Otherwise it was not minted by jeton"
            }
            VerifyError::KeyPurpose { .. } => {
                "a key signs either links to profiles or admin links, never both"
            }
        };
        Self::new(&error, hint)
    }
}

impl From<KeyringError> for Failure {
    fn from(error: KeyringError) -> Self {
        Self::new(&error, hint(&error))
    }
}

/// Returns the hint if there is no key for `purpose`.
fn no_key(purpose: KeyPurpose) -> String {
    format!(
        "`jeton key list` lists all keys; `jeton key new --purpose {purpose}` makes one: copy its \
         public key into the directory {purpose} of `keys.trusted` on each machine that serves \
         links, and reload the service"
    )
}

fn hint(error: &KeyringError) -> String {
    let hint = match error {
        KeyringError::NoSigningKey { purpose, .. } => return no_key(*purpose),
        KeyringError::File { source: KeyFileError::PassphraseNeeded, .. } => {
            "give the passphrase with --passphrase-file FILE or in the variable JETON_PASSPHRASE, \
             or choose another key with `--key ID`"
        }
        KeyringError::File { source: KeyFileError::WrongPassphrase, .. } => {
            "is it the passphrase of another key? `--key ID` chooses a key, `jeton key list` lists all"
        }
        KeyringError::Io { source, .. } if source.kind() == ErrorKind::PermissionDenied => {
            "run this with sudo, or as the user that owns the keys"
        }
        KeyringError::Io { source, .. } if source.kind() == ErrorKind::NotFound => {
            "`jeton init` creates the directories and first keys; for a node that joined, copy them \
             from another machine; [keys] in the configuration names the directories"
        }
        KeyringError::Io { source, .. } => {
            crate::os::input::remedy(source).unwrap_or("check the disk and the permissions")
        }
        KeyringError::Exposed { .. } | KeyringError::Writable { .. } => {
            "find out who could have read or changed it; after a theft, make a new key and revoke this one"
        }
        KeyringError::NoPrivateKey { .. } => "`jeton key list` lists all keys",
        KeyringError::Ambiguous { .. } => {
            "`--key ID` chooses one, `jeton key retire ID` retires one"
        }
        KeyringError::File { source: KeyFileError::Pem, .. } => {
            "the key itself may be intact: remove blanks at the ends of its lines and any text \
             around the block, restore lost line ends, or copy the file again"
        }
        KeyringError::File { .. }
        | KeyringError::NotAFile { .. }
        | KeyringError::TooLarge { .. }
        | KeyringError::NoPurpose { .. }
        | KeyringError::Duplicate { .. }
        | KeyringError::Exists { .. } => {
            "move the file out of the key directories; `jeton key new` makes a new key"
        }
    };
    hint.to_owned()
}

impl From<ServerError> for Failure {
    fn from(error: ServerError) -> Self {
        let hint = match &error {
            ServerError::File(_) | ServerError::Include { .. } if error.is_permission_denied() => {
                "run this with sudo, or as the user of the server"
            }
            ServerError::File(_) | ServerError::NotAServer(_) => {
                "name the file that the server is started with, such as \
                 /etc/openvpn/server/server.conf"
            }
            ServerError::Include { .. } => {
                "correct that line; if the server starts in another directory, name that with `cd` \
                 above it"
            }
            ServerError::Line(_) => "correct that line",
        };
        Self::new(&error, hint)
    }
}
