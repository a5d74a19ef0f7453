//! How sure a node is of the time.
//!
//! Three things can contradict a node's clock (`raft/store/clock_watch.rs`): most other nodes, a
//! later ledger entry, and the machine's uptime. The time then becomes a [`TimeRange`], and the node
//! is not ready. Tokens are checked against the latest time, and get 503 instead of 410 if they
//! would be valid at the earliest. One-minute admin tokens use the earliest time, so that operators
//! are not locked out.
//!
//! After a boot or a forward jump of up to 25 minutes, certificates and TLS keys are dated with the
//! earliest time. Any other contradiction stops issuing them, because their dates determine what a
//! revocation covers.
//!
//! The ledger follows a forward jump only after the clock has run steadily for an hour. A clock that
//! is corrected in time therefore does no harm, and a node that was off for a weekend needs no
//! attention. `jeton ledger trust-clock` can set the ledger's time back, but not before the
//! *horizon*, because older counters may already be gone (`state/forgetting.rs`). Events such as
//! revocations are dated by the leader's clock in the meantime (`state/event_time.rs`).

use std::fmt;

use jeton_core::token::{TimeError, UnixSeconds};

/// How far two clocks may be apart, in seconds, with equality.
pub const CLOCK_OFFSET_MAX: u64 = 60;

/// The times between which the current time lies, as far as a node can tell.
///
/// They differ only while something contradicts the node's clock. Source: the interval of TrueTime
/// (Corbett et al., "Spanner: Google's Globally-Distributed Database", OSDI 2012).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct TimeRange {
    /// It is not earlier than this.
    pub earliest: UnixSeconds,
    /// It is not later than this. Tokens are judged by this time, so setting a clock back revives
    /// nothing.
    pub latest: UnixSeconds,
}

impl TimeRange {
    /// Returns the range that contains all of `times`, the first of which is the clock's. Times
    /// that differ from it by [`CLOCK_OFFSET_MAX`] at most do not contradict it.
    #[must_use]
    pub fn of<const N: usize>(clock: UnixSeconds, others: [UnixSeconds; N]) -> Self {
        let latest = others.into_iter().fold(clock, UnixSeconds::max);
        let earliest = others.into_iter().fold(clock, UnixSeconds::min);
        if latest <= earliest.plus(CLOCK_OFFSET_MAX) {
            return Self { earliest: latest, latest };
        }
        Self { earliest, latest }
    }

    /// Returns `true` if a token that `error` refuses at the latest time is refused whatever the
    /// time is.
    #[must_use]
    pub fn proves(self, error: &TimeError) -> bool {
        match error {
            TimeError::Expired(at) => *at <= self.earliest,
            TimeError::NotYet(_) => self.earliest == self.latest,
        }
    }
}

/// What contradicts a node's clock, and how far the clock is ahead of it, in seconds; negative if
/// it is behind.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ClockFault {
    /// The clocks of most other nodes.
    OtherClocks(i64),
    /// The ledger: its last entry was written later, or it was created later.
    Ledger(i64),
    /// The time that has passed on this machine since its clock was right.
    Uptime(i64),
}

impl ClockFault {
    /// Returns how far the clock is ahead, in seconds; negative if it is behind.
    #[must_use]
    pub const fn offset(self) -> i64 {
        match self {
            Self::OtherClocks(offset) | Self::Ledger(offset) | Self::Uptime(offset) => offset,
        }
    }
}

/// Completes the sentence "this node is not ready:".
impl fmt::Display for ClockFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (seconds, is_ahead) = (self.offset().unsigned_abs(), self.offset() > 0);
        let side = if is_ahead { "ahead of" } else { "behind" };
        match self {
            Self::OtherClocks(_) => {
                write!(f, "the clock is {seconds} s {side} the clocks of most other nodes")
            }
            Self::Ledger(_) => write!(f, "the clock is {seconds} s {side} the ledger"),
            Self::Uptime(_) => {
                let side = if is_ahead { "ahead" } else { "back" };
                write!(f, "the clock was set {seconds} s {side} while this machine ran")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_790_000_000;

    fn at(offset: i64) -> UnixSeconds {
        UnixSeconds::new(NOW.saturating_add_signed(offset))
    }

    #[test]
    fn a_minute_between_the_times_is_no_contradiction() {
        for (others, earliest, latest) in [
            ([0, 0], 0, 0),
            ([60, -60], -60, 60),
            ([60, 0], 60, 60),
            ([-60, 0], 0, 0),
            ([-61, 0], -61, 0),
            ([0, 61], 0, 61),
            ([-7_200, 172_800], -7_200, 172_800),
        ] {
            let range = TimeRange { earliest: at(earliest), latest: at(latest) };
            assert_eq!(TimeRange::of(at(0), others.map(at)), range, "{others:?}");
        }
    }

    #[test]
    fn only_a_token_that_expired_before_all_times_has_certainly_expired() {
        let range = TimeRange { earliest: at(0), latest: at(7_200) };
        for (expired_at, proved) in [(-1, true), (0, true), (1, false), (7_200, false)] {
            assert_eq!(range.proves(&TimeError::Expired(at(expired_at))), proved, "{expired_at}");
        }
        assert!(!range.proves(&TimeError::NotYet(at(9_000))));
        let certain = TimeRange::of(at(0), []);
        assert!(certain.proves(&TimeError::Expired(at(0))));
        assert!(certain.proves(&TimeError::NotYet(at(1))));
    }

    #[test]
    fn a_fault_says_how_far_the_clock_is_off() {
        for (fault, text) in [
            (ClockFault::OtherClocks(90), "90 s ahead of the clocks of most other nodes"),
            (ClockFault::Ledger(-172_800), "the clock is 172800 s behind the ledger"),
            (ClockFault::Uptime(172_800), "the clock was set 172800 s ahead while"),
            (ClockFault::Uptime(-61), "the clock was set 61 s back while"),
        ] {
            assert!(fault.to_string().contains(text), "{fault}");
        }
    }
}
