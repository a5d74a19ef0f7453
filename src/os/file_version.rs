//! Notices that a file has changed, without reading it.

use std::fs;
use std::path::Path;

use super::platform;

/// Changes when a file is written, replaced, or given other permissions.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct FileVersion {
    len: u64,
    change: (u64, i128),
}

impl FileVersion {
    /// Returns the version of a file, or `None` if it is missing or out of reach.
    pub(crate) fn of(path: &Path) -> Option<Self> {
        let file = fs::metadata(path).ok()?;
        Some(Self { len: file.len(), change: platform::change_of(&file) })
    }
}
