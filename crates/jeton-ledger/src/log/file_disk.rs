//! The real disk: a directory of the file system, closed to group and world.

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt as _, FileExt, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};

use super::{Disk, DiskFile};

const LOCK: &str = "lock";
const FILE_MODE: u32 = 0o600;
const DIR_MODE: u32 = 0o700;

/// The bytes of a removed file that are freed at once.
const FREED_AT_ONCE: u64 = 4 * 1024 * 1024;

/// A directory on disk.
#[derive(Debug)]
pub struct FileDisk {
    dir: PathBuf,
    lock: Option<File>,
}

impl FileDisk {
    /// Returns the disk for `dir`. Reads and creates nothing.
    #[must_use]
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self { dir: dir.into(), lock: None }
    }

    /// Creates the directory (mode 0700) durably. Its parent must exist.
    ///
    /// # Errors
    ///
    /// Any, also if it exists already.
    pub fn create_dir(dir: &Path) -> io::Result<()> {
        DirBuilder::new().mode(DIR_MODE).create(dir)?;
        durable::sync_name(dir)
    }

    /// Makes the names in the directory `from` durable, and renames it durably to `to`.
    ///
    /// # Errors
    ///
    /// Any; the directory may be renamed or not.
    pub fn rename_dir(from: &Path, to: &Path) -> io::Result<()> {
        File::open(from)?.sync_all()?;
        durable::rename(from, to)
    }

    /// Locks the directory for reading until this value is dropped, and changes nothing in it.
    /// Returns `false` if it is locked for writing. A directory that was never locked has no lock
    /// file; it is then read without a lock.
    ///
    /// # Errors
    ///
    /// Any other error.
    pub fn try_lock_shared(&mut self) -> io::Result<bool> {
        let lock = match input::open_regular(&self.path(LOCK)) {
            Ok(lock) => lock,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
            Err(error) => return Err(error),
        };
        let locked = lock.try_lock_shared();
        self.keep(lock, locked)
    }

    /// Creates an empty file, as [`Disk::create`] does.
    pub(crate) fn create_file(&self, name: &str) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(FILE_MODE).open(self.path(name))
    }

    /// Keeps a lock that was taken until this value is dropped.
    fn keep(&mut self, lock: File, locked: Result<(), TryLockError>) -> io::Result<bool> {
        match locked {
            Ok(()) => {
                self.lock = Some(lock);
                Ok(true)
            }
            Err(TryLockError::WouldBlock) => Ok(false),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

impl Disk for FileDisk {
    fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    fn try_lock(&mut self) -> io::Result<bool> {
        let lock = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(false)
            .mode(FILE_MODE)
            .open(self.path(LOCK))?;
        let locked = lock.try_lock();
        self.keep(lock, locked)
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.dir)? {
            // All names in use are UTF-8.
            names.extend(entry?.file_name().into_string());
        }
        Ok(names)
    }

    fn reader(&self, name: &str) -> io::Result<Box<dyn Read>> {
        Ok(Box::new(input::open_regular(&self.path(name))?))
    }

    fn create(&self, name: &str) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(self.create_file(name)?))
    }

    fn open(&self, name: &str, len_max: u64) -> io::Result<Box<dyn DiskFile>> {
        let file = OpenOptions::new().write(true).open(self.path(name))?;
        if file.metadata()?.len() > len_max {
            file.set_len(len_max)?;
        }
        Ok(Box::new(file))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path(from), self.path(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let path = self.path(name);
        let file = OpenOptions::new().write(true).open(&path)?;
        fs::remove_file(path)?;
        free(&file);
        Ok(())
    }

    fn sync_dir(&self) -> io::Result<()> {
        File::open(&self.dir)?.sync_all()
    }
}

/// Frees the space of a removed file in steps. The syncs of all files wait for what a file system
/// frees at once: up to 0.2 s for 400 MB, if it tells the device which blocks are free (`discard`).
fn free(file: &File) {
    // A backup may have another name for the file, as `cp --link` makes it.
    let unnamed = file.metadata().ok().filter(|metadata| metadata.nlink() == 0);
    let mut len = unnamed.map_or(0, |metadata| metadata.len());
    while len > FREED_AT_ONCE {
        len -= FREED_AT_ONCE;
        // What remains is freed when the file is closed.
        let Ok(()) = file.set_len(len).and_then(|()| file.sync_data()) else { return };
    }
}

impl DiskFile for File {
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        // Continues after a short write and after a signal.
        FileExt::write_all_at(self, bytes, offset)
    }

    fn sync_data(&self) -> io::Result<()> {
        Self::sync_data(self)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn reads_back_what_was_written_also_after_a_rename() {
        let dir = tempfile::tempdir().unwrap();
        let disk = FileDisk::new(dir.path());
        let file = disk.create("a").unwrap();
        file.write_all_at(b"0123", 0).unwrap();
        disk.rename("a", "b").unwrap();
        file.write_all_at(b"xy", 1).unwrap();
        file.sync_data().unwrap();
        disk.sync_dir().unwrap();
        assert_eq!(disk.list().unwrap(), ["b"]);
        assert_eq!(disk.read("b", 100).unwrap(), b"0xy3");
        assert_eq!(disk.read("b", 2).unwrap(), b"0x");
        disk.open("b", 9).unwrap().write_all_at(b"-", 0).unwrap();
        assert_eq!(disk.read("b", 100).unwrap(), b"-xy3");
        disk.open("b", 3).unwrap();
        assert_eq!(disk.read("b", 100).unwrap(), b"-xy");
        assert_eq!(disk.open("c", 3).unwrap_err().kind(), io::ErrorKind::NotFound);
        disk.remove("b").unwrap();
        assert_eq!(disk.list().unwrap(), [""; 0]);
    }

    #[test]
    fn a_hard_link_to_a_removed_file_keeps_all_of_it() {
        let dir = tempfile::tempdir().unwrap();
        let disk = FileDisk::new(dir.path());
        disk.create_file("a").unwrap().set_len(3 * FREED_AT_ONCE).unwrap();
        fs::hard_link(disk.path("a"), disk.path("backup")).unwrap();
        disk.remove("a").unwrap();
        assert_eq!(fs::metadata(disk.path("backup")).unwrap().len(), 3 * FREED_AT_ONCE);
    }

    #[test]
    fn a_long_file_is_removed_at_once_and_freed_in_steps() {
        let dir = tempfile::tempdir().unwrap();
        let disk = FileDisk::new(dir.path());
        let file = disk.create_file("long").unwrap();
        file.set_len(2 * FREED_AT_ONCE + 1).unwrap();
        disk.remove("long").unwrap();
        assert_eq!(disk.list().unwrap(), [""; 0]);
        assert_eq!(file.metadata().unwrap().len(), 1);
    }

    #[test]
    fn a_sync_reaches_the_system() {
        // Neither of these can be synced.
        let (_reader, writer) = io::pipe().unwrap();
        let pipe = File::from(std::os::fd::OwnedFd::from(writer));
        DiskFile::sync_data(&pipe).unwrap_err();
        FileDisk::new("/nonexistent").sync_dir().unwrap_err();
    }

    #[test]
    fn creates_files_and_directories_closed_to_group_and_world() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("log");
        FileDisk::create_dir(&dir).unwrap();
        FileDisk::create_dir(&dir).unwrap_err();
        let mut disk = FileDisk::new(&dir);
        disk.create("a").unwrap();
        assert!(disk.try_lock().unwrap());
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode(&dir), DIR_MODE);
        assert_eq!(mode(&dir.join("a")), FILE_MODE);
        assert_eq!(mode(&dir.join(LOCK)), FILE_MODE);
    }

    #[test]
    fn a_shared_lock_excludes_writers_and_creates_no_file() {
        let dir = tempfile::tempdir().unwrap();
        let disk = || FileDisk::new(dir.path());
        assert!(disk().try_lock_shared().unwrap());
        assert_eq!(disk().list().unwrap(), [""; 0]);
        let mut writer = disk();
        assert!(writer.try_lock().unwrap());
        assert!(!disk().try_lock_shared().unwrap());
        drop(writer);
        let (mut one, mut two) = (disk(), disk());
        assert!(one.try_lock_shared().unwrap() && two.try_lock_shared().unwrap());
        drop(one);
        assert!(!disk().try_lock().unwrap());
        drop(two);
        assert!(disk().try_lock().unwrap());
    }

    #[test]
    fn the_lock_is_exclusive_until_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let mut first = FileDisk::new(dir.path());
        let mut second = FileDisk::new(dir.path());
        assert!(first.try_lock().unwrap());
        assert!(!second.try_lock().unwrap());
        drop(first);
        assert!(second.try_lock().unwrap());
    }
}
