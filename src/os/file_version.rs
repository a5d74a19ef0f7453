//! Notices that a file has changed, without reading it.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// Changes when a file is written, replaced, or given other permissions.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct FileVersion {
    inode: u64,
    len: u64,
    /// Seconds and nanoseconds. Unlike the modification time, the change time cannot be set.
    changed: (i64, i64),
}

impl FileVersion {
    /// Returns the version of a file, or `None` if it is missing or out of reach.
    pub(crate) fn of(path: &Path) -> Option<Self> {
        let file = fs::metadata(path).ok()?;
        let changed = (file.ctime(), file.ctime_nsec());
        Some(Self { inode: file.ino(), len: file.len(), changed })
    }
}
