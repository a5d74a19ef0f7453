//! Reads the files of a source, with a size limit. Contents are wiped after use.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::ProfileError;
use crate::os::file_version::FileVersion;
use crate::os::{copies, input};
use crate::text::encoding::{self, EncodingError};
use crate::token::UserName;

/// The most bytes that a profile may have before its download adds a name and a key: the OpenVPN 3
/// core rejects more than 262,144.
///
/// Source: openvpn3, `openvpn/client/cliconstants.hpp`, `MAX_PROFILE_SIZE`.
pub(super) const PROFILE_LEN_MAX: usize = 260_000;

/// Maximum size in bytes of any file of a source. The largest is `index.txt`.
const FILE_LEN_MAX: usize = input::INDEX_MAX;

/// Reads the text file at `path` and normalizes it as [`normalize`] does.
///
/// # Errors
///
/// [`ProfileError::Io`] if it cannot be read or is not a regular file,
/// [`ProfileError::FileTooLong`] above 16 MiB, [`ProfileError::Encoding`].
pub(super) fn read_text(path: &Path) -> Result<Zeroizing<String>, ProfileError> {
    let bytes = read_up_to(path, FILE_LEN_MAX)?;
    // A file of PEM has nothing to say outside of its blocks.
    let is_pem =
        ["crt", "key", "pem"].iter().any(|end| path.extension().is_some_and(|own| own == *end));
    let text = if is_pem { encoding::decode_pem(&bytes) } else { normalize(&bytes) };
    text.map_err(|error| wrong_encoding(path, error))
}

/// Reads a profile or a template as [`read_text`] does, up to 1 MiB.
pub(super) fn read_options(path: &Path) -> Result<Zeroizing<String>, ProfileError> {
    normalize(&read_up_to(path, input::SETTINGS_MAX)?).map_err(|error| wrong_encoding(path, error))
}

/// Reads the text file at `path` unchanged, for a format in which a missing last line feed means
/// that the file is truncated.
pub(super) fn read_text_verbatim(path: &Path) -> Result<String, ProfileError> {
    let bytes = read_bytes(path)?;
    let text = std::str::from_utf8(&bytes).map(str::to_owned);
    text.map_err(|_| ProfileError::NotUtf8 { path: path.to_owned() })
}

/// Reads a file of a source unchanged.
pub(super) fn read_bytes(path: &Path) -> Result<Zeroizing<Vec<u8>>, ProfileError> {
    read_up_to(path, FILE_LEN_MAX)
}

pub(super) fn wrong_encoding(path: &Path, error: EncodingError) -> ProfileError {
    ProfileError::Encoding { path: path.to_owned(), source: error.into() }
}

/// Returns `bytes` as text without a byte order mark and with a plain line feed after each line.
/// A closing tag loses the blanks around it, which only OpenVPN 2 takes.
pub(super) fn normalize(bytes: &[u8]) -> Result<Zeroizing<String>, EncodingError> {
    let text = encoding::decode_options(bytes)?;
    // The capacity suffices, so no reallocation leaves an unwiped copy.
    let mut normal = Zeroizing::new(String::with_capacity(text.len() + 1));
    for line in text.lines() {
        // `cat` leaves the mark of each file that it joins.
        let line = line.strip_prefix('\u{feff}').unwrap_or(line);
        let tag = Some(line.trim_ascii()).filter(|tag| tag.starts_with("</") && tag.ends_with('>'));
        normal.extend([tag.unwrap_or(line), "\n"]);
    }
    Ok(normal)
}

/// The metadata of the files behind a profile: which of them exist, and the inode, length and
/// change time of each. If two fingerprints are equal, no file was replaced, edited, added or
/// removed in between.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Fingerprint(Vec<Option<FileVersion>>);

/// Returns the fingerprint of the files at `paths`, in their order.
pub(super) fn fingerprint(paths: &[PathBuf]) -> Fingerprint {
    Fingerprint(paths.iter().map(|path| FileVersion::read(path)).collect())
}

/// Returns the user names that, with `suffix`, are names in `directory`. Names that no token can
/// contain are left out, and so are those that [`is_listable`] refuses.
pub(super) fn file_stems(directory: &Path, suffix: &str) -> Result<Vec<UserName>, ProfileError> {
    let io = |source| ProfileError::Io { path: directory.to_owned(), source };
    let mut users = Vec::new();
    for entry in fs::read_dir(copies::locate_entry(directory)).map_err(io)? {
        let name = entry.map_err(io)?.file_name();
        let stem = name.to_str().and_then(|name| name.strip_suffix(suffix));
        users.extend(stem.and_then(|stem| UserName::new(stem).ok()).filter(is_listable));
    }
    Ok(users)
}

/// Returns `false` for the name of a file in which macOS keeps the attributes of another.
pub(super) fn is_listable(user: &UserName) -> bool {
    !user.as_str().starts_with("._")
}

/// Returns the [`file_stems`] for each of `suffixes`, or none if `directory` is unchanged since the
/// call that has set `listed`.
pub(super) fn changed_stems(
    directory: &Path,
    suffixes: &[&str],
    listed: &mut Fingerprint,
) -> Result<Vec<UserName>, ProfileError> {
    let current = fingerprint(&[copies::locate_entry(directory).into_owned()]);
    let mut stems = Vec::new();
    if current != *listed {
        for suffix in suffixes {
            stems.extend(file_stems(directory, suffix)?);
        }
        *listed = current;
    }
    Ok(stems)
}

fn read_up_to(path: &Path, len_max: usize) -> Result<Zeroizing<Vec<u8>>, ProfileError> {
    let io = |source| ProfileError::Io { path: path.to_owned(), source };
    // Checked before opening, because opening a named pipe could block forever.
    if !fs::metadata(copies::locate_entry(path)).map_err(io)?.is_file() {
        return Err(io(io::Error::new(io::ErrorKind::InvalidInput, "not a regular file")));
    }
    input::bytes(path, len_max).map_err(|error| match error.kind() == io::ErrorKind::FileTooLarge {
        true => ProfileError::FileTooLong { path: path.to_owned(), len_max: len_max as u64 },
        false => io(error),
    })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn removes_carriage_returns_and_a_byte_order_mark() {
        let text = normalize("\u{feff}client\r\nremote x 1194".as_bytes()).unwrap();
        assert_eq!(text.as_str(), "client\nremote x 1194\n");
        assert_eq!(normalize(b"").unwrap().as_str(), "");
        assert!(normalize(b"\xff\xfe").is_err());
        assert_eq!(*normalize(b"# \xfc\r<ca>\r </ca> \r").unwrap(), "# ?\n<ca>\n</ca>\n");
    }

    #[test]
    fn lists_a_directory_again_only_after_a_change() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("profiles");
        let mut listed = Fingerprint::default();
        let mut stems = || changed_stems(&root, &[".ovpn"], &mut listed).map(|all| all.len()).ok();
        assert_eq!([stems(), stems()], [None, None]);

        fs::create_dir(&root).unwrap();
        for name in ["ann.ovpn", "._ann.ovpn", "notes.txt"] {
            fs::write(root.join(name), "").unwrap();
        }
        assert_eq!([stems(), stems()], [Some(1), Some(0)]);
    }

    #[test]
    fn a_directory_cannot_be_read_as_a_file() {
        let dir = tempfile::tempdir().unwrap();
        assert_matches!(read_text(dir.path()), Err(ProfileError::Io { .. }));
        assert_matches!(read_text(&dir.path().join("none")), Err(ProfileError::Io { .. }));
    }

    #[test]
    fn creating_editing_or_replacing_a_file_changes_its_fingerprint() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let now = || fingerprint(std::slice::from_ref(&path));
        let missing = now();
        fs::write(&path, "one").unwrap();
        let first = now();
        assert_ne!(first, missing);
        assert_eq!(first, now());
        fs::write(&path, "three").unwrap();
        let longer = now();
        assert_ne!(longer, first);
        // Same length, another inode: editors and `install` replace files like this.
        fs::write(dir.path().join("b"), "seven").unwrap();
        fs::rename(dir.path().join("b"), &path).unwrap();
        assert_ne!(now(), longer);
    }
}
