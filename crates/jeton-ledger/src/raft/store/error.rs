//! The error of a ledger that cannot be created or opened.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};

use jeton_core::text::format_version::NewerFormat;
use thiserror::Error;

use super::identity::IdentityError;
use super::snapshot_files::SnapshotFileError;
use crate::UnknownStateVersion;
use crate::log::LogError;
use crate::snapshot::SnapshotError;

/// Why a ledger could not be created or opened.
#[derive(Debug, Error)]
pub enum OpenError {
    /// The path of the new ledger exists.
    #[error("{0} already exists")]
    Exists(PathBuf),
    /// The directory exists in which a new ledger is prepared.
    #[error("{0} is in the way: an interrupted command may have left it")]
    Unfinished(PathBuf),
    /// The directory has no identity, or a damaged one.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The log cannot be opened.
    #[error("cannot open the log of the ledger {dir}")]
    Log {
        /// The ledger's directory.
        dir: PathBuf,
        /// The error of the log.
        source: LogError,
    },
    /// The newest snapshot cannot be read.
    #[error(transparent)]
    SnapshotFile(#[from] SnapshotFileError),
    /// The newest snapshot has no valid state.
    #[error("cannot read the newest snapshot of the ledger {dir}")]
    Snapshot {
        /// The ledger's directory.
        dir: PathBuf,
        /// The error of the snapshot.
        source: SnapshotError,
    },
    /// A backup file has no valid state.
    #[error("cannot read the backup {path}")]
    Backup {
        /// The file.
        path: PathBuf,
        /// The error of the state in it.
        source: SnapshotError,
    },
    /// A newer version of jeton has served the ledger.
    #[error(transparent)]
    StateVersion(#[from] UnknownStateVersion),
    /// A newer version of jeton has written this file or directory.
    #[error("cannot read {0}")]
    Newer(PathBuf, #[source] NewerFormat),
    /// The log continues from a snapshot that is missing.
    #[error("the snapshot from which the log of {0} continues is missing")]
    SnapshotMissing(PathBuf),
    /// The log of a sole voter has lost entries that its daily backup contains.
    #[error("the ledger {dir} is damaged: its log ends before its own backup {backup}")]
    BehindBackup {
        /// The ledger's directory.
        dir: PathBuf,
        /// The daily backup that shows the loss.
        backup: PathBuf,
    },
    /// The node has found that its directory was rolled back. Such a ledger opens, but refuses links.
    #[error("the ledger {0} was rolled back to an older copy")]
    RolledBack(PathBuf),
    /// Other users can read or write the ledger.
    #[error("other users can access {0}")]
    Permissions(PathBuf),
    /// The clone guard shows that the directory is not the one that counted last.
    #[error(
        "the ledger {0} is a copy or a restored backup: it may be missing uses counted since then"
    )]
    Copied(PathBuf),
    /// The clone guard is damaged.
    #[error("{0} is damaged: it is not known whether the ledger is a copy or a restored backup")]
    CloneGuard(PathBuf),
    /// The creation of the ledger was never finished.
    #[error("the ledger {0} was never completely created")]
    NotFounded(PathBuf),
    /// The disk failed.
    #[error("cannot {doing} {path}")]
    Io {
        /// The operation, as a verb.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The first snapshot cannot be written.
    #[error("cannot write a snapshot")]
    Snapshots(#[source] Arc<io::Error>),
    /// The Raft engine did not start.
    #[error("the ledger does not start: {0}")]
    Engine(String),
}

impl OpenError {
    /// Returns the function that makes this error of an error of the system at `path`.
    pub fn io(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io { doing, path, source }
    }

    /// Returns `true` if a file of the ledger no longer contains what was written to it.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        if let Self::Io { source, .. } = self {
            return source.kind() == io::ErrorKind::InvalidData;
        }
        matches!(
            self,
            Self::Identity(IdentityError::Damaged(_))
                | Self::Log { source: LogError::Damaged(_), .. }
                | Self::SnapshotFile(SnapshotFileError::Damaged(_))
                | Self::Snapshot {
                    source: SnapshotError::Magic | SnapshotError::Damaged { .. },
                    ..
                }
                | Self::BehindBackup { .. }
                | Self::CloneGuard(_)
        )
    }

    /// Returns `true` if the ledger or one of its files is missing.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        if let Self::SnapshotFile(SnapshotFileError::Io { source, .. }) = self {
            return source.kind() == io::ErrorKind::NotFound;
        }
        matches!(
            self,
            Self::Identity(IdentityError::Missing(_))
                | Self::Log { source: LogError::Missing, .. }
                | Self::SnapshotMissing(_)
        )
    }

    /// Returns `true` if another process has the ledger open.
    #[must_use]
    pub const fn is_locked(&self) -> bool {
        matches!(self, Self::Log { source: LogError::Locked, .. })
    }

    pub(crate) fn log(dir: &Path) -> impl FnOnce(LogError) -> Self {
        let dir = dir.to_owned();
        move |source| Self::Log { dir, source }
    }

    pub(crate) fn engine(error: impl fmt::Display) -> Self {
        Self::Engine(error.to_string())
    }
}
