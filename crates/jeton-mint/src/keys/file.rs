//! Creates and reads the key files that a command line names.
//!
//! On Unix, only its owner may have access to a private key. On Windows, a key inherits the
//! permissions of its folder, and they are not checked.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Encryption, FILE_LEN_MAX, KeyFileError, Keyring, KeyringError};
use jeton_core::os::{durable, input, random};
use jeton_core::text::encoding;
use jeton_core::token::{KeyPurpose, SigningKey, TrustedKey, VerifyingKey};
use jeton_core::x509::KeySearch;
use zeroize::Zeroizing;

use super::passphrase::{HOW_TO_GIVE, Passphrase};

/// Returns the path of the public key for a private key: `laptop.pub.pem` for `laptop.pem`.
pub fn public_path(private: &Path) -> PathBuf {
    if private.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("pem")) {
        private.with_extension("pub.pem")
    } else {
        durable::with_suffix(private, ".pub.pem")
    }
}

/// Returns the purpose that the name of a key file implies: `admin-*` is an admin key.
pub fn implied_purpose(path: &Path) -> KeyPurpose {
    keyring::purpose_and_id(path).map_or(KeyPurpose::Profile, |(purpose, _id)| purpose)
}

/// Creates a private key in `path`, and its public key in [`public_path`]. Never overwrites a file,
/// and leaves no new file after an error.
pub fn create(path: &Path, encryption: Option<&Encryption<'_>>) -> Result<VerifyingKey, Failure> {
    let key = SigningKey::from_seed(&Zeroizing::new(random::bytes()?));
    let public = *key.verifying_key();
    write_new(path, 0o600, &keyring::encode_private(&key, encryption))?;
    if let Err(failure) = write_new(&public_path(path), 0o644, &keyring::encode_public(&public)) {
        // Remove the private key, or it could be mistaken for the partner of an older public key.
        let _ = fs::remove_file(path);
        return Err(failure);
    }
    Ok(public)
}

fn write_new(path: &Path, mode: u32, text: &str) -> Result<(), Failure> {
    durable::write_new(path, mode, text.as_bytes()).map_err(|error| {
        if error.kind() == ErrorKind::AlreadyExists {
            let hint = "choose another name; nothing was overwritten";
            return Failure::new(&KeyringError::Exists(path.into()), hint);
        }
        Failure::cannot("write", path, "choose a directory that exists and is writable")(error)
    })
}

/// Reads the signing key for `purpose`. Rejects a file whose name begins with another purpose.
pub fn load(
    path: &Path,
    purpose: KeyPurpose,
    passphrase: &Passphrase,
) -> Result<SigningKey, Failure> {
    if let Some((other, _)) = keyring::purpose_and_id(path).filter(|(other, _)| *other != purpose) {
        return Err(Failure::say(
            format!("{} is a key for {other} links", path.display()),
            format!(
                "name a key for {purpose} links, whose file name does not begin with `{other}-`. \
                 On a server, `jeton key list` lists all keys"
            ),
        ));
    }
    let key = passphrase.or_typed(|passphrase| read_private(path, passphrase));
    if let Err(error @ KeyringError::File { source: KeyFileError::WrongPassphrase, .. }) = &key {
        passphrase.check_encoding()?;
        if passphrase.ends_with_blank() {
            let hint = "the passphrase ends with a space or a carriage return, which counts as a \
                        part of it; remove that, or check that this is the right key";
            return Err(Failure::new(error, hint));
        }
    }
    key.map_err(explain)
}

fn read_private(path: &Path, passphrase: &Passphrase) -> Result<SigningKey, KeyringError> {
    if cfg!(unix) {
        match keyring::read_private(path, passphrase.as_str()) {
            // Anyone may read a public key, so report the mix-up instead of the permissions.
            Err(KeyringError::Exposed(_)) if read_public(path).is_ok() => {}
            // The permissions are safe, and `read_text` may be able to repair the text.
            Err(KeyringError::File { source: KeyFileError::Pem, .. }) => {}
            result => return result,
        }
    }
    keyring::decode_private(&read_text(path)?, passphrase.as_str())
        .map_err(|source| KeyringError::File { path: path.into(), source })
}

/// Reads the public key in `path`, or in stdin for `-`. Rejects a private key.
pub fn read_public(path: &Path) -> Result<VerifyingKey, Failure> {
    let text = read_text(path).map_err(explain)?;
    if KeySearch::Anywhere.finds_private_key(text.as_bytes()) {
        return Err(Failure::say(
            format!(
                "{} contains a private key, but this command needs the public key",
                path.display()
            ),
            "use the .pub.pem file from `jeton-mint keygen`, or the output of `openssl pkey -pubout \
             -in FILE`. Keep the private key only on the machine that mints",
        ));
    }
    keyring::decode_public(&text)
        .map_err(|source| explain(KeyringError::File { path: path.into(), source }))
}

/// Reads a directory of trusted keys, or a single public key.
pub fn read_trusted(path: &Path) -> Result<Keyring, Failure> {
    if path.is_dir() {
        return Ok(Keyring::load(path)?);
    }
    let key = TrustedKey { purpose: implied_purpose(path), key: read_public(path)? };
    Ok(Keyring::new([(path.into(), key)])?)
}

/// Reads a key file without the trailing spaces that copying from a terminal can add.
fn read_text(path: &Path) -> Result<Zeroizing<String>, KeyringError> {
    let bytes = if path == Path::new("-") {
        input::stream(io::stdin(), FILE_LEN_MAX)
    } else {
        input::bytes(path, FILE_LEN_MAX)
    };
    let bytes =
        bytes.map_err(|source| KeyringError::Io { action: "read", path: path.into(), source })?;
    let source = match encoding::decode_pem(keyring::file_text(path, &bytes)?.as_bytes()) {
        Ok(text) if text.contains("-----BEGIN") => return Ok(text),
        Ok(_) => KeyFileError::Malformed,
        Err(_) => KeyFileError::Pem,
    };
    Err(KeyringError::File { path: path.into(), source })
}

/// Replaces the default hints that assume the key directories of a server.
#[expect(clippy::wildcard_enum_match_arm, reason = "the default hints fit the other errors")]
fn explain(error: KeyringError) -> Failure {
    let hint = match &error {
        KeyringError::File { source, .. } => match source {
            KeyFileError::Pem => return error.into(),
            KeyFileError::PassphraseNeeded => HOW_TO_GIVE,
            KeyFileError::WrongPassphrase => "check the passphrase, and that this is the right key",
            _ => {
                "`jeton-mint keygen NAME.pem` creates a private key to mint with, and the public \
                  key NAME.pub.pem for the server"
            }
        },
        KeyringError::Io { source, .. }
            if matches!(source.kind(), ErrorKind::PermissionDenied | ErrorKind::InvalidData) =>
        {
            return error.into();
        }
        KeyringError::Io { .. } | KeyringError::NotAFile(_) | KeyringError::TooLarge(_) => {
            "check the path of the key file"
        }
        _ => return error.into(),
    };
    Failure::new(&error, hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_public_key_is_named_after_the_private_key() {
        for (private, public) in [
            ("laptop.pem", "laptop.pub.pem"),
            ("keys/LAPTOP.PEM", "keys/LAPTOP.pub.pem"),
            ("laptop", "laptop.pub.pem"),
            ("vpn.example.com", "vpn.example.com.pub.pem"),
        ] {
            assert_eq!(public_path(Path::new(private)), Path::new(public));
        }
    }
}
