//! Limits the downloads under way to what the ledger and the signer can finish.
//!
//! No fixed number would do: a starved signer needs seconds for a few dozen downloads, while a node
//! that is far from its leader needs hundreds under way to be fast. So the window follows the
//! throughput. If it holds as many downloads as have finished in the last second, each takes about a
//! second (Little's law), and while they are quicker it doubles with every round trip.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::wait_queue::WaitQueue;

/// The size of the window of a node that was idle.
pub(crate) const WINDOW_MIN: usize = 32;

/// What replaces [`WINDOW_MIN`] once a download has taken longer than [`THROUGHPUT_PERIOD`].
const WINDOW_MIN_WHEN_SLOW: usize = 4;

/// The maximum size of the window.
const WINDOW_MAX: usize = 2_048;

/// How long a finished download widens the window.
const THROUGHPUT_PERIOD: Duration = Duration::from_secs(1);

/// The downloads that may count a use, and those that wait to do so.
#[derive(Clone, Debug, Default)]
pub(super) struct DownloadWindow(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    /// When each download under way was admitted, by its number.
    under_way: BTreeMap<u64, Instant>,
    admitted: u64,
    /// A download was slow, and the node has not been idle since.
    is_slow: bool,
    /// When recent downloads have finished, the oldest first.
    finished: VecDeque<Instant>,
    waiting: WaitQueue<DownloadPermit>,
}

/// A place in the window, which is free again when this is dropped.
#[derive(Debug)]
pub(super) struct DownloadPermit {
    window: DownloadWindow,
    number: u64,
    is_finished: bool,
}

impl DownloadWindow {
    /// Waits for a place. Returns `None` if there is none before `deadline`.
    pub(super) async fn admit(&self, deadline: Instant) -> Option<DownloadPermit> {
        let permit = {
            let mut inner = self.0.lock();
            if inner.has_room() {
                return Some(self.permit(&mut inner));
            }
            inner.waiting.push(deadline)
        };
        permit.await.ok()?.ok()
    }

    fn permit(&self, inner: &mut Inner) -> DownloadPermit {
        inner.admitted += 1;
        inner.under_way.insert(inner.admitted, Instant::now());
        DownloadPermit { window: self.clone(), number: inner.admitted, is_finished: false }
    }
}

impl Inner {
    /// Narrows the window if the oldest download is slow, without waiting for it to end.
    fn note_delay(&mut self) {
        let oldest = self.under_way.values().next();
        self.is_slow |= oldest.is_some_and(|at| at.elapsed() > THROUGHPUT_PERIOD);
    }

    /// Returns `true` if another download may begin. Only the end of a download makes room.
    fn has_room(&mut self) -> bool {
        let now = Instant::now();
        while self.finished.front().is_some_and(|at| now - *at >= THROUGHPUT_PERIOD) {
            self.finished.pop_front();
        }
        self.note_delay();
        let min = if self.is_slow { WINDOW_MIN_WHEN_SLOW } else { WINDOW_MIN };
        self.under_way.len() < WINDOW_MAX.min(min + self.finished.len())
    }
}

impl DownloadPermit {
    /// Frees the place of a download that has succeeded. Failures prove nothing about throughput.
    pub(super) fn finish(mut self) {
        self.is_finished = true;
    }
}

impl Drop for DownloadPermit {
    fn drop(&mut self) {
        let mut inner = self.window.0.lock();
        inner.note_delay();
        inner.under_way.remove(&self.number);
        if self.is_finished {
            inner.finished.push_back(Instant::now());
        }
        let mut admitted = Vec::new();
        while inner.has_room()
            && let Some(waiter) = inner.waiting.pop()
        {
            admitted.push((waiter, self.window.permit(&mut inner)));
        }
        inner.is_slow &= !inner.under_way.is_empty();
        // Unlock first, because the permit of a waiter that has just left is dropped here.
        drop(inner);
        for (waiter, permit) in admitted {
            drop(waiter.send(permit));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::time::{advance, sleep};

    use super::*;
    use crate::wait_queue::QUEUE_TIME_MAX;

    /// Takes all free places.
    fn fill(window: &DownloadWindow) -> Vec<DownloadPermit> {
        let deadline = Instant::now() + QUEUE_TIME_MAX;
        std::iter::from_fn(|| window.admit(deadline).now_or_never()?).take(9_999).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn doubles_with_each_round_trip_and_shrinks_when_nothing_finishes() {
        let window = DownloadWindow::default();
        drop(fill(&window));
        for size in [32, 64, 128, 256, 512, 1_024, 2_048, 2_048] {
            let permits = fill(&window);
            assert_eq!(permits.len(), size);
            advance(Duration::from_millis(100)).await;
            permits.into_iter().for_each(DownloadPermit::finish);
        }
        advance(Duration::from_secs(1)).await;
        assert_eq!(fill(&window).len(), 32);
    }

    #[tokio::test(start_paused = true)]
    async fn narrows_as_soon_as_a_download_is_slow() {
        for (count, age_ms, free) in [(8, 1_000, 24), (8, 1_001, 0), (1, 19_000, 3)] {
            let window = DownloadWindow::default();
            let mut permits = fill(&window);
            permits.truncate(count);
            advance(Duration::from_millis(age_ms)).await;
            assert_eq!(fill(&window).len(), free, "{count} for {age_ms} ms");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn keeps_a_slow_signer_busy_and_its_queue_short_at_ten_times_its_capacity() {
        let (window, signer) = (DownloadWindow::default(), Arc::new(tokio::sync::Mutex::new(())));
        let mut downloads = Vec::new();
        for _ in 0..4_000 {
            let (window, signer) = (window.clone(), Arc::clone(&signer));
            downloads.push(tokio::spawn(async move {
                let permit = window.admit(Instant::now() + QUEUE_TIME_MAX).await?;
                let counted_at = Instant::now();
                let _signing = signer.lock().await;
                sleep(Duration::from_millis(50)).await;
                permit.finish();
                Some(counted_at.elapsed())
            }));
            sleep(Duration::from_millis(5)).await;
        }
        let mut times = Vec::new();
        for download in downloads {
            times.extend(download.await.unwrap());
        }
        assert!(times[200..].iter().all(|time| time.as_millis() < 1_500), "{times:?}");
        sleep(THROUGHPUT_PERIOD).await;
        assert_eq!(fill(&window).len(), WINDOW_MIN, "an idle node starts afresh");
        assert!(times.len() >= 400, "{}", times.len());
        assert!(times.iter().all(|time| *time < Duration::from_secs(3)), "{times:?}");
    }
}
