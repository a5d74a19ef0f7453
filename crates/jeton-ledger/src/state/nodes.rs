//! What the ledger records about the nodes that share it. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};

use crate::{MemberTraits, NodeId};

/// How many former ephemeral members are remembered, so that their last messages are recognized.
const DEPARTED_MAX: usize = 64;

/// The records of the nodes, from [`StateVersion::NODES`](crate::StateVersion::NODES) on.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct NodeRecords {
    traits: BTreeMap<NodeId, MemberTraits>,
    /// The ephemeral members that were removed last, the oldest first.
    departed: VecDeque<NodeId>,
    /// The nodes that give new devices their user's name as the common name.
    with_plain_names: BTreeSet<NodeId>,
    /// The last time at which a node stopped doing that.
    plain_names_until: Option<UnixSeconds>,
}

impl NodeRecords {
    /// Returns the traits of a member, or of an ephemeral node that has just left, if they are
    /// recorded.
    #[must_use]
    pub fn traits(&self, node: NodeId) -> Option<MemberTraits> {
        let recorded = self.traits.get(&node).copied();
        recorded.or_else(|| self.has_departed(node).then_some(MemberTraits::EPHEMERAL))
    }

    /// Returns `true` if `node` is an ephemeral member, or was one until recently.
    #[must_use]
    pub fn is_ephemeral(&self, node: NodeId) -> bool {
        self.traits(node).is_some_and(|traits| traits.is_ephemeral)
    }

    /// Returns `true` if `node` is among the last ephemeral members that were removed.
    #[must_use]
    pub fn has_departed(&self, node: NodeId) -> bool {
        self.departed.contains(&node)
    }

    /// Returns all nodes for which [`Self::is_ephemeral`] is `true`.
    pub fn ephemeral(&self) -> impl Iterator<Item = NodeId> {
        let members = self.traits.iter().filter(|(_, traits)| traits.is_ephemeral);
        members.map(|(node, _)| node).chain(&self.departed).copied()
    }

    /// Returns `true` if `node` gives new devices their user's name as the common name.
    #[must_use]
    pub fn has_plain_names(&self, node: NodeId) -> bool {
        self.with_plain_names.contains(&node)
    }

    /// Returns the last time at which a device may have got its user's name as the common name.
    #[must_use]
    pub fn plain_names_until(&self, now: UnixSeconds) -> Option<UnixSeconds> {
        self.plain_names_until.max((!self.with_plain_names.is_empty()).then_some(now))
    }

    /// Records the traits of a new node. A repeated command does not undo a later report.
    pub(super) fn admit(&mut self, node: NodeId, traits: MemberTraits) {
        let traits = if traits.is_ephemeral { MemberTraits::EPHEMERAL } else { traits };
        if self.traits(node).is_none() {
            self.traits.insert(node, traits);
        }
    }

    pub(super) fn set_hosts_vpn(&mut self, node: NodeId, hosts_vpn: bool) {
        if !self.is_ephemeral(node) {
            self.traits.insert(node, MemberTraits { is_ephemeral: false, hosts_vpn });
        }
    }

    pub(super) fn start_plain_names(&mut self, node: NodeId) {
        self.with_plain_names.insert(node);
    }

    pub(super) fn end_plain_names(&mut self, node: NodeId, at: UnixSeconds) {
        self.with_plain_names.remove(&node);
        self.plain_names_until = self.plain_names_until.max(Some(at));
    }

    /// Returns the records for a ledger that is restored at `now`, and so has none of these nodes.
    pub(super) fn without_members(&self, now: UnixSeconds) -> Self {
        Self { plain_names_until: self.plain_names_until(now), ..Self::default() }
    }

    pub(super) fn change_members(
        &mut self,
        old: &BTreeSet<NodeId>,
        new: &BTreeSet<NodeId>,
        now: UnixSeconds,
    ) {
        let departed: Vec<_> = old.difference(new).filter(|id| self.is_ephemeral(**id)).collect();
        self.departed.extend(departed);
        self.departed.drain(..self.departed.len().saturating_sub(DEPARTED_MAX));
        self.traits.retain(|node, _| new.contains(node));
        for node in &self.with_plain_names - new {
            self.end_plain_names(node, now);
        }
    }
}
