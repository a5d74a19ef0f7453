//! The daily backups of a ledger, in a directory next to it.
//!
//! ```text
//! ledger.backups/DATE.NODE.INDEX.CONTENT.ledger      a file in the format of `backup.rs`
//!     DATE     the day in UTC
//!     NODE     the node's id, which changes with each restore
//!     INDEX    the last log entry that the backup includes
//!     CONTENT  a hash that shows whether anything has changed since
//! ```

use std::fs;
use std::io::{self, BufWriter, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use rustix::fs::statvfs;
use sha2::{Digest as _, Sha256};

use super::backup::write_backup;
use crate::log::{Disk as _, FileDisk, SegmentLen};
use crate::{NodeId, State, StateAt};

/// The number of days for which backups are kept. Days without a change do not count.
const DAYS_KEPT: usize = 7;

/// The number of log segments for which a backup leaves space.
const SPARE_SEGMENTS: u64 = 4;

/// The number of inodes that a backup leaves free.
const SPARE_INODES: u64 = 64;

const UNFINISHED: &str = "unfinished";

/// An empty file whose modification time is that of the last `jeton backup`.
const LAST_ARCHIVE: &str = "last-archive";

/// A file with the Unix time, in decimal, at which `jeton backup` last wrote into `backup.to`.
const LAST_SCHEDULED: &str = "last-scheduled-archive";

/// The directory of daily backups.
#[derive(Clone, Debug)]
pub struct DailyBackups {
    dir: PathBuf,
}

/// One daily backup. Newer backups compare as greater.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct DailyBackup {
    date: String,
    /// The file's modification time.
    pub written_at: UnixSeconds,
    pub(super) index: u64,
    pub(super) node: NodeId,
    content: String,
    /// The file.
    pub path: PathBuf,
}

impl DailyBackup {
    fn at(path: PathBuf) -> Option<Self> {
        let parts: Vec<_> = path.file_name()?.to_str()?.split('.').collect();
        let [date, node, index, content, "ledger"] = *parts.as_slice() else { return None };
        Some(Self {
            date: date.to_owned(),
            written_at: modified_at(&path)?,
            index: index.parse().ok()?,
            node: node.parse().ok()?,
            content: content.to_owned(),
            path,
        })
    }
}

impl DailyBackups {
    /// Returns the backups of the ledger in the directory `ledger`.
    #[must_use]
    pub fn beside(ledger: &Path) -> Self {
        Self { dir: durable::with_suffix(ledger.components().as_path(), ".backups") }
    }

    /// Returns the directory, which may not exist yet.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Lists the backups, newest first.
    #[must_use]
    pub fn list(&self) -> Vec<DailyBackup> {
        let files = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let mut all: Vec<_> = files.filter_map(|file| DailyBackup::at(file.path())).collect();
        all.sort_unstable_by(|a, b| b.cmp(a));
        all
    }

    /// Writes or replaces today's backup of `node`, and removes old backups. Returns `false` if
    /// nothing has changed since the last one. `others` are the addresses of the other members.
    ///
    /// # Errors
    ///
    /// [`io::ErrorKind::StorageFull`] if the ledger may need the space, or an error of the disk.
    pub fn save(
        &self,
        node: NodeId,
        ledger: StateAt,
        others: &[String],
        now: UnixSeconds,
    ) -> io::Result<bool> {
        let time = now.to_string();
        let today = time.split('T').next().unwrap_or_default();
        let (content, len) = measure(&ledger.state, others);
        let older = self.list();
        if older.first().is_some_and(|last| {
            last.node == node && last.content == content && *last.date <= *today
        }) {
            return Ok(false);
        }

        let disk = FileDisk::new(&self.dir);
        // A crash may have left this file.
        let _ = disk.remove(UNFINISHED);
        self.check_space(len)?;
        durable::create_dirs(&self.dir, 0o700)?;
        let name = format!("{today}.{node}.{}.{content}.ledger", ledger.applied);
        write(&disk, &name, ledger.state, others).inspect_err(|_| drop(disk.remove(UNFINISHED)))?;
        for old in outdated(&older, node, today) {
            if old.path != disk.path(&name) {
                fs::remove_file(&old.path)?;
            }
        }
        disk.sync_dir().map(|()| true)
    }

    /// Fails unless a backup of `len` bytes leaves space for the ledger's next snapshot and segments.
    fn check_space(&self, len: u64) -> io::Result<()> {
        let usage = statvfs(&self.dir).or_else(|_| statvfs(durable::parent(&self.dir)))?;
        let needed = 2 * len + SPARE_SEGMENTS * SegmentLen::default().bytes() as u64;
        // A total of 0 means that the file system has no limit.
        if usage.f_blocks > 0 && usage.f_bavail.saturating_mul(usage.f_frsize) < needed
            || usage.f_files > 0 && usage.f_favail < SPARE_INODES
        {
            let why = "the remaining disk space is reserved for the ledger";
            return Err(io::Error::new(io::ErrorKind::StorageFull, why));
        }
        Ok(())
    }

    /// Records that `jeton backup` has just written an archive.
    ///
    /// # Errors
    ///
    /// An error of the disk.
    pub fn note_archive(&self) -> io::Result<()> {
        durable::create_dirs(&self.dir, 0o700)?;
        let disk = FileDisk::new(&self.dir);
        disk.create_file(LAST_ARCHIVE)?.sync_all()?;
        disk.sync_dir()
    }

    /// Returns when `jeton backup` last wrote an archive, on its schedule or not.
    #[must_use]
    pub fn last_archive(&self) -> Option<UnixSeconds> {
        modified_at(&self.dir.join(LAST_ARCHIVE)).max(self.last_scheduled_archive())
    }

    /// Records that the daily `jeton backup` has succeeded at `now`.
    ///
    /// # Errors
    ///
    /// An error of the disk.
    pub fn note_scheduled_archive(&self, now: UnixSeconds) -> io::Result<()> {
        durable::create_dirs(&self.dir, 0o700)?;
        let (disk, digits) = (FileDisk::new(&self.dir), now.get().to_string());
        disk.replace(LAST_SCHEDULED, &format!("{LAST_SCHEDULED}.new"), digits.as_bytes()).map(drop)
    }

    /// Returns the time of the last [`note_scheduled_archive`](Self::note_scheduled_archive).
    #[must_use]
    pub fn last_scheduled_archive(&self) -> Option<UnixSeconds> {
        let digits = input::regular(&self.dir.join(LAST_SCHEDULED), input::KEY_MAX).ok()?;
        str::from_utf8(&digits).ok()?.parse().ok().map(UnixSeconds::new)
    }
}

fn modified_at(path: &Path) -> Option<UnixSeconds> {
    let file = path.symlink_metadata().ok().filter(fs::Metadata::is_file)?;
    Some(UnixSeconds::new(file.mtime().try_into().ok()?))
}

/// Returns the hash for a backup's name, and the backup's approximate size in bytes.
fn measure(state: &State, others: &[String]) -> (String, u64) {
    let (mut hasher, mut len) = (Sha256::new(), 0);
    write_backup(state.clone().without_routine(), others, |part| {
        hasher.update(part);
        len += part.len() as u64;
    });
    (hex::lower(hasher.finalize().split_at(6).0), len)
}

fn write(disk: &FileDisk, name: &str, state: State, others: &[String]) -> io::Result<()> {
    let mut file = BufWriter::new(disk.create_file(UNFINISHED)?);
    let mut result = Ok(());
    write_backup(state, others, |part| {
        if result.is_ok() {
            result = file.write_all(part);
        }
    });
    result?;
    disk.publish(name, UNFINISHED, &file.into_inner()?)
}

/// Returns the `older` backups, which are sorted newest first, that today's backup of `node`
/// replaces. Today's backup of a former ledger stays, because the new ledger may know less.
fn outdated<'a>(older: &'a [DailyBackup], node: NodeId, today: &str) -> Vec<&'a DailyBackup> {
    let mut days: Vec<_> = older.iter().map(|one| &*one.date).filter(|day| *day < today).collect();
    days.dedup();
    days.truncate(DAYS_KEPT - 1);
    older
        .iter()
        .filter(
            |one| if *one.date < *today { !days.contains(&&*one.date) } else { one.node == node },
        )
        .collect()
}
