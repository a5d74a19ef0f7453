//! Tells the enforcement loops when to ask for work: those of the node through a channel, and those
//! of `jeton enforce` through a long poll.
//!
//! There is one version for all kinds of work. The loops fetch the work itself by their own requests,
//! and do so every few seconds anyway. So a lost announcement only delays it.

use std::time::{Duration, Instant};

use jeton_api::json::enforcement::WorkQuery;
use jeton_core::os::random;
use jeton_net::wake;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// The longest time for which a long poll is held.
const WAIT_MAX: Duration = Duration::from_mins(1);

/// The version of the work, and those who wait for the next one.
#[derive(Debug)]
pub struct WorkSignal {
    version: watch::Sender<u64>,
    /// When a probe becomes due although nothing else happens.
    probe_due: watch::Sender<Option<Instant>>,
    /// Ends all long polls, because the node stops.
    pub closed: CancellationToken,
}

impl Default for WorkSignal {
    fn default() -> Self {
        // With a random start, a version from another node or an earlier run is never the current one.
        let first = random::bytes().map_or(0, u32::from_be_bytes);
        Self {
            version: watch::Sender::new(first.into()),
            probe_due: watch::Sender::default(),
            closed: CancellationToken::new(),
        }
    }
}

impl WorkSignal {
    /// Wakes all loops.
    pub fn announce(&self) {
        self.version.send_modify(|version| *version += 1);
    }

    pub fn watch(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Returns the version once the sender of `query` has not seen it, or when its time is over.
    /// Returns `None` if the node stops.
    pub async fn wait(&self, query: WorkQuery) -> Option<u64> {
        let mut version = self.watch();
        let time = Duration::from_secs(query.wait_s.into()).min(WAIT_MAX);
        let changed = async {
            if query.seen == Some(*version.borrow_and_update()) {
                wake::changed(&mut version, time).await;
            }
        };
        self.closed.run_until_cancelled(changed).await?;
        Some(*self.version.borrow())
    }

    pub(super) fn set_probe_due(&self, due: Option<Instant>) {
        self.probe_due.send_if_modified(|known| std::mem::replace(known, due) != due);
    }

    /// Announces each probe that becomes due. Never returns.
    pub(super) async fn follow_probe_due(&self) {
        let mut changes = self.probe_due.subscribe();
        loop {
            let due = *changes.borrow_and_update();
            if let Some(due) = due {
                if wake::changed(&mut changes, due.saturating_duration_since(Instant::now())).await
                {
                    continue;
                }
                self.announce();
            }
            wake::next(&mut changes).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_long_poll_ends_with_new_work_with_its_time_or_with_the_node() {
        let work = WorkSignal::default();
        let began = Instant::now();
        let first = work.wait(WorkQuery { seen: None, wait_s: 20 }).await.unwrap();
        let query = WorkQuery { seen: Some(first), wait_s: 20 };
        assert_eq!(began.elapsed().as_secs(), 0);
        assert_eq!((work.wait(query).await, began.elapsed().as_secs()), (Some(first), 20));

        let (second, ()) = tokio::join!(biased; work.wait(query), async { work.announce() });
        assert_eq!(second, Some(first + 1));
        assert_eq!(work.wait(query).await, second, "an announcement between two polls");

        let query = WorkQuery { seen: second, ..query };
        let (third, ()) = tokio::join!(biased; work.wait(query), async { work.closed.cancel() });
        assert_eq!((third, began.elapsed().as_secs()), (None, 20));
    }
}
