//! Writes new keys to disk, and retires them.

use std::fs;
use std::path::{Path, PathBuf};

use crate::token::{KeyId, KeyPurpose, SigningKey, TrustedKey};

use super::{
    Encryption, Keyring, KeyringError, SigningKeys, disk, encode_private, encode_public,
    purpose_and_id,
};

/// The directory inside the signing directory for retired keys.
pub const RETIRED: &str = "retired";

/// The files of a new key.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct KeyPair {
    /// The private key file.
    pub private: PathBuf,
    /// The public key file.
    pub public: PathBuf,
}

/// Writes `key` durably: the private half as `<signing>/<purpose>-<keyid>.pem` with mode 0600, then
/// the public half as `<trusted>/<purpose>/<keyid>.pem`. Creates missing directories.
///
/// A crash in between leaves a signing key that is not trusted.
///
/// # Errors
///
/// [`KeyringError::Exists`] if either file exists, [`KeyringError::Duplicate`] if a trusted key has
/// the same id, and the errors of [`Keyring::load`].
pub fn write_new(
    trusted: &Path,
    signing: &Path,
    purpose: KeyPurpose,
    key: &SigningKey,
    encryption: Option<&Encryption<'_>>,
) -> Result<KeyPair, KeyringError> {
    let public = prepare_public(trusted, TrustedKey { purpose, key: *key.verifying_key() })?;
    let private = signing.join(format!("{purpose}-{}.pem", key.verifying_key().id()));
    disk::create_directory(signing, 0o700)?;

    disk::write_new_file(&private, 0o600, &encode_private(key, encryption))?;
    if let Err(error) = disk::write_new_file(&public, 0o644, &encode_public(key.verifying_key())) {
        // Remove the private key, or it would sign links that no node trusts.
        let _ = fs::remove_file(&private);
        return Err(error);
    }
    Ok(KeyPair { private, public })
}

/// Writes a public key durably as `<trusted>/<purpose>/<keyid>.pem`, and returns that path. The
/// service can read it whatever the umask is. Fails as [`write_new`] does.
#[cfg(feature = "program")]
#[doc(hidden)]
pub fn trust(trusted: &Path, key: TrustedKey) -> Result<PathBuf, KeyringError> {
    let public = prepare_public(trusted, key)?;
    crate::os::durable::replace(&public, 0o644, encode_public(&key.key).as_bytes())
        .map_err(disk::io_error("write", &public))?;
    Ok(public)
}

/// Creates the directory for a new public key, checks that its ID is unused, and returns its path.
fn prepare_public(trusted: &Path, key: TrustedKey) -> Result<PathBuf, KeyringError> {
    let directory = trusted.join(key.purpose.as_str());
    disk::create_directory(&directory, 0o755)?;
    let public = directory.join(format!("{}.pem", key.key.id()));
    if public.symlink_metadata().is_ok() {
        return Err(KeyringError::Exists(public));
    }
    Keyring::load(trusted)?.add(public.clone(), key)?;
    Ok(public)
}

/// Moves the private key with this `id` to `<signing>/retired/` and returns its new path. It no
/// longer signs. Its public half must stay trusted until the last of its tokens has expired.
///
/// A file named `<purpose>-<keyid>.pem` is found by its name, so that an encrypted key can be
/// retired without its passphrase. Keys with other names are read with `passphrase`.
///
/// # Errors
///
/// [`KeyringError::NoPrivateKey`] if there is none, [`KeyringError::Exists`] if a retired file has
/// the same name, and the errors of [`SigningKeys::load`].
pub fn retire(
    signing: &Path,
    id: KeyId,
    passphrase: Option<&str>,
) -> Result<PathBuf, KeyringError> {
    let from = find(signing, id, passphrase)?;
    let directory = signing.join(RETIRED);
    disk::create_directory(&directory, 0o700)?;
    let to = directory.join(from.file_name().unwrap_or_default());
    disk::move_file(&from, &to)?;
    Ok(to)
}

fn find(signing: &Path, id: KeyId, passphrase: Option<&str>) -> Result<PathBuf, KeyringError> {
    let has_id = |path: &PathBuf| purpose_and_id(path).is_some_and(|(_, named)| named == Some(id));
    if let Some(path) = disk::list(signing)?.into_iter().find(has_id) {
        return Ok(path);
    }
    SigningKeys::load(signing, passphrase)?
        .iter()
        .find(|stored| stored.key.verifying_key().id() == id)
        .map(|stored| stored.path.clone())
        .ok_or_else(|| KeyringError::NoPrivateKey { path: signing.into(), id })
}
