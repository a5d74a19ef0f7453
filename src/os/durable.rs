//! Files and directories that survive a power failure: each function returns once what it did is on
//! the disk, names included.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use super::platform;

/// Creates `dir` and the missing directories above it with `mode`. An existing one stays as it is.
pub(crate) fn create_dirs(dir: &Path, mode: u32) -> io::Result<()> {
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
pub(crate) fn write_new(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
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

/// Replaces the file at `path`, or creates it, with exactly `mode`. Readers get the old file or the
/// whole new one.
#[cfg(feature = "server")]
pub(crate) fn replace(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
    rename(&write_beside(path, mode, bytes)?, path)
}

/// Replaces a file of the operator's as [`replace`] does. Its owner and all its permissions stay.
#[cfg(feature = "server")]
pub(crate) fn rewrite(path: &Path, bytes: &[u8]) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt as _, fchown};
    let path = path.canonicalize()?;
    let old = path.metadata()?;
    let permit = |file: &File| {
        fchown(file, Some(old.uid()), Some(old.gid()))?;
        super::acl::copy(&path, file)?;
        file.set_permissions(old.permissions())
    };
    rename(&stage(&path, bytes, permit)?, &path)
}

/// Writes the file that is to replace the one at `path` by a [`rename`]. Returns its path.
#[cfg(feature = "server")]
pub(crate) fn write_beside(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<std::path::PathBuf> {
    use std::os::unix::fs::PermissionsExt as _;
    stage(path, bytes, |file| file.set_permissions(fs::Permissions::from_mode(mode)))
}

/// `permit` gets the open file: the owner of the directory could replace the path by a symbolic link.
#[cfg(feature = "server")]
fn stage(
    path: &Path,
    bytes: &[u8],
    permit: impl FnOnce(&File) -> io::Result<()>,
) -> io::Result<std::path::PathBuf> {
    let mut aside = path.to_owned().into_os_string();
    aside.push(".new");
    let aside = Path::new(&aside);
    // An earlier attempt may have left one.
    if let Err(error) = fs::remove_file(aside)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }
    let file = create(aside, 0o600)?;
    permit(&file).inspect_err(|_| _ = fs::remove_file(aside))?;
    fill(file, aside, bytes)?;
    Ok(aside.to_owned())
}

/// Renames a file or directory, and replaces a file named `to`.
pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    // The new name first: a crash in between may leave both names, never none.
    sync_name(to)?;
    sync_name(from)
}

/// Syncs the file or directory at `path`, everything below it, and its name.
#[cfg(feature = "raft")]
pub(crate) fn sync_tree(path: &Path) -> io::Result<()> {
    sync_contents(path)?;
    sync_name(path)
}

#[cfg(feature = "raft")]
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

/// Syncs the directory that holds the name of `path`.
pub(crate) fn sync_name(path: &Path) -> io::Result<()> {
    File::open(parent(path))?.sync_all()
}

/// Returns the directory that holds the name of `path`.
pub(crate) fn parent(path: &Path) -> &Path {
    // The parent of a bare name is the empty path.
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."))
}

#[cfg(all(test, feature = "server"))]
mod tests {
    use std::os::unix::fs::MetadataExt as _;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::thread;

    use super::*;

    #[test]
    fn a_rewritten_file_keeps_its_link_and_whom_it_shuts_out() {
        use crate::os::acl::Acl;
        let dir = tempfile::tempdir().unwrap();
        let (path, link) = (dir.path().join("server.conf"), dir.path().join("link"));
        replace(&path, 0o644, b"old").unwrap();
        std::os::unix::fs::symlink(&path, &link).unwrap();
        let acl = || Acl::of(&path, &path.metadata().unwrap());
        acl().set(&path, 4711, 0).unwrap();
        let before = acl();
        rewrite(&link, b"new").unwrap();
        assert_eq!((fs::read(&path).unwrap(), acl()), (b"new".to_vec(), before));
        assert_eq!(acl().entry_of(4711), Some(0));
    }

    #[test]
    fn a_file_that_replaces_another_one_is_never_open_to_others() {
        let dir = tempfile::tempdir().unwrap();
        let (path, is_replaced) = (dir.path().join("key"), AtomicBool::new(false));
        thread::scope(|scope| {
            let watcher = scope.spawn(|| {
                while !is_replaced.load(Ordering::Relaxed) {
                    if let Ok(new) = fs::metadata(dir.path().join("key.new")) {
                        assert_eq!(new.mode() & 0o777, 0o600);
                    }
                }
            });
            // Long enough for the other thread to see it.
            let replaced = replace(&path, 0o600, &vec![0; 1 << 24]);
            is_replaced.store(true, Ordering::Relaxed);
            replaced.unwrap();
            watcher.join().unwrap();
        });
    }
}
