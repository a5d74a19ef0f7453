//! Key files on disk: checks who else can read or change them, and writes them durably.

use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use zeroize::Zeroizing;

use crate::os::{durable, input, platform};
use crate::text::encoding::{self, EncodingError};
use crate::token::{SigningKey, VerifyingKey};

use super::file::binary_format;
use super::{
    FILE_LEN_MAX, KeyFileError, KeyringError, decode_any_private, decode_private, decode_public,
};

/// Any access by group or others.
const OTHERS: u32 = 0o077;

/// Any access by others, and any by the group but reading.
const MORE_THAN_GROUP_READ: u32 = 0o037;

/// Write access by group or others.
const OTHERS_WRITE: u32 = 0o022;

/// Reads the private key in `path`.
///
/// # Errors
///
/// [`KeyringError`] if others can access the file ([`is_private`]), or if it is not a key that
/// `passphrase` decrypts.
pub fn read_private(path: &Path, passphrase: Option<&str>) -> Result<SigningKey, KeyringError> {
    let text = read_secret(path)?;
    decode_private(&file_text(path, &text)?, passphrase).map_err(|source| bad_file(path, source))
}

/// Reads the private key in `path`, of any algorithm, and returns its DER.
///
/// # Errors
///
/// As [`read_private`].
pub fn read_any_private(
    path: &Path,
    passphrase: Option<&str>,
) -> Result<Zeroizing<Vec<u8>>, KeyringError> {
    let bytes = read_secret(path)?;
    let text = encoding::decode_pem(&bytes).map_err(|error| {
        if error == EncodingError::Der {
            bad_file(path, binary_format(&bytes))
        } else {
            io_error("read", path)(error.into())
        }
    })?;
    decode_any_private(&text, passphrase).map_err(|source| bad_file(path, source))
}

fn read_secret(path: &Path) -> Result<Zeroizing<Vec<u8>>, KeyringError> {
    read(path, |file| {
        let (owner, mode) = platform::owner_and_mode(file).map_err(io_error("read", path))?;
        if is_private_for(owner, mode) { Ok(()) } else { Err(KeyringError::Exposed(path.into())) }
    })
}

/// Reads the public key in `path`, which only its owner may write to.
pub(super) fn read_public(path: &Path) -> Result<VerifyingKey, KeyringError> {
    let text = read(path, |file| check_writable(path, file))?;
    decode_public(&file_text(path, &text)?).map_err(|source| bad_file(path, source))
}

/// Returns `true` if a file may contain a secret: only its owner can access it, or it is root's and
/// a group can read it. Services get their keys so from packages and from Kubernetes, and
/// PostgreSQL accepts the same.
#[must_use]
pub fn is_private(file: &Metadata) -> bool {
    platform::owner_and_mode(file).is_ok_and(|(owner, mode)| is_private_for(owner, mode))
}

const fn is_private_for(owner: u32, mode: u32) -> bool {
    mode & OTHERS == 0 || owner == 0 && mode & MORE_THAN_GROUP_READ == 0
}

/// Lists the `.pem` files in `directory`, sorted.
///
/// # Errors
///
/// [`KeyringError`] if the directory cannot be read, or if group or others can write to it.
pub fn list(directory: &Path) -> Result<Vec<PathBuf>, KeyringError> {
    let metadata = fs::metadata(directory).map_err(io_error("read", directory))?;
    check_writable(directory, &metadata)?;
    let entries = fs::read_dir(directory).map_err(io_error("read", directory))?;
    let mut paths = Vec::new();
    for entry in entries {
        let name = entry.map_err(io_error("read", directory))?.file_name();
        if !name.as_encoded_bytes().starts_with(b".") && name.as_encoded_bytes().ends_with(b".pem")
        {
            paths.push(directory.join(name));
        }
    }
    paths.sort();
    Ok(paths)
}

/// Returns the modification time of `path`.
pub(super) fn modified(path: &Path) -> Result<SystemTime, KeyringError> {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    modified.map_err(io_error("read", path))
}

/// Creates `directory` and its parents with `mode`. An existing one stays as it is.
pub(super) fn create_directory(directory: &Path, mode: u32) -> Result<(), KeyringError> {
    durable::create_dirs(directory, mode).map_err(io_error("create", directory))
}

/// Writes a new file with `mode` durably. Rejects an existing file.
pub(super) fn write_new_file(path: &Path, mode: u32, text: &str) -> Result<(), KeyringError> {
    durable::write_new(path, mode, text.as_bytes()).map_err(|error| {
        if error.kind() == io::ErrorKind::AlreadyExists {
            KeyringError::Exists(path.into())
        } else {
            io_error("write", path)(error)
        }
    })
}

/// Moves `from` to `to` durably. `to` must not exist.
pub(super) fn move_file(from: &Path, to: &Path) -> Result<(), KeyringError> {
    if to.symlink_metadata().is_ok() {
        return Err(KeyringError::Exists(to.into()));
    }
    durable::rename(from, to).map_err(io_error("move", from))
}

/// Reads a whole file if `check` accepts its owner and mode. They are those of the open file, so
/// replacing the file in between has no effect.
fn read(
    path: &Path,
    check: impl Fn(&Metadata) -> Result<(), KeyringError>,
) -> Result<Zeroizing<Vec<u8>>, KeyringError> {
    // Opening a named pipe would wait for a writer.
    let failed = io_error("read", path);
    if !fs::metadata(path).map_err(&failed)?.is_file() {
        return Err(KeyringError::NotAFile(path.into()));
    }
    let file = File::open(path).map_err(&failed)?;
    check(&file.metadata().map_err(&failed)?)?;
    input::opened(&file, FILE_LEN_MAX).map_err(|error| {
        if error.kind() == io::ErrorKind::FileTooLarge {
            KeyringError::TooLarge(path.into())
        } else {
            failed(error)
        }
    })
}

fn check_writable(path: &Path, file: &Metadata) -> Result<(), KeyringError> {
    let (_owner, mode) = platform::owner_and_mode(file).map_err(io_error("read", path))?;
    if mode & OTHERS_WRITE == 0 { Ok(()) } else { Err(KeyringError::Writable(path.into())) }
}

/// Returns the content of the key file `path` as text. Accepts a byte order mark, any line ending,
/// and the UTF-16 that PowerShell's `>` writes.
#[doc(hidden)]
pub fn file_text(path: &Path, bytes: &[u8]) -> Result<Zeroizing<String>, KeyringError> {
    encoding::to_utf8(bytes).and_then(|utf8| encoding::decode(&utf8)).map_err(|error| {
        // Other bytes than text are more likely a key in another format than in another encoding.
        if matches!(error, EncodingError::NotUtf8 { .. }) {
            bad_file(path, KeyFileError::Pem)
        } else {
            io_error("read", path)(error.into())
        }
    })
}

fn bad_file(path: &Path, source: KeyFileError) -> KeyringError {
    KeyringError::File { path: path.into(), source }
}

/// Returns a function that adds the action and the path to a system error.
pub(super) fn io_error(action: &'static str, path: &Path) -> impl Fn(io::Error) -> KeyringError {
    move |source| KeyringError::Io { action, path: path.into(), source }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn refuses_to_write_an_existing_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let refused = write_new_file(file.path(), 0o600, "a key").unwrap_err();
        assert_matches!(refused, KeyringError::Exists(_));
    }

    #[test]
    fn a_group_may_read_the_secrets_of_root() {
        for (owner, mode, is_private) in [
            (1_000, 0o600, true),
            (1_000, 0o400, true),
            (1_000, 0o640, false),
            (0, 0o640, true),
            (0, 0o440, true),
            (0, 0o660, false),
            (0, 0o650, false),
            (0, 0o644, false),
        ] {
            assert_eq!(is_private_for(owner, 0o100_000 | mode), is_private, "{owner} {mode:o}");
        }
    }
}
