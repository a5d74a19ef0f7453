//! The log itself: creates, opens, appends, rotates and purges, one call at a time.

use std::collections::VecDeque;
use std::sync::Arc;

use super::error::lacks_space;
use super::replay::{self, Replay, SegmentStart};
use super::segment::{self, Active};
use super::{Cut, Disk, Head, LedgerId, LogError, LogState, Record, SegmentLen, frame};

/// A log that is open for appending. It locks its directory until it is dropped.
#[derive(Debug)]
pub struct Log {
    disk: Box<dyn Disk>,
    ledger: LedgerId,
    /// The length of new segments.
    segment_len: SegmentLen,
    /// All segments, oldest first; the last is the active one.
    segments: VecDeque<SegmentStart>,
    active: Active,
    /// The durable state, without the entries' bytes.
    head: Head,
    bytes_since_purge: u64,
    /// Whether this process has created the reserve for the next segment.
    has_reserve: bool,
    /// What was to be appended and is not durable yet, because it waits for space.
    unfinished: Vec<Record>,
    /// The first failure. Nothing is written after it.
    failure: Option<Arc<LogError>>,
}

/// What an open found.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Recovery {
    /// The torn tail that was cut, if there was one.
    pub cut: Option<Cut>,
    /// How many segments were read.
    pub segments: usize,
    /// How many frames were replayed.
    pub frames: u64,
}

impl Log {
    /// Creates an empty log in a directory that exists and has none.
    ///
    /// # Errors
    ///
    /// [`LogError::Missing`], [`LogError::Locked`], [`LogError::Exists`] or [`LogError::Io`]. After
    /// the last one, there is an empty log or none.
    pub fn create(
        mut disk: Box<dyn Disk>,
        ledger: LedgerId,
        segment_len: SegmentLen,
    ) -> Result<Self, LogError> {
        let exists = |disk: &dyn Disk| replay::list(disk).map(|numbers| !numbers.is_empty());
        if exists(&*disk)? {
            return Err(LogError::Exists);
        }
        lock(&mut *disk)?;
        // Another process may have created one in between.
        if exists(&*disk)? {
            return Err(LogError::Exists);
        }
        let head = Head::default();
        let link = segment::first_link(ledger);
        segment::create_reserve(&*disk, segment_len)?;
        let active = Active::begin(&*disk, segment_len, ledger, link, &head);
        let active = active.map_err(|error| {
            // There is no log yet that could continue.
            if let LogError::NoSpace(cause) = error { LogError::clone(&cause) } else { error }
        })?;
        let start = SegmentStart { segment: link.segment, last_index: None };
        Ok(Self {
            disk,
            ledger,
            segment_len,
            segments: VecDeque::from([start]),
            active,
            head,
            bytes_since_purge: 0,
            has_reserve: false,
            unfinished: Vec::new(),
            failure: None,
        })
    }

    /// Reads the log of `ledger` without a torn tail, and changes nothing. The caller must hold a
    /// lock.
    ///
    /// # Errors
    ///
    /// [`LogError::Missing`], [`LogError::Damaged`], [`LogError::OtherLedger`],
    /// [`LogError::Version`] or [`LogError::Io`].
    pub fn read(disk: &dyn Disk, ledger: LedgerId) -> Result<LogState, LogError> {
        replay::replay(disk, ledger).map(|replay| replay.state)
    }

    /// Opens the log of `ledger`, and returns it with its state and what the open found. Existing
    /// segments keep their length; new ones have `segment_len`.
    ///
    /// # Errors
    ///
    /// [`LogError::Missing`], [`LogError::Locked`], [`LogError::Damaged`],
    /// [`LogError::OtherLedger`], [`LogError::Version`]: nothing was changed.
    /// [`LogError::Io`]: nothing was lost.
    pub fn open(
        mut disk: Box<dyn Disk>,
        ledger: LedgerId,
        segment_len: SegmentLen,
    ) -> Result<(Self, LogState, Recovery), LogError> {
        let replay = Self::lock_and_read(&mut *disk, ledger)?;
        Self::continue_from(replay, disk, ledger, segment_len)
    }

    /// Does the first half of [`Log::open`], which changes nothing.
    pub(crate) fn lock_and_read(disk: &mut dyn Disk, ledger: LedgerId) -> Result<Replay, LogError> {
        if replay::list(disk)?.is_empty() {
            return Err(LogError::Missing);
        }
        lock(disk)?;
        replay::replay(disk, ledger)
    }

    /// Does the second half of [`Log::open`], on the disk that the first has locked.
    pub(crate) fn continue_from(
        Replay { state, segments, frames, bytes_since_purge, last, next, cut }: Replay,
        disk: Box<dyn Disk>,
        ledger: LedgerId,
        segment_len: SegmentLen,
    ) -> Result<(Self, LogState, Recovery), LogError> {
        let recovery = Recovery { cut, segments: segments.len(), frames };
        // The disk is written from here on; `mod.rs` says why also without a torn tail.
        let (last_len, bytes) = last;
        let active = Active::rewrite(&*disk, last_len, bytes, next)?;
        let head = state.head().clone();
        let mut log = Self {
            disk,
            ledger,
            segment_len,
            segments,
            active,
            head,
            bytes_since_purge,
            has_reserve: false,
            unfinished: Vec::new(),
            failure: None,
        };
        while log.delete_one_purged()? {}
        Ok((log, state, recovery))
    }

    /// Appends records and returns once they are durable. They may take several frames: after a
    /// crash or a failure, any prefix of them may be durable.
    ///
    /// # Errors
    ///
    /// [`LogError::Rejected`], [`LogError::TooLong`] and [`LogError::Unfinished`]: nothing was
    /// written, and the log remains usable. [`LogError::NoSpace`]: continue with [`Log::resume`].
    /// [`LogError::Io`]: any prefix of the records may be durable, and the log is poisoned.
    /// [`LogError::Poisoned`]: it was poisoned before.
    pub fn append(&mut self, records: &[Record]) -> Result<(), LogError> {
        self.check_usable()?;
        if !self.unfinished.is_empty() {
            return Err(LogError::Unfinished);
        }
        admit(&self.head, records, self.record_len_max())?;
        self.unfinished = records.to_vec();
        self.resume()
    }

    /// Continues the append that waits for space, and returns once it is durable.
    ///
    /// # Errors
    ///
    /// As [`Log::append`].
    pub fn resume(&mut self) -> Result<(), LogError> {
        self.check_usable()?;
        let result = self.write();
        if let Err(error) = &result
            && !matches!(error, LogError::NoSpace(_))
        {
            self.failure = Some(Arc::new(error.clone()));
        }
        result
    }

    /// Keeps space back for the next segment, if none is kept. Otherwise this is done when the
    /// active segment is full, and may fail then.
    ///
    /// # Errors
    ///
    /// [`LogError::Io`]; the log remains usable.
    pub fn keep_reserve(&mut self) -> Result<(), LogError> {
        // An operator may have removed it to free some space.
        let len = self.segment_len.bytes() as u64;
        self.has_reserve &= self.disk.open(segment::RESERVE, len).is_ok();
        if !self.has_reserve {
            segment::create_reserve(&*self.disk, self.segment_len)?;
            self.has_reserve = true;
        }
        Ok(())
    }

    /// Returns the most bytes that an encoded record may have. An entry has 17 more than its
    /// content.
    #[must_use]
    pub const fn record_len_max(&self) -> usize {
        self.segment_len.payload_len_max()
    }

    /// Returns how many bytes were appended since the last purge. A snapshot and a purge would
    /// spare the next replay from reading them.
    #[must_use]
    pub const fn bytes_since_purge(&self) -> u64 {
        self.bytes_since_purge
    }

    /// Returns the last index that is durable, 0 if there is none.
    pub(super) fn last_index(&self) -> u64 {
        self.head.last_index().unwrap_or_default()
    }

    fn check_usable(&self) -> Result<(), LogError> {
        self.failure.as_ref().map_or(Ok(()), |first| Err(LogError::Poisoned(Arc::clone(first))))
    }

    /// Writes and syncs frame after frame.
    fn write(&mut self) -> Result<(), LogError> {
        while !self.unfinished.is_empty() {
            // A frame that waits for space is packed again from the same records, so its bytes are
            // the same.
            let (payload, count) = pack(&self.unfinished, self.record_len_max());
            self.write_frame(&payload)?;
            for record in self.unfinished.drain(..count) {
                self.head.apply(&record)?;
                if record.is_purge() {
                    self.bytes_since_purge = 0;
                }
            }
            // A purge can leave many. The next appends would wait for all of them.
            self.delete_one_purged()?;
        }
        Ok(())
    }

    fn write_frame(&mut self, payload: &[u8]) -> Result<(), LogError> {
        let frame = match self.encode(payload) {
            Some(frame) => frame,
            None => {
                self.rotate()?;
                // A new segment has room for any admitted record.
                let len_max = self.record_len_max();
                self.encode(payload).ok_or(LogError::TooLong { len: payload.len(), len_max })?
            }
        };
        let path = || self.disk.path(&segment::name(self.active.next.segment));
        let Active { file, end, .. } = &self.active;
        let write = || file.write_all_at(&frame.bytes, *end as u64);
        let mut written = write();
        if written.as_ref().is_err_and(lacks_space) && self.has_reserve {
            // A disk that copies what is written to needs space for every write.
            self.has_reserve = false;
            written = self.disk.remove(segment::RESERVE).and_then(|()| write());
        }
        written.map_err(LogError::io("write", path())).map_err(LogError::before_sync)?;
        file.sync_data().map_err(LogError::io("sync", path()))?;
        self.active.end += frame.bytes.len();
        self.active.next = frame.next;
        self.bytes_since_purge += frame.bytes.len() as u64;
        Ok(())
    }

    fn encode(&self, payload: &[u8]) -> Option<frame::Encoded> {
        let Active { len, end, next, .. } = &self.active;
        frame::encode(*next, *end, len.bytes(), payload)
    }

    /// Starts a new segment. The old one is never written to again.
    fn rotate(&mut self) -> Result<(), LogError> {
        self.keep_reserve().map_err(LogError::before_sync)?;
        let link = self.active.next.next_segment();
        // If this fails for lack of space, the next attempt begins with a new reserve.
        self.has_reserve = false;
        self.active = Active::begin(&*self.disk, self.segment_len, self.ledger, link, &self.head)?;
        let last_index = self.head.last_index();
        self.segments.push_back(SegmentStart { segment: link.segment, last_index });
        Ok(())
    }

    /// Deletes the oldest segment if all of its entries are purged, but never the active one.
    /// Returns `true` if it did.
    fn delete_one_purged(&mut self) -> Result<bool, LogError> {
        let purged = self.head.purged_index();
        let is_purged = self.segments.get(1).is_some_and(|next| next.last_index <= purged);
        if !is_purged {
            return Ok(false);
        }
        let Some(oldest) = self.segments.pop_front() else { return Ok(false) };
        let name = segment::name(oldest.segment);
        let failed = |doing| LogError::io(doing, self.disk.path(&name));
        self.disk.remove(&name).map_err(failed("delete"))?;
        self.disk.sync_dir().map_err(failed("sync the directory of"))?;
        Ok(true)
    }
}

/// Rejects `records` that may not be appended to a log with this head.
pub(super) fn admit(head: &Head, records: &[Record], len_max: usize) -> Result<(), LogError> {
    let mut head = head.clone();
    for record in records {
        let len = record.encoded_len();
        if len > len_max {
            return Err(LogError::TooLong { len, len_max });
        }
        head.apply(record)?;
    }
    Ok(())
}

/// Encodes as many records as fit in a frame, at least one. Returns the payload and the number of
/// records in it.
fn pack(records: &[Record], len_max: usize) -> (Vec<u8>, usize) {
    let mut payload = Vec::new();
    let mut count = 0;
    for record in records {
        if count > 0 && payload.len() + record.encoded_len() > len_max {
            break;
        }
        record.encode(&mut payload);
        count += 1;
    }
    (payload, count)
}

fn lock(disk: &mut dyn Disk) -> Result<(), LogError> {
    let is_ours = disk.try_lock().map_err(LogError::io("lock", disk.path("lock")))?;
    if is_ours { Ok(()) } else { Err(LogError::Locked) }
}
