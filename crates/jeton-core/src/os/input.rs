//! The one way to read a file that an operator or another program wrote.
//!
//! Each read has a limit. An error is an [`io::Error`] without the path, like those of
//! [`std::fs::read`], and never has a byte of the file.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::{fmt, mem};

use thiserror::Error;
use zeroize::Zeroizing;

use super::copies;
use crate::text::encoding::{self, EncodingError};

/// The most bytes of a key, a certificate with its chain, a request or a password. The roots of
/// all public authorities together have a quarter of it.
pub const KEY_MAX: usize = 1 << 20;

/// The most bytes of a file of settings, such as `jeton.toml` or the VPN server's.
pub const SETTINGS_MAX: usize = 1 << 20;

/// The most bytes of a list with an entry for each user, certificate or connection. A revocation
/// list of this size has more than a million entries.
pub const LIST_MAX: usize = 64 << 20;

/// Maximum size in bytes of a PKI's `index.txt`, which is enough for well over 100,000 certificates.
pub const INDEX_MAX: usize = 16 << 20;

/// The first buffer for an input of unknown length, in bytes.
const BUFFER_LEN: usize = 8 << 10;

/// An input is longer than its limit.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub struct OverLimit {
    /// The limit, in bytes.
    pub len_max: usize,
}

impl fmt::Display for OverLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.len_max {
            len if len % (1 << 20) == 0 => write!(f, "larger than the limit of {} MiB", len >> 20),
            len => write!(f, "larger than the limit of {len} bytes"),
        }
    }
}

/// Opens a file, or the copy that root keeps of it for the service.
pub fn open(path: &Path) -> io::Result<File> {
    File::open(copies::locate(path))
}

/// Opens a file in a directory that a less trusted user can write to. Refuses a symbolic link and
/// anything else that is not a regular file, and never waits for the writer of a pipe.
#[cfg(feature = "system")]
pub fn open_regular(path: &Path) -> io::Result<File> {
    open_without_waiting(path, rustix::fs::OFlags::NOFOLLOW)
}

/// The core has no flags for `open`, so its check is not atomic.
#[cfg(all(unix, not(feature = "system")))]
pub fn open_regular(path: &Path) -> io::Result<File> {
    if !path.symlink_metadata()?.is_file() {
        return Err(io::Error::other("is not a regular file"));
    }
    File::open(path)
}

#[cfg(feature = "system")]
fn open_without_waiting(path: &Path, flags: rustix::fs::OFlags) -> io::Result<File> {
    use rustix::fs::{Mode, OFlags};
    use rustix::io::Errno;

    let flags = flags | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let file = match rustix::fs::open(path, flags, Mode::empty()) {
        Err(Errno::LOOP) => return Err(io::Error::other("is a symbolic link, not a regular file")),
        opened => File::from(opened?),
    };
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("is not a regular file"));
    }
    Ok(file)
}

/// Reads a file as [`bytes`] does, with the checks of [`open_regular`].
#[cfg(feature = "system")]
pub fn regular(path: &Path, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    opened(&open_regular(path)?, len_max)
}

/// Reads a regular file that may be behind a symbolic link, and never waits for a pipe. If a less
/// trusted user controls the link, the caller must not show or store what it cannot verify.
#[cfg(feature = "program")]
pub fn regular_or_linked(path: &Path, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    opened(&open_without_waiting(&copies::locate(path), rustix::fs::OFlags::empty())?, len_max)
}

/// Reads a file unchanged. The bytes are wiped when they are dropped.
///
/// # Errors
///
/// An error of the system, or [`ErrorKind::FileTooLarge`] above `len_max` bytes.
pub fn bytes(path: &Path, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    opened(&open(path)?, len_max)
}

/// Reads a text in UTF-8. The result has no byte order mark, and LF for each CRLF and CR.
///
/// # Errors
///
/// Those of [`bytes`], or [`ErrorKind::InvalidData`] with the line and the remedy for another
/// encoding.
pub fn text(path: &Path, len_max: usize) -> io::Result<String> {
    let file = open(path)?;
    checked_len(&file, len_max)?;
    let bytes = start(file, len_max)?;
    if bytes.len() > len_max {
        return Err(over_limit(len_max));
    }
    Ok(mem::take(&mut *encoding::decode(&bytes)?))
}

/// Reads a text as [`text`] does. It is wiped when it is dropped.
///
/// # Errors
///
/// Those of [`text`].
pub fn secret(path: &Path, len_max: usize) -> io::Result<Zeroizing<String>> {
    Ok(encoding::decode(&bytes(path, len_max)?)?)
}

/// Reads a file in PEM as [`secret`] does, but the text around its blocks may have any encoding.
///
/// # Errors
///
/// Those of [`bytes`], or [`ErrorKind::InvalidData`] for UTF-16, for DER, and for PEM that has
/// lost its line ends.
pub fn pem(path: &Path, len_max: usize) -> io::Result<Zeroizing<String>> {
    Ok(encoding::decode_pem(&bytes(path, len_max)?)?)
}

/// Reads a file that is already open, as [`bytes`] does.
///
/// # Errors
///
/// Those of [`bytes`].
pub fn opened(file: &File, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    let len = checked_len(file, len_max)?;
    read(file, if len == 0 { BUFFER_LEN } else { len + 1 }, len_max)
}

/// Reads a stream to its end, such as stdin, as [`bytes`] does.
///
/// # Errors
///
/// Those of [`bytes`].
pub fn stream(input: impl Read, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    read(input, BUFFER_LEN, len_max)
}

/// Reads up to `len_max` bytes that are not secret, and one more, which shows that the input is
/// longer. The caller refuses such an input, and can name the cause from its start.
///
/// # Errors
///
/// An error of the system.
#[expect(clippy::disallowed_methods, reason = "this is the reader with a limit")]
pub fn start(input: impl Read, len_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let len = u64::try_from(len_max).unwrap_or(u64::MAX).saturating_add(1);
    input.take(len).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns what to do about `error`, if the content of a file caused it.
#[must_use]
pub fn remedy(error: &io::Error) -> Option<&'static str> {
    let cause = error.get_ref()?;
    let wrong_file = cause.is::<OverLimit>().then_some("check that this is the right file");
    wrong_file.or_else(|| cause.downcast_ref::<EncodingError>().map(|error| error.remedy()))
}

/// Returns the length that the system knows, which is 0 for a pipe.
fn checked_len(file: &File, len_max: usize) -> io::Result<usize> {
    let len = usize::try_from(file.metadata()?.len()).ok();
    len.filter(|len| *len <= len_max).ok_or_else(|| over_limit(len_max))
}

/// Returns `len` zeros, which are wiped when they are dropped.
///
/// # Errors
///
/// [`ErrorKind::OutOfMemory`], where an ordinary allocation would abort the process.
pub fn buffer(len: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(len).map_err(|_| ErrorKind::OutOfMemory)?;
    bytes.resize(len, 0);
    Ok(bytes.into())
}

/// Grows the buffer itself, because `read_to_end` would leave copies that are not wiped.
fn read(mut input: impl Read, first_len: usize, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    let buffer_max = len_max.saturating_add(1);
    let mut bytes = buffer(first_len.min(buffer_max))?;
    let mut len = 0;
    while len <= len_max {
        if len == bytes.len() {
            let mut larger = buffer(len.saturating_mul(2).min(buffer_max))?;
            larger.split_at_mut(len).0.copy_from_slice(&bytes);
            bytes = larger;
        }
        match input.read(bytes.split_at_mut(len).1) {
            Ok(0) => {
                bytes.truncate(len);
                return Ok(bytes);
            }
            Ok(more) => len += more,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Err(over_limit(len_max))
}

fn over_limit(len_max: usize) -> io::Error {
    io::Error::new(ErrorKind::FileTooLarge, OverLimit { len_max })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_up_to_the_limit_and_no_further() {
        for len in [0, 1, BUFFER_LEN - 1, BUFFER_LEN, BUFFER_LEN + 1, 100_000] {
            let content: Vec<u8> = (0..=250).cycle().take(len).collect();
            assert_eq!(*stream(content.as_slice(), len).unwrap(), content);
            let error = stream(content.as_slice().chain(&b"x"[..]), len).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::FileTooLarge);
        }
        let endless = stream(io::repeat(b'a'), KEY_MAX).unwrap_err();
        assert_eq!(endless.to_string(), "larger than the limit of 1 MiB");
    }

    #[test]
    fn a_lack_of_memory_is_an_error() {
        let error = read(io::empty(), usize::MAX, usize::MAX).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::OutOfMemory);
    }

    #[cfg(all(feature = "system", target_os = "linux"))]
    #[test]
    fn refuses_links_pipes_and_directories_where_a_regular_file_is_expected() {
        let dir = tempfile::tempdir().unwrap();
        let [file, link, pipe] = ["file", "link", "pipe"].map(|name| dir.path().join(name));
        std::fs::write(&file, "text").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        rustix::fs::mkfifoat(rustix::fs::CWD, &pipe, 0o600.into()).unwrap();

        assert_eq!(*regular(&file, KEY_MAX).unwrap(), b"text");
        for path in [&link, &pipe, dir.path()] {
            let error = regular(path, KEY_MAX).unwrap_err();
            assert!(error.to_string().ends_with("not a regular file"), "{error}");
        }
    }

    #[test]
    fn a_wrong_encoding_has_a_line_and_a_remedy() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"a\r\nB\xfcro\n").unwrap();
        let error = text(file.path(), KEY_MAX).unwrap_err();
        assert_eq!(error.to_string(), "line 2 is not UTF-8: save it as UTF-8");
        assert!(remedy(&error).unwrap().contains("iconv"));
        assert_eq!(bytes(file.path(), 7).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }
}
