//! Clocks: this node's, and how it compares with those of the others.

use super::Peers;
use crate::raft::peers::reports::is_off;
use crate::raft::runtime::Instant;
use crate::raft::store::ClockReading;

impl Peers {
    /// Reads the clocks.
    pub(crate) fn reading(&self) -> ClockReading {
        ClockReading { monotonic: Instant::now(), wall: self.clock.now() }
    }

    /// Returns `true` if the other nodes' reports show that this node's clock is off.
    pub(crate) fn is_clock_off(&self) -> bool {
        self.others_ahead().is_some()
    }

    /// Returns how far the clocks of most other members are ahead of this node's, in seconds, if they
    /// show that it is off. Ephemeral members do not count, because many may share one wrong clock.
    pub(crate) fn others_ahead(&self) -> Option<i64> {
        let mut offsets = self.reports.offsets(&self.persistent_others(), self.clock.now());
        offsets.sort_unstable();
        offsets.get(offsets.len() / 2).copied().filter(|_median| is_off(&offsets))
    }
}
