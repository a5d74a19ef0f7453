//! Reads the state of a running node whose cluster has lost its majority.

use std::io;

use openraft::EntryPayload;

use super::RaftLedger;
use crate::raft::store::log_store;
use crate::{State, StateAt, StateVersion, Unavailable};

impl RaftLedger {
    /// Applies the rest of the log to a copy of the state. The applied state alone may lack
    /// revocations, because a restarted node stays at its last snapshot until it hears from a majority.
    pub(super) fn state_after_whole_log(&self) -> io::Result<State> {
        self.applied.read(|_state| ()).map_err(|_| io::Error::other(Unavailable::DamagedState))?;
        // Copy the log before the state, so that a compaction in between leaves no gap.
        let entries = self.writer.state().entries().clone();
        let StateAt { applied, mut state } = self.applied.copy();
        for entry in log_store::consecutive_entries(&entries, applied.saturating_add(1)) {
            if let EntryPayload::Normal(entry) = entry?.payload {
                drop(state.apply(&entry));
            }
        }
        state.version().check(StateVersion::NEWEST).map_err(io::Error::other)?;
        Ok(state)
    }
}
