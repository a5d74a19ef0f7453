//! Finds the inodes whose events tell of a change at a path.
//!
//! inotify watches inodes, not paths. So a path needs several watches:
//!
//! - Its directory reports that the name is created, deleted or replaced.
//! - The file itself reports writes, also through a hard link or a bind mount.
//! - Each directory above it reports that it is moved, or gets other permissions.
//! - A symbolic link on the way is a path of its own, and so is its target.
//! - If a part of the path is missing, the last directory that exists reports when it appears.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Component, Path, PathBuf, absolute};

use inotify::WatchMask;

/// How many symbolic links are followed for one path. The kernel has the same limit.
const LINKS_MAX: u8 = 40;

/// With more paths than this, directories report the writes to their files. All programs of a user
/// share one limit of watches, which can be as low as 8,192.
const OWN_WATCHES_MAX: usize = 256;

/// The events of a directory that create or remove one of its entries.
pub(super) const ENTRIES: WatchMask =
    WatchMask::CREATE.union(WatchMask::DELETE).union(WatchMask::MOVE);

const ITSELF: WatchMask =
    WatchMask::ATTRIB.union(WatchMask::MOVE_SELF).union(WatchMask::DELETE_SELF);

const WRITES: WatchMask = WatchMask::MODIFY.union(WatchMask::CLOSE_WRITE);

/// Which events of an inode matter. Those about the inode itself always do.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(super) enum Interest {
    /// A directory on the way.
    Way,
    /// The content of a file.
    Content,
    /// The names in a directory.
    Entries,
    /// One name in a directory.
    Entry(OsString),
    /// One name in a directory, and the content of that file.
    EntryAndContent(OsString),
}

impl Interest {
    pub(super) const fn mask(&self) -> WatchMask {
        match self {
            Self::Way => ITSELF,
            Self::Content => ITSELF.union(WRITES),
            Self::Entries | Self::Entry(_) => ITSELF.union(ENTRIES),
            Self::EntryAndContent(_) => ITSELF.union(ENTRIES).union(WRITES),
        }
    }
}

/// The paths to watch, each with what matters there.
pub(super) type Places = BTreeSet<(PathBuf, Interest)>;

/// Returns what to watch for `paths`, as the file system is now.
pub(super) fn find<'a>(paths: impl ExactSizeIterator<Item = &'a PathBuf>) -> Places {
    let mut search = Search { are_many: paths.len() > OWN_WATCHES_MAX, found: Places::new() };
    for path in paths.filter_map(|path| absolute(path).ok()) {
        search.walk(&path, true, &mut { LINKS_MAX });
    }
    search.found
}

struct Search {
    are_many: bool,
    found: Places,
}

impl Search {
    /// Adds the places of `path`. Unless it `is_goal`, it is only a directory on the way to the goal.
    fn walk(&mut self, path: &Path, is_goal: bool, links_left: &mut u8) {
        let mut here = PathBuf::new();
        let mut parts = path.components().peekable();
        while let Some(part) = parts.next() {
            let dir = here.clone();
            here.push(part);
            let Component::Normal(name) = part else { continue };
            let is_last = is_goal && parts.peek().is_none();
            if !is_last && !self.found.insert((here.clone(), Interest::Way)) {
                continue;
            }

            let Ok(kind) = fs::symlink_metadata(&here).map(|data| data.file_type()) else {
                self.found.remove(&(here, Interest::Way));
                self.found.insert((dir, Interest::Entry(name.to_owned())));
                return;
            };
            if kind.is_symlink()
                && *links_left > 0
                && let Ok(target) = fs::read_link(&here)
            {
                *links_left -= 1;
                self.walk(&dir.join(target), is_last, links_left);
            }
            if is_last && self.are_many && kind.is_file() {
                self.found.insert((dir, Interest::EntryAndContent(name.to_owned())));
                return;
            }
            if is_last || kind.is_symlink() {
                self.found.insert((dir, Interest::Entry(name.to_owned())));
            }
        }

        // The kernel resolves this path, so a link in /proc leads to the right inode, too.
        if is_goal && let Ok(data) = fs::metadata(path) {
            let interest = if data.is_dir() { Interest::Entries } else { Interest::Content };
            self.found.insert((path.to_owned(), interest));
        }
    }
}
