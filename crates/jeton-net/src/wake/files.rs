//! The files that one task waits for.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use jeton_core::os::file_version::{FileVersion, ObservedFiles, observe};
use tokio::time::timeout;

use super::notifier::{Coverage, Notifier, SHARED, Subscriber};
use super::places::{self, Places};
use super::{POLL, SLOW_RECHECK, block};

/// How long a file stays watched after the task has last looked at it. A task need not look at all of
/// its files each time it wakes.
const FORGOTTEN_AFTER: Duration = SLOW_RECHECK.saturating_mul(3);

/// Wakes a task when a file changes that the task has looked at.
///
/// No list of files has to be kept in step with the code: [`watch`](Self::watch) finds out whose
/// versions the task reads. If inotify cannot watch them all, each wait is as short as [`POLL`].
#[derive(Debug)]
pub struct FileEvents {
    notifier: Option<Arc<Notifier>>,
    subscriber: Arc<Subscriber>,
    /// The version of each file, and when the task last read it.
    files: BTreeMap<PathBuf, (Option<FileVersion>, Instant)>,
    coverage: Coverage,
}

impl Default for FileEvents {
    fn default() -> Self {
        Self::with_notifier(SHARED.clone())
    }
}

impl FileEvents {
    pub(super) fn with_notifier(notifier: Option<Arc<Notifier>>) -> Self {
        Self {
            notifier,
            subscriber: Arc::default(),
            files: BTreeMap::new(),
            coverage: Coverage::default(),
        }
    }

    /// Runs `work`, and from then on watches each file whose version it has read.
    pub fn watch<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let (result, files) = observe(work);
        self.add(files);
        result
    }

    /// Watches the files that [`observe`] has found on another thread. Call this, or
    /// [`watch`](Self::watch), once between two waits.
    pub fn add(&mut self, observed: ObservedFiles) {
        let now = Instant::now();
        let mut has_changed = self.subscriber.has_event.swap(false, Ordering::AcqRel);
        for (path, version) in observed {
            // Another version without an event may mean that something is mounted there now.
            let known = self.files.insert(path, (version, now));
            has_changed |= known.is_none_or(|(known, _)| known != version);
        }
        let count = self.files.len();
        self.files.retain(|_, (_, read_at)| now - *read_at < FORGOTTEN_AFTER);

        let notifier = self.notifier.as_ref().filter(|it| !it.is_broken.load(Ordering::Relaxed));
        let Some(notifier) = notifier else {
            self.coverage =
                if self.files.is_empty() { Coverage::Unbroken } else { Coverage::Incomplete };
            return;
        };
        // After new watches, the places are found once more: a directory may have changed in between.
        if has_changed || self.files.len() < count || self.coverage != Coverage::Unbroken {
            self.coverage = notifier.subscribe(&self.subscriber, places::find(self.files.keys()));
        }
    }

    /// Waits until a file may have changed, for at most `max`. Returns `false` if no file has changed,
    /// as far as events can tell.
    pub async fn changed(&self, max: Duration) -> bool {
        let has_event = timeout(self.limit(max), self.subscriber.woken.notified()).await.is_ok();
        has_event || self.coverage != Coverage::Unbroken
    }

    /// Blocks until a file may have changed or `other` completes, for at most `max`. Returns `false` if
    /// no file has changed, as far as events can tell.
    pub fn block(&self, max: Duration, other: impl Future) -> bool {
        let mut has_event = false;
        block(self.limit(max), async {
            tokio::select! {
                () = self.subscriber.woken.notified() => has_event = true,
                _ = other => {}
            }
        });
        has_event || self.coverage != Coverage::Unbroken
    }

    fn limit(&self, max: Duration) -> Duration {
        match self.coverage {
            Coverage::Unbroken => max,
            Coverage::Extended | Coverage::Incomplete => max.min(POLL),
        }
    }
}

impl Drop for FileEvents {
    fn drop(&mut self) {
        if let Some(notifier) = &self.notifier {
            notifier.subscribe(&self.subscriber, Places::new());
        }
    }
}
