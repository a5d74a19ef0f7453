//! Finds a process that has a file open for writing.
//!
//! Source: `proc_pid_fd(5)`. Only root sees the files of other users' processes, and nothing shows
//! the processes outside a container.

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process;

/// The bit in the mode of `/proc/PID/fd/N` that says that the descriptor can write.
const CAN_WRITE: u32 = 0o200;

/// Another process that has a file open for writing.
#[derive(Debug)]
pub struct OpenWriter {
    pub pid: u32,
    /// Its entry `/proc/PID/fd/N`.
    descriptor: PathBuf,
}

impl OpenWriter {
    /// Returns a visible process that can write to `file`, which is at `path`.
    pub fn find(path: &Path, file: &Metadata) -> Option<Self> {
        let entries = fs::read_dir("/proc").ok()?.flatten();
        entries
            .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
            .filter(|pid| *pid != process::id())
            .find_map(|pid| Self::find_in_process(pid, path, file))
    }

    fn find_in_process(pid: u32, path: &Path, file: &Metadata) -> Option<Self> {
        let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).ok()?.flatten();
        descriptors
            .map(|entry| Self { pid, descriptor: entry.path() })
            .find(|writer| writer.has_open(path, file))
    }

    /// Returns `true` if the descriptor still writes to `file`, which is at `path`.
    pub(super) fn has_open(&self, path: &Path, file: &Metadata) -> bool {
        // The name comes first: `stat` on an unrelated file could wait for a dead NFS server.
        let Ok(target) = fs::read_link(&self.descriptor) else { return false };
        if target.file_name() != path.file_name() && file.nlink() == 1 {
            return false;
        }

        let is_same = |open: Metadata| open.dev() == file.dev() && open.ino() == file.ino();
        fs::symlink_metadata(&self.descriptor).is_ok_and(|link| link.mode() & CAN_WRITE != 0)
            && fs::metadata(&self.descriptor).is_ok_and(is_same)
    }
}
