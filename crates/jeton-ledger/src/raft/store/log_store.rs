//! openraft's log storage: votes and entries become records of [`ledger::log`](crate::log),
//! acknowledged once they are durable.
//!
//! The commit index is not stored. The log is applied again before the first read anyway, and
//! storing the index would cost a second sync for each entry.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::text::format_version::NewerFormat;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use super::acknowledged::Acknowledged;
use super::error::OpenError;
use super::steps::{EntrySummary, Step, report};
use crate::log::{self, Record, Writer};
use crate::raft::runtime::Instant;
use crate::raft::types::{LogId, RaftEntry, TypeConfig, Vote};
use crate::size::Size;
use crate::{Command, StateVersion};

/// How many bytes of entries one message to a follower carries at most, unless a single entry has
/// more: 8 s of the slowest line. Heartbeats wait behind a message there, and a message that breaks
/// off is sent again whole.
const APPEND_LEN_MAX: Size = Size { shipped: 256 * 1024, in_tests: 1_024 };

/// How long the log may take to make anything durable before its disk counts as hung. A sync takes
/// milliseconds, and on a bad disk some tenths of a second.
const ANSWER_MAX: Duration = Duration::from_secs(3);

/// The log for openraft. Clones share it.
///
/// The commit index is not stored: after a restart, the log is applied again once a majority has
/// confirmed it, and nothing is read before (see `RaftLedger::open`).
#[derive(Clone, Debug)]
pub(crate) struct LogStore {
    writer: Arc<Writer>,
    /// What is durable. It grows before openraft learns of a write, so before any answer.
    acknowledged: Arc<Mutex<Acknowledged>>,
    progress: Arc<Progress>,
}

/// Whether the log makes progress.
#[derive(Debug, Default)]
struct Progress(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// How many submissions are not durable yet.
    pending: usize,
    /// When one last became durable, or the first of these was made.
    since: Option<Instant>,
}

impl Progress {
    fn begin(&self) {
        let mut inner = self.0.lock();
        if inner.pending == 0 {
            inner.since = Some(Instant::now());
        }
        inner.pending += 1;
    }

    fn end(&self) {
        let mut inner = self.0.lock();
        *inner = Inner { pending: inner.pending.saturating_sub(1), since: Some(Instant::now()) };
    }
}

impl LogStore {
    /// # Errors
    ///
    /// [`io::ErrorKind::Other`] if the log holds what this version does not know.
    pub(crate) fn new(writer: Arc<Writer>) -> io::Result<Self> {
        let (vote, last) = (vote_of(&writer.state())?, last_log_id(&writer.state())?);
        let acknowledged = Arc::new(Mutex::new(Acknowledged::new(vote, last)));
        let purged = purged_log_id(&writer.state())?;
        report(|| {
            let entries = summarize(writer.state().entries().values());
            Step::Start { vote, purged, entries }
        });
        Ok(Self { writer, acknowledged, progress: Arc::default() })
    }

    /// Returns how far this node has acknowledged votes and entries.
    pub(crate) fn acknowledged(&self) -> Acknowledged {
        *self.acknowledged.lock()
    }

    /// Returns what is wrong with the disk of the log, if anything is.
    pub(crate) fn fault(&self) -> Option<DiskFault> {
        let Some(error) = self.writer.failure().or_else(|| self.writer.shortage()) else {
            return self.is_hung().then_some(DiskFault::Hung);
        };
        let fault = DiskFault::behind(&*error).unwrap_or(DiskFault::Failed);
        Some(error.dir().map_or(fault, |dir| fault.at(dir)))
    }

    /// Returns `true` if the log has made nothing durable for [`ANSWER_MAX`], because its disk hangs
    /// or is full. What is submitted now may still be written, long after its caller has given up.
    pub(crate) fn is_hung(&self) -> bool {
        let inner = self.progress.0.lock();
        inner.pending > 0 && inner.since.is_some_and(|since| since.elapsed() > ANSWER_MAX)
    }

    /// Writes records and returns once they are durable.
    async fn write(&self, records: Vec<Record>) -> io::Result<()> {
        let (done, durable) = oneshot::channel();
        self.submit(records, move |result| {
            // The receiver is gone if the engine is stopping.
            let _ = done.send(result);
        });
        durable.await.map_err(io::Error::other)?
    }

    fn submit(&self, records: Vec<Record>, done: impl FnOnce(io::Result<()>) + Send + 'static) {
        let progress = Arc::clone(&self.progress);
        progress.begin();
        self.writer.submit(
            records,
            Box::new(move |result| {
                progress.end();
                done(result.map_err(io::Error::other));
            }),
        );
    }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        // Cloned, then decoded: submissions wait while the state is locked.
        let bytes: Vec<_> =
            self.writer.state().entries().range(range).map(|(_, e)| e.clone()).collect();
        bytes.iter().map(|bytes| decode(bytes)).collect()
    }

    /// Returns the entries for one message to a follower.
    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        let bytes = first_message(self.writer.state().entries().range(start..end).map(|(_, e)| e));
        bytes.iter().map(|bytes| decode(bytes)).collect()
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        vote_of(&self.writer.state())
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let state = self.writer.state();
        let (last_purged_log_id, last_log_id) = (purged_log_id(&state)?, last_log_id(&state)?);
        Ok(LogState { last_purged_log_id, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        self.write(vec![Record::Vote(encode(vote)?)]).await?;
        self.acknowledged.lock().add_vote(vote);
        report(|| Step::Vote(*vote));
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut last = None;
        let records: io::Result<Vec<_>> = entries
            .into_iter()
            .map(|entry| {
                last = Some(entry.log_id);
                Ok(Record::Entry { index: entry.log_id.index(), bytes: encode(&entry)? })
            })
            .collect();
        let (records, acknowledged) = (records?, Arc::clone(&self.acknowledged));
        report(|| {
            Step::Append(summarize(records.iter().filter_map(|record| match record {
                Record::Entry { bytes, .. } => Some(bytes),
                Record::Vote(_) | Record::TruncateAfter(_) | Record::Purge { .. } => None,
            })))
        });
        self.submit(records, move |result| {
            if let Some(last) = last.filter(|_| result.is_ok()) {
                acknowledged.lock().add_entry(&last);
                report(|| Step::Sync(last));
            }
            callback.io_completed(result);
        });
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        report(|| Step::TruncateAfter(last));
        self.write(vec![Record::TruncateAfter(last.map(|last| last.index()))]).await
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        self.write(vec![Record::Purge { index: upto.index(), bytes: encode(&upto)? }]).await?;
        // A snapshot may replace entries that this log never held.
        self.acknowledged.lock().add_entry(&upto);
        report(|| Step::Purge(upto));
        Ok(())
    }
}

/// Rejects the log of the ledger in `dir` if a newer jeton has written to it: it raises the state
/// version above `newest`, or holds what does not decode, such as an unknown command.
pub(crate) fn check_content(
    dir: &Path,
    state: &log::LogState,
    newest: StateVersion,
) -> Result<(), OpenError> {
    let newer = |_| OpenError::Newer(dir.join("log"), NewerFormat::Content);
    for bytes in state.entries().values() {
        let entry: RaftEntry = decode(bytes).map_err(newer)?;
        let EntryPayload::Normal(entry) = entry.payload else { continue };
        for command in entry.commands {
            if let Command::Upgrade(version) = command {
                version.check(newest)?;
            }
        }
    }
    vote_of(state).and_then(|_| purged_log_id(state)).map(drop).map_err(newer)
}

/// Summarizes entries as the log holds them.
fn summarize<'log>(entries: impl Iterator<Item = &'log Arc<[u8]>>) -> Vec<EntrySummary> {
    entries.filter_map(|bytes| Some(EntrySummary::new(&decode(bytes).ok()?, bytes))).collect()
}

/// Returns the first of `entries`, and as many further ones as fit into [`APPEND_LEN_MAX`] with it.
fn first_message<'a>(entries: impl Iterator<Item = &'a Arc<[u8]>>) -> Vec<Arc<[u8]>> {
    let mut len = 0;
    let fitting = entries.enumerate().take_while(|(number, entry)| {
        len += entry.len();
        *number == 0 || len <= APPEND_LEN_MAX.get()
    });
    fitting.map(|(_, entry)| Arc::clone(entry)).collect()
}

fn vote_of(state: &log::LogState) -> io::Result<Option<Vote>> {
    state.head().vote.as_ref().map(|bytes| decode(bytes)).transpose()
}

fn purged_log_id(state: &log::LogState) -> io::Result<Option<LogId>> {
    state.head().purged.as_ref().map(|(_, bytes)| decode(bytes)).transpose()
}

fn last_log_id(state: &log::LogState) -> io::Result<Option<LogId>> {
    match state.entries().last_key_value() {
        Some((_, bytes)) => Ok(Some(decode::<RaftEntry>(bytes)?.log_id)),
        None => purged_log_id(state),
    }
}

fn encode(value: &impl Serialize) -> io::Result<Arc<[u8]>> {
    postcard::to_vec(value).map(Arc::from).map_err(io::Error::other)
}

/// Decodes a value from the log.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    postcard::from_bytes(bytes).map_err(io::Error::other)
}

/// Decodes the `entries` from the index `first` up to the first gap.
pub(crate) fn consecutive_entries(
    entries: &BTreeMap<u64, Arc<[u8]>>,
    first: u64,
) -> impl Iterator<Item = io::Result<RaftEntry>> {
    (first..=u64::MAX).map_while(|index| entries.get(&index)).map(|bytes| decode(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_the_entries_that_fit_and_at_least_one() {
        let max = APPEND_LEN_MAX.get();
        for (lens, fitting) in [
            (&[][..], 0),
            (&[1, 1], 2),
            (&[1, max - 1, 1], 2),
            (&[1, max, 1], 1),
            (&[max + 1, 1], 1),
        ] {
            let entries: Vec<Arc<[u8]>> = lens.iter().map(|len| vec![0; *len].into()).collect();
            assert_eq!(first_message(entries.iter()).len(), fitting, "{lens:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_for_the_disk_begins_with_the_first_submission() {
        let (progress, first) = (Progress::default(), Instant::now());
        for _ in 0..2 {
            progress.begin();
            assert_eq!(progress.0.lock().since, Some(first));
            tokio::time::advance(ANSWER_MAX).await;
        }
    }
}
