//! Snapshots as files.
//!
//! ```text
//! NNNNNNNNNNNNNNNNNNNN.snapshot     named by the index of the last entry in it
//! file = "jeton snapshot file 1\n" | length u64 | crc32 u32 | meta | state
//! meta = postcard of openraft's log id and membership; length and crc are of it
//! state = a snapshot of the state, see ledger/snapshot.rs
//! ```
//!
//! A file is written to `unfinished` and renamed, so it is whole. The newest two are kept, or one
//! if there is no space for two. If the newest is damaged, no older one is used: the log between them may be
//! gone.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use thiserror::Error;

use crate::disk_fault::DiskFault;
use crate::ledger::log::{Disk, DiskFile};
use crate::ledger::raft::runtime::Instant;
use crate::ledger::raft::types::{SnapshotMeta, TypeConfig};
use crate::ledger::{State, snapshot};

const MAGIC: &[u8] = b"jeton snapshot file 1\n";
const SUFFIX: &str = ".snapshot";
const UNFINISHED: &str = "unfinished";
const KEPT: usize = 2;

/// The bytes of a snapshot that are written and synced at once. The log is on the same disk, and
/// its syncs would wait for more.
const WRITE_LEN: usize = 1024 * 1024;

/// The bytes at the start of a file that have its metadata. A member takes some 50.
const META_LEN_MAX: usize = 1024 * 1024;

/// Why the newest snapshot could not be read.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum SnapshotFileError {
    /// The disk failed.
    #[error("cannot read the snapshots in {path}")]
    Io {
        /// The directory or the file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The newest snapshot is not what was written.
    #[error("the snapshot {0} is damaged")]
    Damaged(PathBuf),
}

/// A snapshot, as openraft passes it on.
pub(crate) type Snapshot = openraft::type_config::alias::SnapshotOf<TypeConfig, SnapshotSource>;

/// Where the encoded state of a snapshot is.
#[derive(Clone, Debug)]
pub(crate) enum SnapshotSource {
    /// In the newest of these files. Most of the time, openraft only asks for the metadata.
    Newest(SnapshotFiles),
    /// Here: another node has sent it.
    Received(Vec<u8>),
}

impl SnapshotSource {
    /// Returns the encoded state and its metadata. A file may have a newer state than `meta` says.
    pub(crate) fn read(self, meta: SnapshotMeta) -> io::Result<(SnapshotMeta, Vec<u8>)> {
        match self {
            Self::Received(bytes) => Ok((meta, bytes)),
            Self::Newest(files) => {
                let newest = files.newest().map_err(io::Error::other)?;
                newest.ok_or_else(|| io::Error::other("the snapshot is gone"))
            }
        }
    }
}

/// A directory of snapshots. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct SnapshotFiles(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    dir: PathBuf,
    disk: Mutex<Box<dyn Disk>>,
    newest_len: AtomicU64,
    /// Why the last snapshot was not written, and when that was tried.
    failure: Mutex<Option<(Arc<io::Error>, Instant)>>,
    is_closed: AtomicBool,
}

impl SnapshotFiles {
    pub(crate) fn new(disk: Box<dyn Disk>) -> Self {
        Self(Arc::new(Inner {
            dir: disk.path(""),
            disk: Mutex::new(disk),
            newest_len: AtomicU64::new(0),
            failure: Mutex::default(),
            is_closed: AtomicBool::new(false),
        }))
    }

    /// Returns the length in bytes of the snapshot last read or written.
    pub(crate) fn newest_len(&self) -> u64 {
        self.0.newest_len.load(Ordering::Relaxed)
    }

    /// Writes a snapshot durably. A failure is logged once, and loses nothing: until a snapshot is
    /// written, the log is kept. Each attempt consumes a `copy`; returns the metadata of the last.
    pub(crate) fn save(
        &self,
        copy: &dyn Fn() -> io::Result<(SnapshotMeta, State)>,
    ) -> Result<SnapshotMeta, Arc<io::Error>> {
        let saved = self.replace_oldest(copy).map_err(Arc::new);
        let mut failure = self.failure();
        if let Err(error) = &saved
            && failure.is_none()
        {
            tracing::error!(%error, "no snapshot of the ledger can be written; it is tried again");
        }
        *failure = saved.as_ref().err().map(|error| (Arc::clone(error), Instant::now()));
        saved
    }

    fn replace_oldest(
        &self,
        copy: &dyn Fn() -> io::Result<(SnapshotMeta, State)>,
    ) -> io::Result<SnapshotMeta> {
        let disk = self.disk();
        let write = || {
            let file = disk.create(UNFINISHED)?;
            let (meta, state) = copy()?;
            let index = meta.last_log_id.map_or(0, |last| last.index());
            let len = write(&*file, &meta, state)?;
            disk.publish(&format!("{index:020}{SUFFIX}"), UNFINISHED, &*file)?;
            Ok((meta, len))
        };
        // What was written of it may take the last space.
        let write = || write().inspect_err(|_: &io::Error| drop(disk.remove(UNFINISHED)));
        let (meta, len) = write().or_else(|_| keep(&**disk, 1).and_then(|()| write()))?;
        self.0.newest_len.store(len, Ordering::Relaxed);
        keep(&**disk, KEPT)?;
        Ok(meta)
    }

    /// Returns why the last snapshot could not be written, and when that was tried.
    pub(crate) fn failure(&self) -> MutexGuard<'_, Option<(Arc<io::Error>, Instant)>> {
        self.0.failure.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns what is wrong with the disk, if the last snapshot could not be written.
    pub(crate) fn fault(&self) -> Option<DiskFault> {
        let error = self.failure().as_ref().map(|(error, _)| Arc::clone(error))?;
        Some(DiskFault::behind(&*error).unwrap_or(DiskFault::Failed).at(&self.0.dir))
    }

    /// Has a task that waits for space give up.
    pub(crate) fn close(&self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.0.is_closed.load(Ordering::Relaxed)
    }

    /// Reads the newest snapshot: openraft's metadata, and the encoded state.
    pub(crate) fn newest(&self) -> Result<Option<(SnapshotMeta, Vec<u8>)>, SnapshotFileError> {
        let newest = self.read_newest(usize::MAX)?;
        let len = newest.as_ref().map_or(0, |(_, state)| state.len());
        self.0.newest_len.store(len as u64, Ordering::Relaxed);
        Ok(newest)
    }

    /// Reads only the metadata of the newest snapshot.
    pub(crate) fn newest_meta(&self) -> Result<Option<SnapshotMeta>, SnapshotFileError> {
        Ok(self.read_newest(META_LEN_MAX)?.map(|(meta, _)| meta))
    }

    /// Reads the first `len_max` bytes of the newest snapshot.
    fn read_newest(
        &self,
        len_max: usize,
    ) -> Result<Option<(SnapshotMeta, Vec<u8>)>, SnapshotFileError> {
        let disk = self.disk();
        let io = |path: PathBuf| move |source| SnapshotFileError::Io { path, source };
        let names = names(&**disk).map_err(io(disk.path("")))?;
        let Some(name) = names.last() else { return Ok(None) };
        let path = disk.path(name);
        let bytes = disk.read(name, len_max).map_err(io(path.clone()))?;
        decode(bytes).map(Some).ok_or(SnapshotFileError::Damaged(path))
    }

    fn disk(&self) -> MutexGuard<'_, Box<dyn Disk>> {
        // A panic leaves nothing half changed in memory.
        self.0.disk.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Removes all but the newest `count` snapshots.
fn keep(disk: &dyn Disk, count: usize) -> io::Result<()> {
    names(disk)?.iter().rev().skip(count).try_for_each(|old| disk.remove(old))
}

/// Returns the names of the snapshots, oldest first.
fn names(disk: &dyn Disk) -> io::Result<Vec<String>> {
    let mut names = disk.list()?;
    names.retain(|name| name.ends_with(SUFFIX));
    names.sort();
    Ok(names)
}

/// Writes a snapshot without holding all of it in memory. Returns its length.
fn write(file: &dyn DiskFile, meta: &SnapshotMeta, state: State) -> io::Result<u64> {
    let meta = postcard::to_stdvec(meta).map_err(io::Error::other)?;
    let length = (meta.len() as u64).to_le_bytes();
    let crc = crc32fast::hash(&meta).to_le_bytes();
    let mut buffer = [MAGIC, &length, &crc, &meta].concat();
    let mut written = Ok(0);
    let mut flush = |buffer: &mut Vec<u8>| {
        if let Ok(at) = written {
            let write = || file.write_all_at(buffer, at).and_then(|()| file.sync_data());
            written = write().map(|()| at + buffer.len() as u64);
        }
        buffer.clear();
    };
    snapshot::write(state, |section| {
        for part in section.chunks(WRITE_LEN) {
            if buffer.len() + part.len() > WRITE_LEN {
                flush(&mut buffer);
            }
            buffer.extend_from_slice(part);
        }
    });
    flush(&mut buffer);
    written
}

fn decode(mut bytes: Vec<u8>) -> Option<(SnapshotMeta, Vec<u8>)> {
    let rest = bytes.strip_prefix(MAGIC)?;
    let (length, rest) = rest.split_first_chunk::<8>()?;
    let (crc, rest) = rest.split_first_chunk::<4>()?;
    let length = usize::try_from(u64::from_le_bytes(*length)).ok()?;
    let (meta, state) = rest.split_at_checked(length)?;
    if crc32fast::hash(meta) != u32::from_le_bytes(*crc) {
        return None;
    }
    let (meta, state) = (postcard::from_bytes(meta).ok()?, bytes.len() - state.len());
    bytes.drain(..state);
    Some((meta, bytes))
}
