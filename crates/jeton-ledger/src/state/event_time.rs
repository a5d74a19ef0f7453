//! The time at which the state records an event. Pure.
//!
//! For up to an hour after a boot, the log's time is behind by as long as the machine was off, so
//! that a wrong clock cannot expire anything. The time of a revocation must be the real one, because
//! people see it, and because verdicts compare it with the times of connections.

use jeton_core::token::UnixSeconds;

use super::State;
use crate::{Command, Entry, StateVersion};

impl State {
    pub(super) fn read_clock(&mut self, entry: &Entry) {
        if self.version() >= StateVersion::CLOCK_READINGS
            && let Some(Command::ClockReading(now)) = entry.commands.last()
        {
            self.clock_reading = Some(*now);
        }
    }

    /// Returns the time of the entry that is being applied, by the leader's clock.
    pub(super) fn event_time(&self) -> UnixSeconds {
        self.clock_reading.unwrap_or_default().max(self.log_time())
    }
}
