//! The pauses of a leader that no majority answers.
//!
//! A voter that hears a leader votes for no other node. So a leader that is heard but hears nothing,
//! or that reaches only a few voters, would keep a majority from electing its successor for good.
//! openraft's `quorum_loss_probe_interval` stops only heartbeats, and already after 450 ms.
//! Source: "CheckQuorum" in Ongaro's dissertation, section 6.2.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::ledger::raft::runtime::Instant;

/// How long such a leader sends before each pause, in milliseconds.
const SENDING_MS: u128 = 1_000;

/// How long a pause takes, in milliseconds: more than the lease and two election timeouts.
const PAUSE_MS: u128 = 1_500;

/// Since when this node leads without a majority, if it does.
#[derive(Default)]
pub(crate) struct Pauses(Mutex<Option<Instant>>);

impl Pauses {
    /// Notes whether this node leads without a majority now.
    pub(crate) fn observe(&self, lacks_majority: bool) {
        let mut since = self.since();
        *since = lacks_majority.then(|| since.unwrap_or_else(Instant::now));
    }

    /// Returns `true` while the engine must send nothing.
    pub(super) fn is_pause(&self) -> bool {
        let is_pause = |ms| ms % (SENDING_MS + PAUSE_MS) >= SENDING_MS;
        self.since().is_some_and(|since| is_pause(since.elapsed().as_millis()))
    }

    fn since(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_leader_sends_and_pauses_in_turns_until_a_majority_answers() {
        let pauses = Pauses::default();
        for (after_ms, is_pause) in
            [(0, false), (999, false), (1, true), (1_499, true), (1, false), (1_000, true)]
        {
            tokio::time::advance(Duration::from_millis(after_ms)).await;
            pauses.observe(true);
            assert_eq!(pauses.is_pause(), is_pause);
        }
        pauses.observe(false);
        assert!(!pauses.is_pause());
    }
}
