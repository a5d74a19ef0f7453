//! Reads the state of a running node whose cluster has lost its majority.

use std::io;
use std::path::Path;

use super::restore::LedgerCopy;
use crate::raft::node::RaftLedger;
use crate::raft::types::SnapshotMeta;
use crate::{State, StateAt, Unavailable};

impl RaftLedger {
    /// Applies the rest of the log to a copy of the state. The applied state alone may lack
    /// revocations, because a restarted node stays at its last snapshot until it hears from a majority.
    pub(crate) fn state_after_whole_log(&self) -> io::Result<State> {
        self.applied.read(|_state| ()).map_err(|_| io::Error::other(Unavailable::DamagedState))?;
        // Copy the log before the state, so that a compaction in between leaves no gap.
        let entries = self.writer.state().entries().clone();
        let StateAt { applied, state } = self.applied.copy();
        let own = Some(self.identity.node_id);
        let (mut copy, _) =
            LedgerCopy::from_snapshot(Path::new("log"), own, state, &SnapshotMeta::default());
        copy.apply_log(own, &entries, applied.saturating_add(1)).map_err(io::Error::other)?;
        Ok(copy.state().clone())
    }
}
