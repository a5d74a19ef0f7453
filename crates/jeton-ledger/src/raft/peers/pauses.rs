//! The pauses of a leader that is of no use.
//!
//! A voter that hears a leader votes for no other node. So a leader would stay for good although it
//! hears nothing, reaches only a few voters, loses all long messages, or can be reached by no other
//! node. A sound one applies an entry and gets a request of each voter every second. One that has
//! become a learner gets none, and is replaced as well.
//!
//! Source: "CheckQuorum" in Ongaro's dissertation, section 6.2. openraft's form of it
//! (`quorum_loss_probe_interval`) looks only at heartbeats, and begins after 450 ms.

use openraft::ServerState;
use parking_lot::Mutex;

use super::election_timeout::ElectionTimeout;
use crate::raft::runtime::Instant;
use crate::raft::types::{LogId, RaftMetrics, Vote};

/// How long such a leader sends before each pause, in milliseconds. It is long because disks that
/// are too slow for an election can still commit.
const SENDING_MS: u128 = 5_000;

/// When this node has to pause.
pub(crate) struct Pauses {
    /// How long a pause takes, in milliseconds.
    pause_ms: u128,
    leadership: Mutex<Option<Leadership>>,
}

/// The last signs that a leader is of use.
struct Leadership {
    vote: Vote,
    applied: Option<LogId>,
    applied_at: Instant,
    reached_at: Instant,
    is_logged: bool,
}

impl Pauses {
    pub(super) const fn new(timeout: ElectionTimeout) -> Self {
        Self { pause_ms: timeout.failover().as_millis(), leadership: Mutex::new(None) }
    }

    /// Notes that a request of another node has arrived.
    pub(crate) fn note_request(&self) {
        if let Some(leadership) = self.leadership.lock().as_mut() {
            leadership.reached_at = Instant::now();
        }
    }

    /// Returns `true` while this node must send no entry and no heartbeat.
    pub(super) fn is_pause(&self, metrics: &RaftMetrics) -> bool {
        let has_other_voters = metrics.membership_config.voter_ids().any(|id| id != metrics.id);
        if metrics.state == ServerState::Leader && has_other_voters {
            return self.is_pause_of(metrics.vote, metrics.last_applied);
        }
        *self.leadership.lock() = None;
        false
    }

    fn is_pause_of(&self, vote: Vote, applied: Option<LogId>) -> bool {
        let (mut leadership, now) = (self.leadership.lock(), Instant::now());
        leadership.take_if(|earlier| earlier.vote != vote);
        let new = Leadership { vote, applied, applied_at: now, reached_at: now, is_logged: false };
        let leadership = leadership.get_or_insert(new);
        if leadership.applied != applied {
            (leadership.applied, leadership.applied_at) = (applied, now);
        }
        let (applied, reached) = (leadership.applied_at.elapsed(), leadership.reached_at.elapsed());
        let is_pause =
            applied.max(reached).as_millis() % (SENDING_MS + self.pause_ms) >= SENDING_MS;
        if is_pause && !std::mem::replace(&mut leadership.is_logged, true) {
            tracing::warn!(
                seconds_without_entry = applied.as_secs(),
                seconds_without_request = reached.as_secs(),
                "this leader pauses, so that another one can be elected"
            );
        }
        is_pause
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use openraft::vote::RaftLeaderId as _;
    use tokio::time::advance;

    use super::*;
    use crate::NodeId;

    fn vote(term: u64) -> Vote {
        Vote::new_committed(term, NodeId(1))
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_sends_and_pauses_in_turns_until_it_is_elected_again() {
        let pauses = Pauses::new(ElectionTimeout::default());
        for (after_ms, is_pause) in
            [(0, false), (4_999, false), (1, true), (1_999, true), (1, false), (5_000, true)]
        {
            advance(Duration::from_millis(after_ms)).await;
            assert_eq!(pauses.is_pause_of(vote(1), None), is_pause);
        }
        assert!(!pauses.is_pause_of(vote(2), None));
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_pauses_unless_it_applies_entries_and_gets_requests() {
        let entry = LogId::new(vote(1).leader_id.to_committed(), 1);
        for (applied, is_reached, is_pause) in
            [(None, true, true), (Some(entry), false, true), (Some(entry), true, false)]
        {
            let pauses = Pauses::new(ElectionTimeout::default());
            pauses.is_pause_of(vote(1), None);
            advance(Duration::from_secs(5)).await;
            if is_reached {
                pauses.note_request();
            }
            assert_eq!(pauses.is_pause_of(vote(1), applied), is_pause);
        }
    }
}
