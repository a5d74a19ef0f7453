//! Applies changes of the members to the records of the nodes. Pure.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::State;
use super::nodes::NodeRecords;
use crate::NodeId;

impl State {
    /// Returns what the ledger records about its nodes.
    #[must_use]
    pub fn nodes(&self) -> &NodeRecords {
        &self.parts.nodes
    }

    pub(super) fn nodes_mut(&mut self) -> &mut NodeRecords {
        Arc::make_mut(&mut self.parts.nodes)
    }

    /// Applies a log entry that changes the members from `old` to `new`. Drops the records of all
    /// other nodes, including those whose admission was interrupted.
    pub fn change_members(&mut self, old: &BTreeSet<NodeId>, new: &BTreeSet<NodeId>) {
        let now = self.log_time();
        self.nodes_mut().change_members(old, new, now);
    }
}
