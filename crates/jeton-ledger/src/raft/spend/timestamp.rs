//! The time that a leader puts on an entry: its own clock, limited so that a wrong clock cannot
//! carry the ledger into the future.
//!
//! `log_time` never goes back by itself, so a leader whose clock is ahead would expire tokens for
//! good. A `log_time` that lags does no harm: each node judges expiry by its own clock too, and
//! counts are only kept for longer.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::token::UnixSeconds;

use crate::raft::peers::{Peers, is_off};
use crate::{CLOCK_OFFSET_MAX, Command, StateVersion};

/// A longer step of the clock, in seconds, means that the whole cluster was down, or that its
/// clocks are wrong; not that two clocks differ.
const OUTAGE: u64 = 2 * CLOCK_OFFSET_MAX;

/// The clock for the timestamps of entries.
pub(crate) struct LeaderClock {
    peers: Arc<Peers>,
}

impl LeaderClock {
    pub(crate) const fn new(peers: Arc<Peers>) -> Self {
        Self { peers }
    }

    /// Returns the timestamp for an entry.
    pub(crate) fn now(&self) -> UnixSeconds {
        let own = self.peers.clock.now();
        let ledger = self.peers.applied.log_time();
        let others = self.peers.persistent_others();
        // The only persistent node has only its own clock to compare with.
        let offsets =
            if others.is_empty() { vec![0] } else { self.peers.reports.offsets(&others, own) };
        let is_believed = self.peers.clock.is_believed();
        entry_time(own, ledger.now, ledger.since.elapsed(), &offsets, is_believed)
    }

    /// Returns the command that dates an entry whose `timestamp` is behind the clock, unless
    /// something contradicts that clock.
    pub(crate) fn reading(&self, timestamp: UnixSeconds) -> Option<Command> {
        let now = self.peers.clock.now();
        // A busy log is often one second behind. That matters too, because verdicts ask whether a
        // connection began after a revocation.
        let is_useful = timestamp < now
            && self.peers.applied.version() >= StateVersion::CLOCK_READINGS
            && self.peers.clock.fault(timestamp).is_none();
        is_useful.then_some(Command::ClockReading(now))
    }
}

/// Returns the timestamp for an entry.
///
/// `own` is the leader's clock, `log_time` the latest time of the log, `since` how long ago that
/// time was reached, and `offsets` how far the other clocks are ahead. `is_believed` unless the
/// clock may have been set wrongly.
///
/// - It is at most [`CLOCK_OFFSET_MAX`] ahead of the latest of the expected time (`log_time` plus
///   `since`) and the other clocks.
/// - If most other clocks contradict this one, it is the expected time.
/// - It gains at most one second a second on the log, so that the next leader still remembers a
///   verdict when its retry arrives. A step that is longer than [`OUTAGE`] is taken at once, but
///   only by a clock that is believed.
pub(crate) fn entry_time(
    own: UnixSeconds,
    log_time: UnixSeconds,
    since: Duration,
    offsets: &[i64],
    is_believed: bool,
) -> UnixSeconds {
    let expected = log_time.get().saturating_add(since.as_secs());
    let others = offsets.iter().map(|offset| own.get().saturating_add_signed(*offset));
    let ceiling = others.fold(expected, u64::max).saturating_add(CLOCK_OFFSET_MAX);
    let wanted = if is_off(offsets) { expected } else { own.get().min(ceiling) };
    let time = if wanted <= expected.saturating_add(OUTAGE) {
        let doubled = since.saturating_mul(2).as_secs();
        wanted.min(log_time.get().saturating_add(doubled))
    } else if is_believed {
        wanted
    } else {
        expected
    };
    // If this is before `log_time`, the ledger stays at `log_time`.
    UnixSeconds::new(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: u64 = 1_790_000_000;

    fn at(own: u64, since_ms: u64, offsets: &[i64]) -> i64 {
        time(own, since_ms, offsets, true)
    }

    fn time(own: u64, since_ms: u64, offsets: &[i64], is_believed: bool) -> i64 {
        let since = Duration::from_millis(since_ms);
        let [own, log_time] = [own, LOG].map(UnixSeconds::new);
        let time = entry_time(own, log_time, since, offsets, is_believed);
        time.get().cast_signed() - LOG.cast_signed()
    }

    #[test]
    fn takes_a_good_clock_as_it_is() {
        assert_eq!(at(LOG, 300, &[0, 0]), 0);
        assert_eq!(at(LOG + 1, 1_000, &[0, 1]), 1);
        assert_eq!(at(LOG + 10, 9_800, &[0, 0]), 10);
        assert_eq!(at(LOG - 500, 5_000, &[0, 0]), -500);
    }

    #[test]
    fn a_fast_clock_gains_one_second_a_second_and_at_most_sixty() {
        assert_eq!(at(LOG + 50, 400, &[-50]), 0);
        assert_eq!(at(LOG + 50, 1_000, &[-50]), 2);
        assert_eq!(at(LOG + 3_600, 1_000, &[-3_600]), 2);
        // In time it gets ahead, but never farther than this.
        assert_eq!(at(LOG + 3_600, 100_000, &[-3_500]), 160);
    }

    #[test]
    fn ignores_a_clock_that_most_contradict_even_if_one_is_as_wrong() {
        assert_eq!(at(LOG + 2_910, 5_000, &[501, -2_904, -2_904]), 5);
        assert_eq!(at(LOG + 2_910, 5_000, &[501, -2_904]), 5);
        assert_eq!(at(LOG - 2_910, 5_000, &[2_914, 2_915]), 5);
    }

    #[test]
    fn catches_up_at_once_after_an_outage_of_the_whole_cluster() {
        let month = 30 * 86_400;
        assert_eq!(at(LOG + month, 3_000, &[0, -2]), month.cast_signed());
        assert_eq!(at(LOG + month + 3_600, 3_000, &[-3_600]), month.cast_signed() + 60);
    }

    #[test]
    fn a_step_of_more_than_two_minutes_is_an_outage() {
        assert_eq!([120, 121].map(|step| at(LOG + 1 + step, 1_000, &[0, 0])), [2, 122]);
    }

    #[test]
    fn a_leap_of_a_doubted_clock_is_not_written_down() {
        let day = 86_400;
        for leap in [day, 400 * day, 30_000 * day] {
            // Alone, and if all clocks are wrong together.
            for offsets in [&[0][..], &[0, 1]] {
                assert_eq!(time(LOG + leap, 3_000, offsets, false), 3, "{leap}");
                assert_eq!(time(LOG + leap, 3_000, offsets, true), leap.cast_signed(), "{leap}");
            }
        }
    }
}
