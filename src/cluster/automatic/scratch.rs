//! The temporary directory of an ephemeral node.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::{env, io};

use jeton_core::failure::Failure;
use jeton_core::keyring;
use jeton_core::os::{durable, file_access};
use rustix::process::geteuid;
use tempfile::TempDir;

use crate::cluster::join::applicant::bad_answer;

const PREFIX: &str = "jeton-ephemeral-";

/// The directory of the trusted keys.
pub(super) const TRUSTED: &str = "trusted";

const OTHER_TMPDIR: &str = "set TMPDIR to a directory with free space that belongs to this user";

/// A private directory that is removed when it is dropped, or else by the next ephemeral node.
pub(super) struct ScratchDir {
    dir: TempDir,
    /// Shows other nodes that the directory is in use.
    _lock: File,
}

impl ScratchDir {
    pub(super) fn new() -> Result<Self, Failure> {
        let parent = env::temp_dir();
        let unwritable = Failure::cannot("create a directory in", &parent, OTHER_TMPDIR);
        let scratch = Self::create_in(&parent).map_err(unwritable)?;
        file_access::check_writers(scratch.dir.path(), &[geteuid().as_raw()])
            .map_err(|error| Failure::new(&error, OTHER_TMPDIR))?;
        Ok(scratch)
    }

    fn create_in(parent: &Path) -> io::Result<Self> {
        for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
            if is_abandoned(&entry) {
                // Another node that starts now may be removing it, too.
                let _ = fs::remove_dir_all(entry.path());
            }
        }
        let private = Permissions::from_mode(0o700);
        let dir =
            tempfile::Builder::new().prefix(PREFIX).permissions(private).tempdir_in(parent)?;
        let lock = File::open(dir.path())?;
        lock.lock()?;
        durable::create_dirs(&dir.path().join(TRUSTED).join("profile"), 0o700)?;
        Ok(Self { dir, _lock: lock })
    }

    pub(super) fn path(&self, place: &str) -> PathBuf {
        self.dir.path().join(place)
    }

    /// Creates or replaces a file atomically.
    pub(super) fn write(&self, place: &str, content: &[u8]) -> Result<(), Failure> {
        let path = self.path(place);
        durable::create_dirs(durable::parent(&path), 0o700)
            .and_then(|()| durable::replace(&path, 0o600, content))
            .map_err(Failure::cannot("write", &path, OTHER_TMPDIR))
    }

    /// Makes `keys` the only trusted keys.
    pub(super) fn write_keys(&self, keys: &BTreeSet<String>) -> Result<(), Failure> {
        let mut wanted = Vec::new();
        for pem in keys {
            let id = keyring::decode_public(pem).map_err(|_| bad_answer())?.id();
            wanted.push((format!("{TRUSTED}/profile/{id}.pem"), pem));
        }
        // Remove keys first, because that also works on a full disk.
        for path in keyring::list(&self.path(TRUSTED).join("profile"))? {
            if !wanted.iter().any(|(place, _)| path.ends_with(place)) {
                fs::remove_file(&path).map_err(Failure::cannot("remove", &path, OTHER_TMPDIR))?;
            }
        }
        wanted.iter().try_for_each(|(place, pem)| self.write(place, pem.as_bytes()))
    }
}

/// Returns `true` for the directory of a node that was killed, which still contains the cluster's key.
fn is_abandoned(entry: &fs::DirEntry) -> bool {
    entry.file_name().to_string_lossy().starts_with(PREFIX)
        && entry.metadata().is_ok_and(|data| data.is_dir() && data.uid() == geteuid().as_raw())
        // A new directory is locked before it gets any content.
        && entry.path().join(TRUSTED).exists()
        && File::open(entry.path()).is_ok_and(|dir| dir.try_lock().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_node_removes_only_the_directories_of_killed_nodes() {
        let parent = tempfile::tempdir().unwrap();
        let running = ScratchDir::create_in(parent.path()).unwrap();
        let [killed, starting, foreign] =
            ["jeton-ephemeral-1/trusted", "jeton-ephemeral-2", "other/trusted"]
                .map(|name| parent.path().join(name));
        [&killed, &starting, &foreign].into_iter().try_for_each(fs::create_dir_all).unwrap();

        ScratchDir::create_in(parent.path()).unwrap();
        assert!(!killed.exists());
        assert!(running.path(TRUSTED).exists() && starting.exists() && foreign.exists());
    }
}
