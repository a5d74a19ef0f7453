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

use std::io::{self, BufReader, Read as _};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::text::format_version::NewerFormat;
use jeton_core::text::plain_text::error_chain;
use parking_lot::{Mutex, MutexGuard};
use thiserror::Error;

use crate::log::{Disk, DiskFile};
use crate::raft::runtime::Instant;
use crate::raft::types::{SnapshotMeta, TypeConfig};
use crate::snapshot::NextBytes;
use crate::{State, snapshot};

const MAGIC: &[u8] = b"jeton snapshot file 1\n";
const SUFFIX: &str = ".snapshot";
const UNFINISHED: &str = "unfinished";

/// How long to wait after a snapshot that could not be written.
const AGAIN_AFTER: Duration = Duration::from_secs(10);

/// The bytes of a snapshot that are written and synced at once. The log is on the same disk, and
/// its syncs would wait for more.
const WRITE_LEN: usize = 1024 * 1024;

/// The bytes of a snapshot that are read at once.
const READ_LEN: usize = 65_536;

/// The most bytes of metadata. A member takes some 50.
const META_LEN_MAX: usize = 1024 * 1024;

/// Why the newest snapshot could not be read.
#[derive(Debug, Error)]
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
    /// The newest snapshot has a newer format.
    #[error("cannot read {0}")]
    Newer(PathBuf, #[source] NewerFormat),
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
            Self::Newest(files) => files.read_to_send(&meta),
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
    /// Of the newest durable snapshot. It is in memory, because a write holds `disk` for long.
    newest_meta: Mutex<Option<SnapshotMeta>>,
    newest_len: AtomicU64,
    /// Why the last snapshot was not written or cannot be read, and when the next one is due.
    failure: Mutex<Option<(Arc<io::Error>, Instant)>>,
    is_closed: AtomicBool,
}

impl SnapshotFiles {
    pub(crate) fn new(disk: Box<dyn Disk>) -> Self {
        Self(Arc::new(Inner {
            dir: disk.path(""),
            disk: Mutex::new(disk),
            newest_meta: Mutex::default(),
            newest_len: AtomicU64::new(0),
            failure: Mutex::default(),
            is_closed: AtomicBool::new(false),
        }))
    }

    /// Returns the length in bytes of the newest snapshot.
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
            tracing::error!(
                %error, "no snapshot of the ledger can be written; it is tried again"
            );
        }
        *failure =
            saved.as_ref().err().map(|error| (Arc::clone(error), Instant::now() + AGAIN_AFTER));
        saved
    }

    fn replace_oldest(
        &self,
        copy: &dyn Fn() -> io::Result<(SnapshotMeta, State)>,
    ) -> io::Result<SnapshotMeta> {
        let disk = self.0.disk.lock();
        let write = || {
            let file = disk.create(UNFINISHED)?;
            let (meta, state) = copy()?;
            let len = write(&*file, &meta, state)?;
            disk.publish(&name(&meta), UNFINISHED, &*file)?;
            Ok((meta, len))
        };
        // What was written of it may take the last space.
        let write = || write().inspect_err(|_: &io::Error| drop(disk.remove(UNFINISHED)));
        // Not the last that is listed: the name of a later one may not be synced.
        let last = self.newest_meta().as_ref().map(name).unwrap_or_default();
        let (meta, len) = write().or_else(|_| keep(&**disk, &[&last]).and_then(|()| write()))?;
        self.note_newest(&meta, len);
        keep(&**disk, &[&last, &name(&meta)])?;
        Ok(meta)
    }

    /// Notes a durable snapshot. One that was built while a later one was installed does not count.
    fn note_newest(&self, meta: &SnapshotMeta, len: u64) {
        let mut newest = self.0.newest_meta.lock();
        if newest.as_ref().is_none_or(|newest| newest.last_log_id <= meta.last_log_id) {
            *newest = Some(meta.clone());
            self.0.newest_len.store(len, Ordering::Relaxed);
        }
    }

    /// Returns why the last snapshot was not written or cannot be read, and when the next is due.
    pub(crate) fn failure(&self) -> MutexGuard<'_, Option<(Arc<io::Error>, Instant)>> {
        self.0.failure.lock()
    }

    /// Returns what is wrong with the disk, if the last snapshot could not be written or read.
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

    /// Reads the newest snapshot: openraft's metadata, and the result of `decode` for the state.
    pub(crate) fn newest<T>(
        &self,
        decode: impl FnOnce(NextBytes<'_>) -> T,
    ) -> Result<Option<(SnapshotMeta, T)>, SnapshotFileError> {
        let disk = self.0.disk.lock();
        let io = |path: PathBuf| move |source| SnapshotFileError::Io { path, source };
        let names = names(&**disk).map_err(io(disk.path("")))?;
        let Some(name) = names.last() else { return Ok(None) };
        let (path, mut len) = (disk.path(name), 0);
        let counting = |input: NextBytes<'_>| {
            decode(&mut |len_max| {
                let bytes = input(len_max);
                len += bytes.len() as u64;
                bytes
            })
        };
        let newest = disk.reader(name).and_then(|file| read(file, counting));
        let newest = newest.map_err(io(path.clone()))?.ok_or_else(|| {
            match NewerFormat::check(MAGIC, disk.read(name, MAGIC.len()).unwrap_or_default()) {
                Ok(()) => SnapshotFileError::Damaged(path),
                Err(newer) => SnapshotFileError::Newer(path, newer),
            }
        })?;
        // Later, the newest file may be one whose name could not be synced.
        if self.newest_meta().is_none() {
            self.note_newest(&newest.0, len);
        }
        Ok(Some(newest))
    }

    /// Returns the newest snapshot that is not damaged. Only a restore may fall back like this.
    pub(crate) fn newest_readable(&self) -> Option<(SnapshotMeta, State)> {
        let disk = self.0.disk.lock();
        names(&**disk).ok()?.iter().rev().find_map(|name| {
            let (meta, state) = read(disk.reader(name).ok()?, snapshot::read).ok()??;
            Some((meta, state.ok()?))
        })
    }

    /// Returns the metadata of the newest snapshot, without waiting for the disk.
    pub(crate) fn newest_meta(&self) -> Option<SnapshotMeta> {
        self.0.newest_meta.lock().clone()
    }

    /// Reads the newest snapshot, which has at least the entries of `meta`, and checks it: a damaged
    /// one would stop the node that installs it. After a failure, the compactor writes a new one.
    fn read_to_send(&self, meta: &SnapshotMeta) -> io::Result<(SnapshotMeta, Vec<u8>)> {
        let error = match self.newest(|input| input(usize::MAX)) {
            Ok(Some((newest, bytes)))
                if newest.last_log_id >= meta.last_log_id && snapshot::is_intact(&bytes) =>
            {
                return Ok((newest, bytes));
            }
            Ok(_) => SnapshotFileError::Damaged(self.0.dir.join(name(meta))),
            Err(error) => error,
        };
        let why = error_chain(&error);
        self.failure().get_or_insert_with(|| {
            tracing::error!("{why}; a new snapshot is written");
            (Arc::new(io::Error::other(error)), Instant::now())
        });
        Err(io::Error::other(why))
    }
}

fn name(meta: &SnapshotMeta) -> String {
    format!("{:020}{SUFFIX}", meta.last_log_id.map_or(0, |last| last.index()))
}

/// Removes all snapshots but those with these names.
fn keep(disk: &dyn Disk, kept: &[&String]) -> io::Result<()> {
    names(disk)?.iter().filter(|name| !kept.contains(name)).try_for_each(|old| disk.remove(old))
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
    let meta = postcard::to_vec(meta).map_err(io::Error::other)?;
    let length = (meta.len() as u64).to_le_bytes();
    let crc = crc32fast::hash(&meta).to_le_bytes();
    let mut buffer = Vec::with_capacity(WRITE_LEN);
    buffer.extend([MAGIC, &length, &crc, &meta].concat());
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

/// Returns the metadata of a file and the result of `decode` for the rest, or `None` if the metadata
/// is damaged. To `decode`, a failed read looks like the end of the file, so that error comes first.
#[expect(clippy::disallowed_methods, reason = "jeton's own format")]
fn read<T>(
    file: impl io::Read,
    decode: impl FnOnce(NextBytes<'_>) -> T,
) -> io::Result<Option<(SnapshotMeta, T)>> {
    let (mut file, mut failure) = (BufReader::with_capacity(READ_LEN, file), None);
    let mut input = |len: usize| {
        // A damaged file can name any length.
        let mut bytes = Vec::with_capacity(len.min(READ_LEN));
        if let Err(error) = file.by_ref().take(len as u64).read_to_end(&mut bytes) {
            failure.get_or_insert(error);
        }
        bytes
    };
    let read = read_meta(&mut input).map(|meta| (meta, decode(&mut input)));
    failure.map_or(Ok(read), Err)
}

fn read_meta(input: NextBytes<'_>) -> Option<SnapshotMeta> {
    if input(MAGIC.len()) != MAGIC {
        return None;
    }
    let length = usize::try_from(u64::from_le_bytes(input(8).try_into().ok()?)).ok()?;
    let (crc, meta) = (input(4), input(length.min(META_LEN_MAX)));
    if meta.len() != length || crc != crc32fast::hash(&meta).to_le_bytes() {
        return None;
    }
    postcard::from_bytes(&meta).ok()
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};

    use jeton_core::token::UnixSeconds;

    use super::*;
    use crate::log::FileDisk;

    /// An operator who is told of damage replaces the ledger. A disk that fails may recover.
    #[test]
    fn a_read_that_fails_at_any_byte_is_not_taken_for_damage() {
        let dir = tempfile::tempdir().unwrap();
        let disk = FileDisk::new(dir.path());
        let state = State::new(UnixSeconds::new(1));
        write(&*disk.create("a").unwrap(), &SnapshotMeta::default(), state).unwrap();
        let bytes = fs::read(disk.path("a")).unwrap();
        assert!(read(&*bytes, snapshot::read).unwrap().unwrap().1.is_ok());
        for len in 0..=bytes.len() {
            let failing = bytes[..len].chain(File::open(dir.path()).unwrap());
            let error = read(failing, snapshot::read).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::IsADirectory, "{len}");
        }
    }

    #[test]
    fn refuses_metadata_with_a_wrong_length_without_reading_the_whole_file() {
        let meta = postcard::to_vec(&SnapshotMeta::default()).unwrap();
        let crc = crc32fast::hash(&meta).to_le_bytes();
        let file = |length: usize| [MAGIC, &(length as u64).to_le_bytes(), &crc, &meta].concat();
        assert!(read(&*file(meta.len()), |_| ()).unwrap().is_some());
        assert!(read(&*file(meta.len() + 1), |_| ()).unwrap().is_none());
        let mut rest = io::repeat(0).take(4 * META_LEN_MAX as u64);
        assert!(read(file(usize::MAX).chain(&mut rest), |_| ()).unwrap().is_none());
        assert!(rest.limit() > 0);
    }

    #[test]
    fn lists_snapshots_by_their_names_in_any_order_of_the_directory() {
        let dir = tempfile::tempdir().unwrap();
        let name = |number| format!("{number}{SUFFIX}");
        for number in [3, 7, 0, 5, 2, 6, 1, 4] {
            fs::write(dir.path().join(name(number)), "").unwrap();
        }
        let listed = names(&FileDisk::new(dir.path())).unwrap();
        assert_eq!(listed, Vec::from_iter((0..8).map(name)));
    }
}
