//! The temporary file that is to replace another file.
//!
//! A command and a service of jeton may replace the same file at the same time. So each writer locks
//! its temporary file, and passes over a name that is locked. A file without a lock is what a crash
//! has left, and is removed.

use std::ffi::OsStr;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::ops::Deref;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::{input, platform};

/// The most bytes of a name that its temporary name repeats. A name has at most 255.
const STEM_LEN_MAX: usize = 240;

/// The most writers that can replace one file at the same time.
const WRITERS_MAX: u32 = 16;

/// The path of a temporary file that only this writer uses. Dropping it removes the file, unless
/// that was renamed.
#[derive(Debug)]
pub struct StagedFile {
    path: PathBuf,
    /// Open only for reading, so that no process takes this one for a writer after the rename.
    lock: File,
}

impl StagedFile {
    /// Creates an empty file with the mode 0600 beside `path`, and opens it for writing.
    pub(super) fn create_beside(path: &Path) -> io::Result<(Self, File)> {
        for number in 1..=WRITERS_MAX {
            let temporary = temporary_path(path, number)?;
            remove_leftover(&temporary);
            let mut options = platform::open_options(0o600)?;
            let file = match options.write(true).create_new(true).open(&temporary) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
                created => created?,
            };

            // Until the file is locked, another writer may take it for a leftover.
            match Self::claim(temporary) {
                Ok(Some(staged)) if is_at(&file, &staged) => return Ok((staged, file)),
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                Ok(_) | Err(_) => {}
            }
        }
        Err(io::Error::other("all names for a temporary file are taken"))
    }

    /// Locks the file at `path`. Returns `None` if another writer holds it.
    fn claim(path: PathBuf) -> io::Result<Option<Self>> {
        let lock = input::open_regular(&path)?;
        // A file system without locks cannot tell a writer from a leftover.
        if matches!(lock.try_lock(), Err(TryLockError::WouldBlock)) {
            return Ok(None);
        }
        Ok(Some(Self { path, lock }))
    }
}

impl Deref for StagedFile {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.path
    }
}

impl Drop for StagedFile {
    fn drop(&mut self) {
        // After a rename, the name may be that of another writer's file.
        if is_at(&self.lock, &self.path) {
            // The next writer removes a file that stays.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Returns `.NAME.jeton-tmp`, which no administrator chooses and no `*.conf` matches. Further
/// writers get `.NAME.2.jeton-tmp` and so on.
fn temporary_path(path: &Path, number: u32) -> io::Result<PathBuf> {
    let name = path.file_name().ok_or(ErrorKind::InvalidInput)?.as_bytes();
    let stem = name.get(..STEM_LEN_MAX).unwrap_or(name);
    let end = if number == 1 { ".jeton-tmp".to_owned() } else { format!(".{number}.jeton-tmp") };
    Ok(path.with_file_name(OsStr::from_bytes(&[b".", stem, end.as_bytes()].concat())))
}

/// Removes what is at `path`, unless a writer may still use it.
fn remove_leftover(path: &Path) {
    match path.symlink_metadata() {
        Ok(data) if data.is_file() => drop(StagedFile::claim(path.to_owned())),
        // If this fails, the writer takes the next name.
        Ok(_) => _ = fs::remove_file(path),
        Err(_) => {}
    }
}

fn is_at(file: &File, path: &Path) -> bool {
    match (file.metadata(), path.symlink_metadata()) {
        (Ok(open), Ok(named)) => open.dev() == named.dev() && open.ino() == named.ino(),
        (Err(_), _) | (_, Err(_)) => false,
    }
}
