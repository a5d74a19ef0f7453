//! Finds the copies that root keeps for the service of files that the service may not open.
//!
//! An ACL entry shows in the mode of a file, so a tool that keeps a key at 0600 removes the access
//! at each run. `jeton config grant` therefore copies such a file, to its absolute path below a
//! directory of root. Settings and messages name the original; only the readers in `os` and the
//! sources of profiles ask for the copy.

use std::borrow::Cow;
use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf, absolute};
use std::sync::OnceLock;
use std::time::UNIX_EPOCH;

/// The directory of the copies. Like the user id, it is a property of the whole process.
static DIRECTORY: OnceLock<PathBuf> = OnceLock::new();

/// Returns the directory of the copies for the file `config`: `jeton.copies` beside `jeton.toml`.
#[cfg(feature = "program")]
pub fn directory(config: &Path) -> PathBuf {
    config.with_extension("copies")
}

/// Lets this process read the copies in `dir` from now on.
#[cfg(feature = "program")]
pub fn enable(dir: PathBuf) {
    DIRECTORY.get_or_init(|| dir);
}

/// Returns the place of the copy of `original` in `dir`. No `..` leads out of `dir`.
pub fn path_in(dir: &Path, original: &Path) -> io::Result<PathBuf> {
    let mut inside = PathBuf::new();
    for component in absolute(original)?.components() {
        match component {
            Component::Normal(name) => inside.push(name),
            Component::ParentDir => _ = inside.pop(),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    Ok(dir.join(inside))
}

/// Returns where this process would find a copy of `original`, if it reads copies.
#[cfg(feature = "program")]
pub(super) fn place(original: &Path) -> Option<PathBuf> {
    path_in(DIRECTORY.get()?, original).ok()
}

/// Returns the path at which this process reads the file `path`.
///
/// A copy is passed over if the original has visibly changed or is gone. Reading then fails until
/// root has copied the file again, which is safer than an old key or an old list of revocations.
pub(crate) fn locate(path: &Path) -> Cow<'_, Path> {
    match DIRECTORY.get().and_then(|dir| current_copy(dir, path)) {
        Some(copy) => Cow::Owned(copy),
        None => Cow::Borrowed(path),
    }
}

/// Does what [`locate`] does for a path that may also be a directory, or a name that is missing in
/// a copied directory.
pub(crate) fn locate_entry(path: &Path) -> Cow<'_, Path> {
    if let Some(dir) = DIRECTORY.get()
        && let Ok(copy) = path_in(dir, path)
        && fs::read_dir(path).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
    {
        // The service can list only the directories that root has copied as a whole.
        let nearest = copy.ancestors().find(|place| place.exists());
        if copy.is_dir() || nearest.is_some_and(|place| fs::read_dir(place).is_ok()) {
            return Cow::Owned(copy);
        }
    }
    locate(path)
}

fn current_copy(dir: &Path, path: &Path) -> Option<PathBuf> {
    let copy = path_in(dir, path).ok()?;
    let copied = fs::metadata(&copy).ok().filter(Metadata::is_file)?;
    let is_current = match fs::metadata(path) {
        Ok(original) => looks_current(&copied, &original),
        Err(error) => error.kind() == ErrorKind::PermissionDenied,
    };
    is_current.then_some(copy)
}

/// Returns `true` if a copy has the length and the time of its original. Only whole seconds count,
/// because some file systems store no more.
pub fn looks_current(copy: &Metadata, original: &Metadata) -> bool {
    let second =
        |file: &Metadata| Some(file.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs());
    copy.len() == original.len() && second(copy) == second(original)
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn no_path_leads_out_of_the_directory() {
        for (original, copy) in [("/a/b", "/c/a/b"), ("/a/../b", "/c/b"), ("/../../b", "/c/b")] {
            assert_eq!(path_in("/c".as_ref(), original.as_ref()).unwrap(), Path::new(copy));
        }
    }

    #[test]
    fn passes_over_the_copy_of_a_changed_or_removed_file() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("copies");
        let original = temp.path().join("tc.key");
        let copy = path_in(&dir, &original).unwrap();
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        for path in [&original, &copy] {
            fs::write(path, "old").unwrap();
            fs::File::open(path).unwrap().set_modified(UNIX_EPOCH).unwrap();
        }
        assert_eq!(current_copy(&dir, &original), Some(copy));

        fs::write(&original, "new").unwrap();
        assert_eq!(current_copy(&dir, &original), None);
        fs::remove_file(&original).unwrap();
        assert_eq!(current_copy(&dir, &original), None);
    }
}
