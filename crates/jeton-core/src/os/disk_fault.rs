//! What is wrong with a disk that does not take what is written to it, and what to do about it.

use std::error::Error;
use std::sync::Arc;
use std::{fmt, io};

/// What is wrong with a disk.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum DiskFault {
    /// No space is left.
    Full,
    /// The file system has no inode left for another file.
    NoInodes,
    /// The quota of the user or the project is used up.
    Quota,
    /// The file system is mounted read-only, perhaps because of an error.
    ReadOnly,
    /// A write has not returned for some seconds.
    Hung,
    /// The disk or its file system failed.
    Failed,
}

impl DiskFault {
    /// Every fault.
    pub const ALL: [Self; 6] =
        [Self::Full, Self::NoInodes, Self::Quota, Self::ReadOnly, Self::Hung, Self::Failed];

    /// Returns the word for metrics, which never changes.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::NoInodes => "inodes",
            Self::Quota => "quota",
            Self::ReadOnly => "read-only",
            Self::Hung => "hung",
            Self::Failed => "failed",
        }
    }

    /// Returns what an operator should do. None of it loses anything.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::Full => "free some space; `df -h` and `df -i` show what is used up",
            Self::NoInodes => "delete some files; `df -i` shows where the inodes are used up",
            Self::Quota => "free some space, or raise the quota",
            Self::ReadOnly => {
                "find the cause in the kernel's log (`dmesg`), repair the file system if it has \
                 errors, and mount it writable"
            }
            Self::Hung => {
                "find the cause in the kernel's log (`dmesg`), or in the network of a \
                           remote disk"
            }
            Self::Failed => {
                "find the cause in the kernel's log (`dmesg`); if the disk is broken, move \
                 everything on it to another one"
            }
        }
    }
}

impl fmt::Display for DiskFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Full => "the disk is full",
            Self::NoInodes => "the file system has no inodes left",
            Self::Quota => "the disk quota is used up",
            Self::ReadOnly => "the file system is read-only",
            Self::Hung => "the disk does not answer",
            Self::Failed => "the disk failed",
        })
    }
}

const KINDS: [(io::ErrorKind, DiskFault); 4] = [
    (io::ErrorKind::StorageFull, DiskFault::Full),
    (io::ErrorKind::QuotaExceeded, DiskFault::Quota),
    (io::ErrorKind::ReadOnlyFilesystem, DiskFault::ReadOnly),
    (io::ErrorKind::StaleNetworkFileHandle, DiskFault::Failed),
];

impl DiskFault {
    /// Returns the fault that caused `error`, or `None` if no disk is to blame. A file system
    /// without inodes is [`DiskFault::Full`], because the system reports both alike.
    #[must_use]
    pub fn behind(error: &(dyn Error + 'static)) -> Option<Self> {
        let shared = error.downcast_ref::<Arc<io::Error>>().map(|shared| &**shared);
        let fault = error.downcast_ref::<io::Error>().or(shared).and_then(Self::from_io);
        fault.or_else(|| error.source().and_then(Self::behind))
    }

    fn from_io(error: &io::Error) -> Option<Self> {
        #[cfg(feature = "system")]
        {
            use rustix::io::Errno;
            // These errors have no `ErrorKind`. UCLEAN means that the file system is damaged.
            const BROKEN: [Errno; 4] = [Errno::IO, Errno::UCLEAN, Errno::NODEV, Errno::NXIO];
            if Errno::from_io_error(error).is_some_and(|errno| BROKEN.contains(&errno)) {
                return Some(Self::Failed);
            }
        }
        KINDS.iter().find(|(kind, _)| error.kind() == *kind).map(|(_, fault)| *fault)
    }

    /// Returns [`DiskFault::NoInodes`] instead of [`DiskFault::Full`] if the file system of the
    /// directory `dir` counts its inodes and has none left.
    #[cfg(feature = "system")]
    #[must_use]
    pub fn at(self, dir: &std::path::Path) -> Self {
        let has_none =
            || rustix::fs::statvfs(dir).is_ok_and(|fs| fs.f_files > 0 && fs.f_favail == 0);
        if self == Self::Full && has_none() { Self::NoInodes } else { self }
    }
}

#[cfg(all(test, feature = "system"))]
mod tests {
    use super::*;

    #[test]
    fn tells_full_disks_from_broken_ones_and_from_other_errors() {
        for (errno, fault) in [
            (28, Some(DiskFault::Full)),
            (122, Some(DiskFault::Quota)),
            (30, Some(DiskFault::ReadOnly)),
            (5, Some(DiskFault::Failed)),
            (117, Some(DiskFault::Failed)),
            (2, None),
            (13, None),
        ] {
            let error = io::Error::from_raw_os_error(errno);
            assert_eq!(DiskFault::behind(&error), fault, "{error}");
        }
    }
}
