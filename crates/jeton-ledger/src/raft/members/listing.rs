//! Lists the members, with what this node knows of each.

use std::time::Duration;

use crate::raft::peers::{Peers, View};
use crate::{MemberRole, MemberStatus, NodeId};

/// Lists the members as this node sees them, while it takes `leader` for the leader.
pub(crate) fn list_members(
    view: &View,
    peers: &Peers,
    leader: Option<NodeId>,
) -> Vec<MemberStatus> {
    let (members, voters) = view.listed();
    let last = view.metrics(|metrics| metrics.last_log_index);
    let (own, clock) = (peers.identity.node_id, peers.clock.now());
    let mut list = Vec::with_capacity(members.len());
    for (node_id, member) in members {
        // A leader that is cut off does not know how far the others are.
        let matched = view.matched(node_id).filter(|_| leader == Some(own));
        let (last_contact, clock_offset, version) = if node_id == own {
            (Some(Duration::ZERO), Some(0), Some(env!("CARGO_PKG_VERSION").to_owned()))
        } else {
            let version = peers.reports.of(node_id).map(|report| report.version);
            (view.acknowledged(node_id), peers.reports.offset(node_id, clock), version)
        };
        list.push(MemberStatus {
            node_id,
            address: member.address,
            role: if voters.contains(&node_id) { MemberRole::Voter } else { MemberRole::Learner },
            is_leader: leader == Some(node_id),
            lag: matched.map(|at| last.unwrap_or_default().saturating_sub(at)),
            last_contact,
            clock_offset,
            version,
            traits: peers.applied.traits(node_id),
        });
    }
    list
}
