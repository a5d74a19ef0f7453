//! Takes a snapshot when the log has grown enough, and at a stop.

use std::sync::Arc;
use std::time::Duration;

use openraft::type_config::async_runtime::watch::WatchReceiver as _;

use super::error::OpenError;
use super::machine::Raft;
use super::snapshot_files::SnapshotFiles;
use crate::log::Writer;
use crate::raft::runtime::{Instant, sleep, timeout};
use crate::raft::types::LogId;

/// A snapshot that is so many times as long as the log after it is due. With less, more log is in
/// memory, and a start applies more of it; with more, the disk writes more snapshots.
const SNAPSHOT_SHARE: u64 = 12;

/// The same at a stop. The next start applies the log, which takes much longer than to write and
/// read a snapshot of the same length.
const STOP_SHARE: u64 = 128;

/// How long a snapshot may delay a stop. systemd kills a service after 90 seconds.
const STOP_MAX: Duration = Duration::from_secs(30);

/// How often to check whether a snapshot is written.
const POLL: Duration = Duration::from_millis(10);

/// Triggers snapshots, which keep the log short.
pub(crate) struct Compactor {
    raft: Raft,
    pub(crate) snapshots: SnapshotFiles,
    pub(crate) log: Arc<Writer>,
    /// The least bytes of log between two snapshots.
    snapshot_every: u64,
}

impl Compactor {
    pub(crate) const fn new(
        raft: Raft,
        snapshots: SnapshotFiles,
        log: Arc<Writer>,
        snapshot_every: u64,
    ) -> Self {
        Self { raft, snapshots, log, snapshot_every }
    }

    /// Triggers a snapshot if the log has grown enough since the last one, or if that one has failed.
    pub(crate) async fn make_snapshot_if_due(&self) {
        let again_at = self.snapshots.failure().as_ref().map(|(_, at)| *at);
        let is_due = match again_at {
            Some(at) => at <= Instant::now(),
            None => self.is_longer_than(SNAPSHOT_SHARE) && self.shortens_log(),
        };
        if is_due {
            // Has no effect while one is being taken.
            let _ = self.raft.trigger().snapshot().await;
        }
    }

    /// Makes a snapshot if that spares the next start more time than it takes.
    pub(crate) async fn make_snapshot_before_stop(&self, applied: u64) {
        if self.is_longer_than(STOP_SHARE) {
            // Without it, the next start applies the log.
            let _ = timeout(STOP_MAX, self.make_snapshot(applied)).await;
        }
    }

    /// Returns once a snapshot has the entries up to `applied`.
    pub(crate) async fn make_snapshot(&self, applied: u64) -> Result<(), OpenError> {
        let newest = || self.raft.metrics().borrow_watched().snapshot;
        while newest().is_none_or(|at| at.index() < applied) {
            let before = newest();
            // Has no effect while an older one is being taken.
            self.raft.trigger().snapshot().await.map_err(OpenError::engine)?;
            while newest() == before {
                if let Some((error, _)) = &*self.snapshots.failure() {
                    return Err(OpenError::Snapshots(Arc::clone(error)));
                }
                sleep(POLL).await;
            }
        }
        Ok(())
    }

    /// Returns `true` if entries could be purged after a snapshot. A log that keeps all of them would
    /// make the next snapshot due at once.
    fn shortens_log(&self) -> bool {
        let kept = self.raft.config().max_in_snapshot_log_to_keep;
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index());
        index(metrics.last_applied) > index(metrics.purged) + kept
    }

    /// Returns `true` if the log since the last snapshot is longer than that share of it.
    fn is_longer_than(&self, share: u64) -> bool {
        let due = self.snapshot_every.max(self.snapshots.newest_len() / share);
        self.log.bytes_since_purge() > due
    }
}
