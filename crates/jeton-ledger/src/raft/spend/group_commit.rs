//! When a batch is complete.
//!
//! An entry costs a sync on each node and a message to each, however few commands it has. A fast disk
//! would make an entry of almost each command. So a batch waits briefly for as many commands as were
//! pending at once since the last batch. So a single client waits at most once, right after others, and
//! no batch waits if the last one is older than [`INTERVAL_MAX`]. PostgreSQL's `commit_delay` has the
//! same purpose.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::mpsc::Receiver;

use crate::raft::runtime::{Instant, timeout_at};

/// How long after the last batch a batch stops waiting. A timer may add a millisecond.
const INTERVAL_MAX: Duration = Duration::from_millis(4);

/// A batch of this many commands waits for no more. Their share of the entry's cost is small.
const EXPECTED_MAX: usize = 256;

/// How many commands one entry may carry. The batcher limits their bytes.
const ENTRY_MAX: usize = 1_024;

/// Counts the callers that wait for an outcome.
#[derive(Debug, Default)]
pub(super) struct Concurrency {
    now: AtomicUsize,
    /// The most at once since the last batch.
    peak: AtomicUsize,
}

/// Counts as a caller until it is dropped.
pub(super) struct ConcurrencyGuard<'a>(&'a Concurrency);

/// Takes commands from a queue in batches.
pub(super) struct GroupCommit<T> {
    queue: Receiver<T>,
    concurrency: Arc<Concurrency>,
    /// When the next batch stops waiting.
    due: Instant,
}

impl Concurrency {
    /// Counts a caller that is about to queue its command.
    pub(super) fn enter(&self) -> ConcurrencyGuard<'_> {
        let now = self.now.fetch_add(1, Ordering::Relaxed) + 1;
        self.peak.fetch_max(now, Ordering::Relaxed);
        ConcurrencyGuard(self)
    }
}

impl Drop for ConcurrencyGuard<'_> {
    fn drop(&mut self) {
        self.0.now.fetch_sub(1, Ordering::Relaxed);
    }
}

impl<T> GroupCommit<T> {
    pub(super) fn new(queue: Receiver<T>, concurrency: Arc<Concurrency>) -> Self {
        Self { queue, concurrency, due: Instant::now() }
    }

    /// Returns the next batch; `None` once the queue is closed and empty.
    pub(super) async fn next(&mut self) -> Option<Vec<T>> {
        let Concurrency { now, peak } = &*self.concurrency;
        let mut batch = Vec::new();
        self.queue.recv_many(&mut batch, ENTRY_MAX).await;
        while batch.len() < peak.load(Ordering::Relaxed).min(EXPECTED_MAX) {
            let room = ENTRY_MAX - batch.len();
            let more = timeout_at(self.due, self.queue.recv_many(&mut batch, room));
            let Ok(1..) = more.await else { break };
        }
        peak.store(now.load(Ordering::Relaxed), Ordering::Relaxed);
        self.due = Instant::now() + INTERVAL_MAX;
        (!batch.is_empty()).then_some(batch)
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc::{Sender, channel};
    use tokio::time::sleep;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Returns a queue whose last batch had so many callers.
    async fn after_a_batch_of(callers: usize) -> (Sender<()>, GroupCommit<()>) {
        let ((sender, queue), concurrency) = (channel(4 * ENTRY_MAX), Arc::default());
        let mut batches = GroupCommit::new(queue, Arc::clone(&concurrency));
        let _guards: Vec<_> = (0..callers).map(|_| concurrency.enter()).collect();
        assert_eq!(next_of(callers, &sender, &mut batches).await, (callers, Duration::ZERO));
        (sender, batches)
    }

    fn send(count: usize, sender: &Sender<()>) {
        (0..count).for_each(|_| sender.try_send(()).unwrap());
    }

    /// Queues commands, and returns the length of the next batch and how long it waited.
    async fn next_of(
        count: usize,
        sender: &Sender<()>,
        batches: &mut GroupCommit<()>,
    ) -> (usize, Duration) {
        let began = Instant::now();
        send(count, sender);
        (batches.next().await.unwrap().len(), began.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_client_waits_only_once_for_others_that_have_left() {
        let (sender, mut batches) = after_a_batch_of(3).await;
        let concurrency = Arc::clone(&batches.concurrency);
        for wait in [INTERVAL_MAX, Duration::ZERO, Duration::ZERO] {
            let _guard = concurrency.enter();
            assert_eq!(next_of(1, &sender, &mut batches).await, (1, wait));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_waits_for_a_caller_that_overlapped_with_the_last_one() {
        for (late, len) in [(1, 2), (2 * ENTRY_MAX, ENTRY_MAX)] {
            let (sender, mut batches) = after_a_batch_of(1).await;
            drop([batches.concurrency.enter(), batches.concurrency.enter()]);
            let later = async {
                sleep(MS).await;
                send(late, &sender);
            };
            assert_eq!(tokio::join!(next_of(1, &sender, &mut batches), later).0, (len, MS));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_after_a_pause_does_not_wait() {
        let (sender, mut batches) = after_a_batch_of(3).await;
        sleep(INTERVAL_MAX).await;
        assert_eq!(next_of(1, &sender, &mut batches).await, (1, Duration::ZERO));
        drop(sender);
        assert_eq!(batches.next().await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_batch_does_not_wait() {
        let (sender, mut batches) = after_a_batch_of(ENTRY_MAX).await;
        let next = next_of(EXPECTED_MAX, &sender, &mut batches).await;
        assert_eq!(next, (EXPECTED_MAX, Duration::ZERO));
    }
}
