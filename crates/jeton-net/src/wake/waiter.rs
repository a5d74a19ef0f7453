//! What a thread of enforcement waits for: work from the service, its files, or the end.

use std::future::pending;
use std::time::Duration;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{FileEvents, block, next};

/// Blocks one thread between its rounds.
#[derive(Debug)]
pub struct Waiter {
    /// Changes when the service may have work for the thread.
    work: watch::Receiver<u64>,
    files: FileEvents,
    stop: CancellationToken,
}

impl Waiter {
    pub fn new(work: watch::Receiver<u64>, stop: &CancellationToken) -> Self {
        Self { work, files: FileEvents::default(), stop: stop.clone() }
    }

    /// Returns a waiter that no service wakes.
    pub fn without_service(stop: &CancellationToken) -> Self {
        Self::new(watch::channel(0).1, stop)
    }

    /// Returns a waiter for another thread, which stops together with this one.
    pub fn sibling(&self, work: watch::Receiver<u64>) -> Self {
        Self::new(work, &self.stop)
    }

    pub fn is_stopped(&self) -> bool {
        self.stop.is_cancelled()
    }

    /// Runs `round`, and watches the files that it has looked at.
    pub fn watch<T>(&mut self, round: impl FnOnce() -> T) -> T {
        self.files.watch(round)
    }

    /// Blocks until the next round is due, for at most `max`.
    pub fn wait(&mut self, max: Duration) {
        self.wait_or(max, pending());
    }

    /// Does what [`Self::wait`] does, but also returns once `event` has happened.
    pub fn wait_or(&mut self, max: Duration, event: impl Future<Output = ()>) {
        let work = next(&mut self.work);
        let either = async {
            tokio::select! {
                () = work => {}
                () = event => {}
            }
        };
        self.files.block(max, self.stop.run_until_cancelled(either));
    }

    /// Blocks for `time`, whatever changes, unless the thread is to stop.
    pub fn sleep(&self, time: Duration) {
        block(time, self.stop.cancelled());
    }
}
