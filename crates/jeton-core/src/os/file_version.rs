//! Notices that a file has changed, without reading it.
//!
//! A [`FileVersion`] is the state of a file, a [`FileStamp`] adds its path, and a [`FileWatch`] has
//! the stamps of all files behind a result. Take each of them *before* reading the file, so that a
//! change in between is noticed.
//!
//! [`observe`] lists the files whose versions a piece of code has asked for. A task that waits for
//! events on exactly these files cannot miss a change that polling would have found.

use serde::{Deserialize, Serialize};
#[cfg(feature = "program")]
use std::cell::RefCell;
#[cfg(feature = "program")]
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
#[cfg(feature = "program")]
use std::time::{Duration, Instant};

use super::clock::{Clock as _, SystemClock};
use super::{copies, platform};
use crate::token::UnixSeconds;

/// Changes when a file is written, replaced, or given other permissions.
///
/// The fields are the inode, the length, and the second and nanosecond of the last change.
/// `jeton.openvpn.json` stores them in this order.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct FileVersion(u64, u64, i64, i64);

impl FileVersion {
    /// Returns the version of the file that this process gets when it reads `path`, or `None` if
    /// the file is missing or out of reach.
    pub fn read(path: &Path) -> Option<Self> {
        let version = Self::stat(&copies::locate(path));
        #[cfg(feature = "program")]
        note(path, version);
        version
    }

    #[cfg(feature = "program")]
    fn read_original(path: &Path) -> Option<Self> {
        let version = Self::stat(path);
        note(path, version);
        version
    }

    fn stat(path: &Path) -> Option<Self> {
        let file = fs::metadata(path).ok()?;
        let (inode, second, nanosecond) = platform::last_change(&file);
        Some(Self(inode, file.len(), second, nanosecond))
    }
}

/// The files that some code has looked at, each with the version that it saw last.
#[cfg(feature = "program")]
pub type ObservedFiles = BTreeMap<PathBuf, Option<FileVersion>>;

#[cfg(feature = "program")]
thread_local! {
    /// `Some` while this thread is inside [`observe`].
    static OBSERVED: RefCell<Option<ObservedFiles>> = const { RefCell::new(None) };
}

/// Runs `work`, and returns each file whose version it has read on this thread, whether through
/// [`FileVersion`], a stamp, a watch or a memo. Root's [`copies`] of these files are included.
#[cfg(feature = "program")]
pub fn observe<T>(work: impl FnOnce() -> T) -> (T, ObservedFiles) {
    let outer = OBSERVED.replace(Some(ObservedFiles::new()));
    let result = work();
    let files = OBSERVED.take().unwrap_or_default();
    OBSERVED.set(outer.map(|outer| outer.into_iter().chain(files.clone()).collect()));
    (result, files)
}

#[cfg(feature = "program")]
fn note(path: &Path, version: Option<FileVersion>) {
    OBSERVED.with_borrow_mut(|observed| {
        let Some(files) = observed else { return };
        files.insert(path.to_owned(), version);
        // An outdated copy counts, too: root is about to replace it.
        if let Some(copy) = copies::place(path)
            && let Some(version) = FileVersion::stat(&copy)
        {
            files.insert(copy, Some(version));
        }
    });
}

/// A path, and the version that its file had.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct FileStamp {
    pub path: PathBuf,
    version: Option<FileVersion>,
}

impl FileStamp {
    /// Records the present version of `path`, which may be missing.
    pub fn new(path: &Path) -> Self {
        Self { path: path.to_owned(), version: FileVersion::read(path) }
    }

    /// Returns `true` if the file has not changed since it was stamped.
    pub fn is_current(&self) -> bool {
        FileVersion::read(&self.path) == self.version
    }

    /// Does what [`Self::is_current`] does for a stamp of root, who reads no [`copies`].
    #[cfg(feature = "program")]
    pub fn is_original_current(&self) -> bool {
        FileVersion::read_original(&self.path) == self.version
    }

    /// Returns the time of the last change before the file was stamped.
    pub fn changed_at(&self) -> Option<UnixSeconds> {
        let FileVersion(_, _, second, _) = self.version?;
        Some(UnixSeconds::new(second.try_into().ok()?))
    }

    /// Returns `true` if any change after `now` will give the file another version.
    pub(crate) fn is_stable_at(&self, now: UnixSeconds) -> bool {
        self.changed_at().is_some_and(|at| at.plus(STABLE_AFTER_S) <= now)
    }
}

/// Says when files have to be read again. The default stands for files that were never read.
#[cfg(feature = "program")]
#[derive(Clone, Debug, Default)]
pub struct FileWatch {
    stamps: Vec<FileStamp>,
    started: Option<Instant>,
}

#[cfg(feature = "program")]
impl FileWatch {
    /// Watches `paths` from now on.
    pub fn new(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> Self {
        Self::from_stamps(paths.into_iter().map(|path| FileStamp::new(path.as_ref())).collect())
    }

    /// Watches files that are already stamped.
    pub fn from_stamps(stamps: Vec<FileStamp>) -> Self {
        Self { stamps, started: Some(Instant::now()) }
    }

    /// Returns `true` if a file has changed, appeared or disappeared.
    pub fn has_changed(&self) -> bool {
        self.started.is_none() || !self.stamps.iter().all(FileStamp::is_current)
    }

    /// Returns `true` if a file has changed, or if the watch is at least `max_age` old.
    pub fn is_due(&self, max_age: Duration) -> bool {
        self.started.is_some_and(|started| started.elapsed() >= max_age) || self.has_changed()
    }
}

/// After how many seconds a file's time shows each further change. File systems round that time.
const STABLE_AFTER_S: u64 = 2;

/// A value that was made from files, kept until one of them changes or other files are asked for.
#[derive(Debug)]
pub struct FileMemo<T>(Mutex<Option<StampedValue<T>>>);

type StampedValue<T> = (Vec<FileStamp>, Arc<T>);

impl<T> FileMemo<T> {
    /// Returns a memo of no file.
    pub const fn empty() -> Self {
        Self(Mutex::new(None))
    }

    /// Returns what `read` makes from the file or directory at `path` as it is now.
    pub fn get(&self, path: &Path, read: impl FnOnce() -> Option<T>) -> Option<Arc<T>> {
        self.try_get(&[path], || read().ok_or(())).ok()
    }

    /// Returns what `read` makes from the files at `paths` as they are now. Errors are not kept.
    pub(crate) fn try_get<E>(
        &self,
        paths: &[impl AsRef<Path>],
        read: impl FnOnce() -> Result<T, E>,
    ) -> Result<Arc<T>, E> {
        self.get_at(paths, SystemClock.now(), read)
    }

    fn get_at<E>(
        &self,
        paths: &[impl AsRef<Path>],
        now: UnixSeconds,
        read: impl FnOnce() -> Result<T, E>,
    ) -> Result<Arc<T>, E> {
        let kept = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let stamps: Vec<_> = paths.iter().map(|path| FileStamp::new(path.as_ref())).collect();
        if let Some((known, value)) = &*kept()
            && *known == stamps
        {
            return Ok(Arc::clone(value));
        }

        let value = Arc::new(read()?);
        let is_stable = stamps.iter().all(|stamp| stamp.is_stable_at(now));
        *kept() = is_stable.then(|| (stamps, Arc::clone(&value)));
        Ok(value)
    }
}

#[cfg(all(test, feature = "program"))]
mod tests {
    use super::*;

    #[test]
    fn notices_each_kind_of_change() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let other = dir.path().join("other");
        fs::write(&other, "seven").unwrap();
        let changes: [(&str, &dyn Fn()); 4] = [
            ("created", &|| fs::write(&path, "one").unwrap()),
            ("written", &|| fs::write(&path, "three").unwrap()),
            ("replaced", &|| fs::rename(&other, &path).unwrap()),
            ("removed", &|| fs::remove_file(&path).unwrap()),
        ];
        for (name, change) in changes {
            let watch = FileWatch::new([&path]);
            assert!(!watch.is_due(Duration::MAX), "{name}");
            change();
            assert!(watch.is_due(Duration::MAX), "{name}");
        }
    }

    #[test]
    fn a_memo_keeps_only_what_was_read_from_a_stable_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let memo = FileMemo::empty();
        let get = |age, read: Option<u8>| {
            let now = FileStamp::new(file.path()).changed_at().unwrap().plus(age);
            memo.get_at(&[file.path()], now, || read.ok_or(())).ok().map(|value| *value)
        };
        let seen = [get(1, Some(1)), get(2, None), get(2, Some(2)), get(2, Some(3))];
        assert_eq!(seen, [Some(1), None, Some(2), Some(2)]);

        fs::write(file.path(), "changed").unwrap();
        assert_eq!(get(2, Some(4)), Some(4));
    }

    #[test]
    fn a_memo_keeps_nothing_if_a_file_is_missing_or_changes_while_it_is_read() {
        let dir = tempfile::tempdir().unwrap();
        let paths = ["one", "other"].map(|name| dir.path().join(name));
        fs::write(&paths[0], "").unwrap();
        let (memo, later) = (FileMemo::empty(), SystemClock.now().plus(3_600));
        let get = |value: u8| *memo.get_at(&paths, later, || Ok::<_, ()>(value)).unwrap();
        assert_eq!([get(1), get(2)], [1, 2]);

        fs::write(&paths[1], "").unwrap();
        memo.get_at(&paths, later, || fs::write(&paths[1], "changed").map(|()| 3)).unwrap();
        assert_eq!([get(4), get(5)], [4, 4]);
    }

    #[test]
    fn observes_the_files_that_are_stamped_or_checked_during_the_work() {
        let earlier = FileWatch::new(["/checked"]);
        let (inner, outer) = observe(|| {
            assert!(!earlier.has_changed());
            observe(|| FileStamp::new(Path::new("/stamped"))).1
        });
        assert!(inner.keys().eq(["/stamped"].map(Path::new)));
        assert!(outer.keys().eq(["/checked", "/stamped"].map(Path::new)));
        assert!(observe(|| ()).1.is_empty());
    }

    #[test]
    fn is_due_at_first_and_when_it_is_too_old() {
        assert!(FileWatch::default().is_due(Duration::MAX));
        assert!(FileWatch::from_stamps(Vec::new()).is_due(Duration::ZERO));
    }
}
