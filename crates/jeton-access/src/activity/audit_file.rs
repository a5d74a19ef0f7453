//! The file of the audit log: one JSON object per line, append-only.
//!
//! It holds names and addresses, so no other user may read it.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, file_access};
use rustix::fs::{Access, OFlags, access};
use thiserror::Error;

/// The path by which messages refer to standard output.
pub(super) const STDOUT: &str = "/dev/stdout";

/// Why the audit log cannot be used.
#[derive(Debug, Error)]
pub enum AuditError {
    /// The file cannot be opened or written.
    #[error("cannot write {path}")]
    Io {
        /// The file, or the directory that it would be created in.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// Other users can access the file.
    #[error("{path} has mode {mode:03o}: other users can access it")]
    Exposed {
        /// The file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The thread that writes the file cannot be started.
    #[error("cannot start a thread for the audit log")]
    Thread(#[source] io::Error),
}

/// Checks that the file at `path` could be opened. Changes nothing.
///
/// # Errors
///
/// [`AuditError`] if others can access the file, or if it cannot be written or created.
pub fn check_audit_log(path: &Path) -> Result<(), AuditError> {
    let metadata = match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return check_directory(path),
        other => other.map_err(|source| io_error(path, source))?,
    };
    reject_exposed(path, &metadata)?;
    let opened = OpenOptions::new()
        .append(true)
        .custom_flags(OFlags::NONBLOCK.bits().cast_signed())
        .open(path);
    opened.map(drop).map_err(|source| io_error(path, source))
}

/// Checks that a file could be created at `path`.
fn check_directory(path: &Path) -> Result<(), AuditError> {
    let dir = durable::parent(path);
    access(dir, Access::WRITE_OK | Access::EXEC_OK).map_err(|error| io_error(dir, error.into()))
}

/// The open file.
#[derive(Debug)]
pub(super) struct AuditFile {
    file: File,
    /// Whether the last line has no end, because a crash or a full disk cut it.
    is_torn: bool,
}

impl AuditFile {
    /// Opens the file at `path`, or creates it with mode 0600.
    ///
    /// # Errors
    ///
    /// As [`check_audit_log`].
    pub(super) fn open(path: &Path) -> Result<Self, AuditError> {
        let error = |source| io_error(path, source);
        let opened = OpenOptions::new().append(true).create(true).mode(0o600).open(path);
        let file = opened.map_err(error)?;
        let metadata = file.metadata().map_err(error)?;
        reject_exposed(path, &metadata)?;
        let is_torn = metadata.is_file() && !ends_with_line(path, metadata.len()).map_err(error)?;
        Ok(Self { file, is_torn })
    }

    /// Uses standard output. Opening it by its path would fail for a socket or another user's pipe.
    pub(super) fn stdout() -> Result<Self, AuditError> {
        let descriptor = io::stdout().as_fd().try_clone_to_owned();
        let descriptor = descriptor.map_err(|source| io_error(Path::new(STDOUT), source))?;
        Ok(Self { file: descriptor.into(), is_torn: false })
    }

    /// Appends whole lines, and leaves in `left` what an error has kept from being written. First
    /// ends a line that an earlier error cut short, so that both stay separate.
    pub(super) fn append(&mut self, left: &mut &[u8]) -> io::Result<()> {
        if self.is_torn {
            self.write(&mut b"\n".as_slice())?;
        }
        self.write(left)
    }

    fn write(&mut self, left: &mut &[u8]) -> io::Result<()> {
        while !left.is_empty() {
            let written = match self.file.write(left) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => written,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            let (done, rest) = left.split_at(written);
            self.is_torn = done.last() != Some(&b'\n');
            *left = rest;
        }
        Ok(())
    }

    /// Makes everything written so far durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }
}

/// Rejects a regular file that other users can access. A pipe to a log collector has its own
/// access control.
fn reject_exposed(path: &Path, metadata: &Metadata) -> Result<(), AuditError> {
    let mode = metadata.mode() & 0o777;
    if metadata.is_file() && !file_access::is_private(path, metadata) {
        return Err(AuditError::Exposed { path: path.to_owned(), mode });
    }
    Ok(())
}

fn ends_with_line(path: &Path, len: u64) -> io::Result<bool> {
    let Some(last) = len.checked_sub(1) else { return Ok(true) };
    let mut byte = [0];
    File::open(path)?.read_exact_at(&mut byte, last)?;
    Ok(byte == *b"\n")
}

fn io_error(path: &Path, source: io::Error) -> AuditError {
    AuditError::Io { path: path.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn creates_private_files_and_rejects_exposed_ones() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        check_audit_log(&path).unwrap();
        assert!(!path.exists(), "the check creates nothing");
        AuditFile::open(&path).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, 0o600);
        check_audit_log(&path).unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o604)).unwrap();
        assert_matches!(check_audit_log(&path), Err(AuditError::Exposed { mode: 0o604, .. }));
        assert_matches!(AuditFile::open(&path), Err(AuditError::Exposed { .. }));
    }

    #[test]
    fn rejects_a_path_that_cannot_be_written() {
        let dir = tempfile::tempdir().unwrap();
        for path in [dir.path().to_owned(), dir.path().join("no/audit.jsonl")] {
            assert_matches!(check_audit_log(&path), Err(AuditError::Io { .. }), "{path:?}");
            assert!(AuditFile::open(&path).is_err(), "{path:?}");
        }
    }

    #[test]
    fn appends_and_ends_a_torn_line_first() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        for (line, expected) in [("a\n", "a\n"), ("b\n", "a\nb\n")] {
            AuditFile::open(&path).unwrap().append(&mut line.as_bytes()).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), expected);
        }
        OpenOptions::new().append(true).open(&path).unwrap().write_all(b"torn").unwrap();
        let mut file = AuditFile::open(&path).unwrap();
        file.append(&mut b"c\n".as_slice()).unwrap();
        file.append(&mut b"d\n".as_slice()).unwrap();
        file.sync().unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "a\nb\ntorn\nc\nd\n");
    }
}
