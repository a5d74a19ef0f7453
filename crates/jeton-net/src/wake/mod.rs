//! Lets a background task sleep until it has work.
//!
//! A task first subscribes, then looks, and then waits, so a change during the look wakes it again.
//! An event only says when to look, and never what has changed. Each wait also ends after a while,
//! because some changes cause no event: a mount, a file on NFS, a new process, a clock that is set.
//!
//! ```text
//! waiter    Waiter, all that one thread of enforcement waits for
//! files     FileEvents, the files that one task waits for
//! places    which inodes tell of a change at a path
//! notifier  the process's inotify instance, and the thread that reads it
//! ```

mod files;
mod notifier;
mod places;
#[cfg(test)]
mod tests;
mod waiter;

use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use jeton_core::token::UnixSeconds;
use tokio::sync::watch;
use tokio::time::timeout;

pub use files::FileEvents;
pub use waiter::Waiter;

/// How often the tasks that enforce revocations look although no event has come.
pub const RECHECK: Duration = Duration::from_secs(5);

/// The same for the prober and the reporter of tunnels, which enforce nothing unless they are told to.
pub const HELPER_RECHECK: Duration = Duration::from_secs(15);

/// The same for all other tasks.
pub const SLOW_RECHECK: Duration = Duration::from_mins(1);

/// How often a task looks while events cannot tell it, or while it waits for a failure to pass.
pub const POLL: Duration = Duration::from_millis(200);

/// Completes at the next change of a channel. Never completes if the sender is gone.
pub async fn next<T>(changes: &mut watch::Receiver<T>) {
    if changes.changed().await.is_err() {
        pending::<()>().await;
    }
}

/// Waits for the next change of a channel, for at most `max`. Returns `true` if there was one.
pub async fn changed<T>(changes: &mut watch::Receiver<T>, max: Duration) -> bool {
    timeout(max, next(changes)).await.is_ok()
}

/// Returns how long to sleep before `now` is compared with `deadline` again. Both are times of the
/// wall clock, which can be set, so this is at most [`SLOW_RECHECK`]. They are whole seconds, so the
/// last second is polled.
pub fn pause_until(deadline: UnixSeconds, now: UnixSeconds) -> Duration {
    let whole_seconds = deadline.get().saturating_sub(now.get()).saturating_sub(1);
    Duration::from_secs(whole_seconds).clamp(POLL, SLOW_RECHECK)
}

/// Blocks this thread until `event` completes, for at most `max`. Returns `true` if it has completed.
///
/// This needs no runtime, so `event` may wait for channels, but not for timers or sockets.
pub fn block(max: Duration, event: impl Future) -> bool {
    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let mut event = pin!(event);
    let began = Instant::now();
    while event.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
        let left = max.saturating_sub(began.elapsed());
        if left.is_zero() {
            return false;
        }
        thread::park_timeout(left);
    }
    true
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
