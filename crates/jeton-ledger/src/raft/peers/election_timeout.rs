//! The election timeout, and the time limits that follow from it.

use std::ops::RangeInclusive;
use std::time::Duration;

/// How long a candidate waits for votes. That must be enough for a round trip and two syncs, one
/// after the other.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ElectionTimeout(u64);

impl ElectionTimeout {
    /// The allowed values, in milliseconds. With a slower cluster, downloads would run out of time.
    pub const MILLIS: RangeInclusive<u64> = 300..=2_000;

    /// Returns `None` outside of [`Self::MILLIS`].
    #[must_use]
    pub fn from_millis(millis: u64) -> Option<Self> {
        Self::MILLIS.contains(&millis).then_some(Self(millis))
    }

    pub(crate) const fn min_ms(self) -> u64 {
        self.0
    }

    /// Returns the longest timeout that a candidate draws, which is also a leader's lease.
    pub(crate) const fn max_ms(self) -> u64 {
        self.0 * 3 / 2
    }

    /// Returns the time between two heartbeats, which is also the time limit of each.
    pub(crate) const fn heartbeat_ms(self) -> u64 {
        self.0 / 2
    }

    /// Returns how long voters may need for a new leader: more than the lease and three timeouts.
    pub(crate) const fn failover(self) -> Duration {
        Duration::from_millis(4 * self.max_ms() + 200)
    }

    /// Returns how long another node may take to write entries.
    pub(crate) fn append(self) -> Duration {
        Duration::from_millis(self.max_ms().max(1_000))
    }
}

impl Default for ElectionTimeout {
    /// Returns 300 ms. A dead leader is then replaced within 3 s, even with round trips of 100 ms
    /// and lost packets.
    fn default() -> Self {
        Self(*Self::MILLIS.start())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limits_are_those_of_the_node_protocol() {
        for (millis, raft, others) in [
            (300, [150, 300, 450], [1_000, 2_000]),
            (2_000, [1_000, 2_000, 3_000], [3_000, 12_200]),
        ] {
            let timeout = ElectionTimeout::from_millis(millis).unwrap();
            assert_eq!([timeout.heartbeat_ms(), timeout.min_ms(), timeout.max_ms()], raft);
            assert_eq!([timeout.append(), timeout.failover()], others.map(Duration::from_millis));
        }
        assert_eq!([299, 2_001].map(ElectionTimeout::from_millis), [None; 2]);
    }
}
