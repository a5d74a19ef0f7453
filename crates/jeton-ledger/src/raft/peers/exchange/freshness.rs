//! Freshness: what messages and commits say about the age of this node's state.

use std::io;
use std::time::Duration;

use super::Peers;
use crate::NodeId;
use crate::raft::peers::echoes::{LastReceived, MessageId};
use crate::raft::peers::message::Envelope;
use crate::raft::store::ClockReading;

impl Peers {
    /// Notes the number of a message or answer of the running incarnation of `from`, and what it
    /// confirms.
    pub(super) fn note_head(&self, from: NodeId, head: &Envelope) -> io::Result<()> {
        let Envelope { incarnation, number, .. } = *head;
        self.echoes.receive(from, MessageId { incarnation, number });
        if let Some(confirmation) = head.confirmation
            && confirmation.message.incarnation == self.incarnations.current()?
            && let Some(sent) = self.echoes.sent_at(confirmation.message.number)
        {
            self.applied.freshness().confirm(confirmation.index, sent);
        }
        if head.state_hash.is_some_and(|hash| self.applied.hashes().receive(from, hash)) {
            tracing::error!(
                node_id = %from, "the state of a node differs from this node's"
            );
        }
        Ok(())
    }

    /// Returns what [`Peers::note_committed`] needs to know of the time before a proposal.
    pub(crate) fn before_proposal(&self) -> (LastReceived, ClockReading) {
        (self.echoes.received(), self.reading())
    }

    /// Notes that an entry is committed which this node proposed after `before`.
    pub(crate) fn note_committed(&self, index: u64, before: (LastReceived, ClockReading)) {
        self.note_membership();
        self.echoes.confirm(index, before.0);
        self.applied.freshness().confirm(index, before.1);
    }

    /// Returns how long ago this node had everything that was committed, if it is known.
    pub(crate) fn fresh_for(&self) -> Option<Duration> {
        self.applied.freshness().fresh_at().map(|at| at.age(self.reading()))
    }
}
