//! Files and directories that survive a power failure: each function returns once what it did is on
//! the disk, names included.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

#[cfg(feature = "program")]
pub use self::replacing::{replace, rewrite, update, write_beside, write_beside_like};
use super::platform;
#[cfg(feature = "program")]
pub use super::staged_file::StagedFile;

/// Creates `dir` and the missing directories above it with `mode`. An existing one stays as it is.
pub fn create_dirs(dir: &Path, mode: u32) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    create_dirs(parent(dir), mode)?;
    match platform::create_dir(dir, mode) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        // Another process may have created it, and may not have synced it yet.
        Ok(()) | Err(_) => sync_name(dir),
    }
}

/// Writes a new file with `mode`. Removes it if it could not be written completely.
///
/// # Errors
///
/// [`io::ErrorKind::AlreadyExists`], or any other.
pub fn write_new(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
    fill(create(path, mode)?, path, bytes)
}

fn create(path: &Path, mode: u32) -> io::Result<File> {
    platform::open_options(mode)?.write(true).create_new(true).open(path)
}

/// Writes the new `file` at `path`, or removes it.
fn fill(mut file: File, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let written = file.write_all(bytes).and_then(|()| file.sync_all());
    if written.is_err() {
        // The first error is the one to report.
        let _ = fs::remove_file(path);
    }
    written.and_then(|()| sync_name(path))
}

/// Renames a file or directory, and replaces a file named `to`.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    // The new name first: a crash in between may leave both names, never none.
    sync_name(to)?;
    sync_name(from)
}

/// Syncs the file or directory at `path`, everything below it, and its name.
#[cfg(feature = "system")]
pub fn sync_tree(path: &Path) -> io::Result<()> {
    sync_contents(path)?;
    sync_name(path)
}

#[cfg(feature = "system")]
fn sync_contents(path: &Path) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            sync_contents(&entry?.path())?;
        }
    } else if !metadata.is_file() {
        // Opening a pipe would wait, and opening a socket fails.
        return Ok(());
    }
    File::open(path)?.sync_all()
}

/// Syncs the directory that holds the name of `path`. Does nothing on Windows, where
/// [`File::open`] cannot open a directory.
pub fn sync_name(path: &Path) -> io::Result<()> {
    if cfg!(windows) { Ok(()) } else { File::open(parent(path))?.sync_all() }
}

/// Returns the directory that holds the name of `path`.
pub fn parent(path: &Path) -> &Path {
    // The parent of a bare name is the empty path.
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}

/// Returns `path` with `suffix` appended to its last component.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Replaces files so that a reader gets the old file or the whole new one.
#[cfg(feature = "program")]
mod replacing {
    use std::fs::{File, Metadata, Permissions};
    use std::io::{self, ErrorKind};
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
    use std::path::Path;

    use rustix::fs::{XattrFlags, fgetxattr, flistxattr, fsetxattr};

    use super::{StagedFile, fill, rename};
    use crate::os::{acl, input};

    /// Replaces or creates a file of jeton's own, with exactly `mode`.
    pub fn replace(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
        rename(&write_beside(path, mode, bytes)?, path)
    }

    /// Replaces a file and keeps its owner and permissions, or creates it with `mode`. Refuses a
    /// symbolic link.
    pub fn update(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
        match input::open_regular(path) {
            Ok(old) => rename(&write_beside_like(path, &old, bytes)?, path),
            Err(error) if error.kind() == ErrorKind::NotFound => replace(path, mode, bytes),
            Err(error) => Err(error),
        }
    }

    /// Replaces an existing file as [`update`] does. A symbolic link stays, and leads to the new
    /// file.
    pub fn rewrite(path: &Path, bytes: &[u8]) -> io::Result<()> {
        update(&path.canonicalize()?, 0o600, bytes)
    }

    /// Writes the file that is to replace the one at `path` by a [`rename`].
    pub fn write_beside(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<StagedFile> {
        stage(path, bytes, |new| new.set_permissions(Permissions::from_mode(mode)))
    }

    /// Does what [`write_beside`] does, with the owner, mode, ACL and SELinux label of `old`.
    ///
    /// Only root can give a file away. Another user becomes the owner of a file that everyone can
    /// read, and gets an error for any other file, because its readers could lose their access.
    pub fn write_beside_like(path: &Path, old: &File, bytes: &[u8]) -> io::Result<StagedFile> {
        let data = old.metadata()?;
        let is_public = data.mode() & 0o444 == 0o444;
        stage(path, bytes, |new| {
            match copy_owner(&data, new) {
                Err(error) if error.kind() == ErrorKind::PermissionDenied && is_public => {}
                result => result?,
            }
            copy_labels(old, new);
            acl::copy(old, new)?;
            new.set_permissions(data.permissions())
        })
    }

    /// Makes no system call that is needless or must fail: the service's unit forbids `fchown`.
    fn copy_owner(old: &Metadata, new: &File) -> io::Result<()> {
        let own = new.metadata()?;
        if own.uid() == old.uid() && own.gid() == old.gid() {
            return Ok(());
        }
        if own.uid() != old.uid() && own.uid() != 0 {
            return Err(ErrorKind::PermissionDenied.into());
        }
        fchown(new, Some(old.uid()), Some(old.gid()))
    }

    /// Copies the SELinux label and the attributes of users, as far as the system allows.
    fn copy_labels(old: &File, new: &File) {
        let mut names = vec![0_u8; acl::ATTRIBUTE_LEN_MAX];
        let len = flistxattr(old, names.as_mut_slice()).unwrap_or(0);
        names.truncate(len);

        let mut value = vec![0; acl::ATTRIBUTE_LEN_MAX];
        for name in names.split(|byte| *byte == 0) {
            if (name == b"security.selinux" || name.starts_with(b"user."))
                && let Ok(len) = fgetxattr(old, name, value.as_mut_slice())
            {
                // If the policy forbids this, the file has the label of its directory.
                let _ = fsetxattr(new, name, value.split_at(len).0, XattrFlags::empty());
            }
        }
    }

    /// `permit` gets the open file, because the owner of the directory could replace the path by a
    /// symbolic link.
    fn stage(
        path: &Path,
        bytes: &[u8],
        permit: impl FnOnce(&File) -> io::Result<()>,
    ) -> io::Result<StagedFile> {
        let (staged, file) = StagedFile::create_beside(path)?;
        permit(&file)?;
        fill(file, &staged, bytes)?;
        Ok(staged)
    }
}

#[cfg(test)]
#[cfg(feature = "program")]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, chown, symlink};
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::thread;

    use super::*;
    use crate::os::acl::Acl;

    fn names(dir: &Path) -> Vec<String> {
        let entries = fs::read_dir(dir).unwrap();
        let mut names: Vec<_> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn keeps_a_draft_and_removes_its_own_leftover() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["server.conf", "server.conf.new", ".server.conf.jeton-tmp"] {
            fs::write(dir.path().join(name), "old").unwrap();
        }
        rewrite(&dir.path().join("server.conf"), b"new").unwrap();
        assert_eq!(names(dir.path()), ["server.conf", "server.conf.new"]);
        assert_eq!(fs::read(dir.path().join("server.conf.new")).unwrap(), b"old");
    }

    #[test]
    fn leaves_no_temporary_file_after_a_failure() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("taken")).unwrap();
        replace(&dir.path().join("taken"), 0o600, b"new").unwrap_err();
        assert_eq!(names(dir.path()), ["taken"]);
    }

    #[test]
    fn a_rewritten_file_keeps_its_link_owner_mode_and_acl() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("n".repeat(255));
        let link = dir.path().join("link");
        update(&path, 0o664, b"old").unwrap();
        symlink(&path, &link).unwrap();
        if rustix::process::geteuid().is_root() {
            chown(&path, Some(4712), Some(4713)).unwrap();
        }
        let acl = || Acl::read(&path, &path.metadata().unwrap());
        acl().set(&path, 4711, 0).unwrap();
        let before = acl();

        update(&link, 0o600, b"new").unwrap_err();
        rewrite(&link, b"new").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o664);
        assert_eq!(acl(), before);
        assert_eq!(acl().entry_of(4711), Some(0));
    }

    #[test]
    fn a_file_that_replaces_another_one_is_never_open_to_others() {
        let dir = tempfile::tempdir().unwrap();
        let is_replaced = AtomicBool::new(false);
        thread::scope(|scope| {
            let watcher = scope.spawn(|| {
                while !is_replaced.load(Ordering::Relaxed) {
                    if let Ok(new) = fs::metadata(dir.path().join(".key.jeton-tmp")) {
                        assert_eq!(new.mode() & 0o777, 0o600);
                    }
                }
            });
            // Long enough for the other thread to see it.
            let replaced = replace(&dir.path().join("key"), 0o600, &vec![0; 1 << 24]);
            is_replaced.store(true, Ordering::Relaxed);
            replaced.unwrap();
            watcher.join().unwrap();
        });
    }

    #[test]
    fn two_writers_of_one_file_keep_their_own_content() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("crl.pem");
        let first = write_beside(&path, 0o644, b"first").unwrap();
        let second = write_beside(&path, 0o644, b"second").unwrap();
        rename(&first, &path).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"first");

        // The third writer takes the name that the first has given up.
        let third = write_beside(&path, 0o644, b"third").unwrap();
        drop(first);
        assert_eq!(names(dir.path()), [".crl.pem.2.jeton-tmp", ".crl.pem.jeton-tmp", "crl.pem"]);
        rename(&second, &path).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"second");
        drop(third);
        assert_eq!(names(dir.path()), ["crl.pem"]);
    }
}
