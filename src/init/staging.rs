//! Creates files all or nothing: in hidden directories inside the targets, from which they move at
//! the end. An earlier failure leaves nothing behind.

#[cfg(test)]
mod interruption_tests;

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use rustix::fs::{Dir, Mode, OFlags, open};
use rustix::process::geteuid;
use tempfile::TempDir;

use crate::host::layout::{LEDGER, Layout};
use crate::recovery::ledger;

/// How the name of a hidden directory begins.
const HIDDEN: &str = ".jeton-init-";

/// The extension of a hidden directory that is being removed.
const DISCARDED: &str = "discarded";

const FULL_OR_FORBIDDEN: &str =
    "check that the disk is not full and that you may write there; nothing was created";

/// Hidden directories whose content will move to the targets.
#[derive(Debug)]
pub(crate) struct Staging {
    hidden: TempDir,
    /// The hidden directory for the ledger, if the ledger moves to another target.
    hidden_state: Option<PinnedDir>,
    target: TargetDir,
    layout: Layout,
}

/// A hidden directory of the service's ledger. An intruder in the service can replace its name by a link,
/// which root must not follow. So it is reached by its descriptor.
#[derive(Debug)]
struct PinnedDir {
    descriptor: File,
    name: PathBuf,
}

impl PinnedDir {
    fn hidden_in(dir: &Path) -> Result<Self, Failure> {
        Self::pin(hidden_in(dir)?.keep()).map_err(|error| cannot("write to", dir, &error))
    }

    fn pin(name: PathBuf) -> io::Result<Self> {
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let descriptor = File::from(open(&name, flags, Mode::empty())?);
        let found = descriptor.metadata()?;
        // Each directory lists itself and its parent.
        let is_empty = Dir::read_from(&descriptor)?.count() <= 2;
        if found.uid() != geteuid().as_raw() || found.mode() & 0o077 != 0 || !is_empty {
            return Err(io::Error::other("another process has replaced a new directory in it"));
        }
        Ok(Self { descriptor, name })
    }

    /// Only the packages for Linux have a directory for the service.
    fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.descriptor.as_raw_fd()).into()
    }
}

impl Drop for PinnedDir {
    fn drop(&mut self) {
        // Fails if the ledger was published.
        let _ = fs::remove_dir_all(self.path().join(LEDGER));
        // Fails if the name is now that of a directory with files.
        let _ = fs::remove_dir(&self.name);
    }
}

/// The directory for which files are created.
#[derive(Debug)]
struct TargetDir {
    path: PathBuf,
    /// Whether to remove it on drop: this process created it and has published nothing.
    is_ours: bool,
}

impl Staging {
    /// Prepares to create `names` as `layout` has them. Creates its directory if that does not
    /// exist.
    pub(crate) fn begin(layout: &Layout, names: &[&str]) -> Result<Self, Failure> {
        let target = &layout.dir;
        for name in names {
            let path = layout.path(name);
            if path.symlink_metadata().is_ok() {
                return Err(Failure::say(
                    format!("{} already exists", path.display()),
                    "nothing was changed; name a new directory with --dir DIR",
                ));
            }
        }
        let is_ours = match DirBuilder::new().mode(0o700).create(target) {
            Ok(()) => true,
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => false,
            Err(error) => return Err(cannot("create", target, &error)),
        };
        let target = TargetDir { path: target.to_owned(), is_ours };
        let hidden = hidden_in(&target.path)?;
        let hidden_state = layout.state_dir().as_deref().map(PinnedDir::hidden_in).transpose()?;
        Ok(Self { hidden, hidden_state, target, layout: layout.clone() })
    }

    /// Returns the path of `name` in its hidden directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        match &self.hidden_state {
            Some(state) if name == LEDGER => state.path().join(name),
            Some(_) | None => self.hidden.path().join(name),
        }
    }

    /// Writes a file. Directories above it are created for their owner only.
    pub(crate) fn write(&self, name: &str, mode: u32, text: &str) -> Result<(), Failure> {
        self.write_bytes(name, mode, text.as_bytes())
    }

    pub(crate) fn write_bytes(&self, name: &str, mode: u32, bytes: &[u8]) -> Result<(), Failure> {
        let path = self.path(name);
        self.write_file(&path, mode, bytes).map_err(|error| cannot("write", &path, &error))
    }

    fn write_file(&self, path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
        let dir = path.parent().unwrap_or_else(|| self.hidden.path());
        durable::create_dirs(dir, 0o700)?;
        durable::write_new(path, mode, bytes)
    }

    /// Moves `names` to their targets. If one cannot be moved, moves the others back.
    pub(crate) fn publish(mut self, names: &[&str]) -> Result<(), Failure> {
        let state_dir = self.layout.state_dir();
        if let Some(state) = &state_dir {
            ledger::give_to_owner_of(state, &self.path(LEDGER))?;
        }
        for (at, name) in names.iter().enumerate() {
            let to = self.layout.path(name);
            if let Err(error) = move_new(&self.path(name), &to) {
                for name in names.iter().take(at) {
                    // The first error is the one to report.
                    let _ = fs::rename(self.layout.path(name), self.path(name));
                }
                return Err(cannot("create", &to, &error));
            }
        }
        self.target.is_ours = false;
        for target in [&*self.layout.dir].into_iter().chain(state_dir.as_deref()) {
            let synced = File::open(target).and_then(|dir| dir.sync_all());
            let synced = synced.and_then(|()| durable::sync_name(target));
            synced.map_err(|error| cannot("write to", target, &error))?;
        }
        Ok(())
    }
}

/// Creates a file atomically, unless it exists. Directories above it are created for their owner only.
pub(crate) fn write_if_missing(path: &Path, mode: u32, bytes: &[u8]) -> Result<(), Failure> {
    if path.exists() {
        return Ok(());
    }
    durable::create_dirs(durable::parent(path), 0o700)
        .and_then(|()| durable::replace(path, mode, bytes))
        .map_err(Failure::cannot("write", path, "check that the disk is not full"))
}

/// Finishes a run that was killed while its files moved. Removes the hidden directories of a run
/// that was killed before that.
pub(crate) fn finish_interrupted(layout: &Layout) -> Result<(), Failure> {
    for dir in hidden_dirs(&layout.dir) {
        if dir.extension().is_some_and(|extension| extension == DISCARDED) {
            continue;
        }
        // `keys` moves first, or the ledger of a node that has joined. jeton.toml moves last.
        let has_only_ledger = layout.path(LEDGER).exists() && !layout.path("keys").exists();
        if dir.join("jeton.toml").exists() && (!dir.join("keys").exists() || has_only_ledger) {
            if !dir.join(LEDGER).exists() && !layout.path(LEDGER).exists() {
                let staging = Staging::begin(layout, &[LEDGER])?;
                ledger::create(&staging.path(LEDGER), SystemClock.now())?;
                staging.publish(&[LEDGER])?;
            }
            let mut names: Vec<_> = entries(&dir).map(|entry| entry.file_name()).collect();
            names.sort_by_key(|name| name == "jeton.toml");
            for name in names.iter().filter(|name| !layout.dir.join(name).exists()) {
                let to = layout.dir.join(name);
                let moved = move_new(&dir.join(name), &to).and_then(|()| durable::sync_name(&to));
                moved.map_err(|error| cannot("create", &to, &error))?;
            }
        }
    }
    remove_hidden(&layout.dir)?;
    layout.state_dir().as_deref().map_or(Ok(()), remove_hidden)
}

/// Removes the hidden directories that this user's interrupted runs have left in `dir`.
pub(crate) fn remove_hidden(dir: &Path) -> Result<(), Failure> {
    for hidden in hidden_dirs(dir) {
        // Rename it first, or a half-removed directory would look as if its files had begun to move.
        let discarded = hidden.with_extension(DISCARDED);
        let removed = fs::rename(&hidden, &discarded).and_then(|()| fs::remove_dir_all(&discarded));
        removed
            .and_then(|()| durable::sync_name(&hidden))
            .map_err(|error| cannot("remove", &hidden, &error))?;
    }
    Ok(())
}

fn hidden_dirs(dir: &Path) -> Vec<PathBuf> {
    let hidden = entries(dir).filter(|entry| {
        let is_own =
            entry.metadata().is_ok_and(|data| data.is_dir() && data.uid() == geteuid().as_raw());
        is_own && entry.file_name().to_string_lossy().starts_with(HIDDEN)
    });
    hidden.map(|entry| entry.path()).collect()
}

fn entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> {
    fs::read_dir(dir).into_iter().flatten().flatten()
}

/// Creates a directory in `dir` that only its owner can access.
pub(crate) fn hidden_in(dir: &Path) -> Result<TempDir, Failure> {
    let hidden = tempfile::Builder::new()
        .prefix(HIDDEN)
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(dir);
    hidden.map_err(|error| cannot("write to", dir, &error))
}

impl Drop for TargetDir {
    /// The hidden directory is an earlier field, so it has been removed already.
    fn drop(&mut self) {
        if self.is_ours {
            // Fails if another process has created something in it, which stays.
            let _ = fs::remove_dir(&self.path);
        }
    }
}

/// Moves a file or directory and never replaces another one, even if another process creates it at
/// the same time.
fn move_new(from: &Path, to: &Path) -> io::Result<()> {
    if from.is_dir() {
        // Fails if a file or a directory that is not empty exists.
        return fs::rename(from, to);
    }
    // A rename would replace another file; a link fails instead.
    fs::hard_link(from, to)?;
    fs::remove_file(from)
}

fn cannot(what: &str, path: &Path, error: &io::Error) -> Failure {
    Failure::say(format!("cannot {what} {}: {error}", path.display()), FULL_OR_FORBIDDEN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_what_is_not_published() {
        let temp = tempfile::tempdir().unwrap();
        let target = temp.path().join("target");
        let staging = Staging::begin(&Layout::in_one(&target), &["a"]).unwrap();
        staging.write("a/b", 0o600, "text").unwrap();
        let mode = fs::metadata(staging.path("")).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o700);
        assert!(target.exists());
        drop(staging);
        assert!(!target.exists());
    }

    /// Root stages the ledger in a directory where the service can create links.
    #[test]
    #[cfg(target_os = "linux")]
    fn writes_through_no_link_that_replaces_the_hidden_directory() {
        let [state, victim] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let replace = |name: &Path| {
            fs::rename(name, name.with_extension("moved")).unwrap();
            std::os::unix::fs::symlink(victim.path(), name).unwrap();
        };
        let [early, late] = [(); 2].map(|()| hidden_in(state.path()).unwrap().keep());
        replace(&early);
        PinnedDir::pin(early).unwrap_err();

        let pinned = PinnedDir::pin(late.clone()).unwrap();
        replace(&late);
        fs::create_dir(pinned.path().join(LEDGER)).unwrap();
        assert_eq!(fs::read_dir(victim.path()).unwrap().count(), 0);

        // Only an empty directory is taken, because its content is removed in the end.
        let moved = late.with_extension("moved");
        PinnedDir::pin(moved.clone()).unwrap_err();
        drop(pinned);
        assert_eq!(fs::read_dir(moved).unwrap().count(), 0);
    }

    #[test]
    fn moves_everything_back_if_one_name_cannot_be_published() {
        let temp = tempfile::tempdir().unwrap();
        let staging = Staging::begin(&Layout::in_one(temp.path()), &["a", "b"]).unwrap();
        staging.write("a/x", 0o600, "text").unwrap();
        staging.write("b", 0o600, "text").unwrap();
        fs::write(temp.path().join("b"), "another was faster").unwrap();
        staging.publish(&["a", "b"]).unwrap_err();
        let left: Vec<_> = fs::read_dir(temp.path()).unwrap().map(Result::unwrap).collect();
        assert_eq!(left.len(), 1, "{left:?}");
        assert_eq!(fs::read_to_string(temp.path().join("b")).unwrap(), "another was faster");
    }

    #[test]
    fn takes_no_hidden_directory_that_others_can_enter() {
        let state = tempfile::tempdir().unwrap();
        let name = hidden_in(state.path()).unwrap().keep();
        fs::set_permissions(&name, Permissions::from_mode(0o701)).unwrap();
        PinnedDir::pin(name).unwrap_err();
    }
}
