//! The state of the nodes that share the ledger.

use std::time::Duration;

use jeton_api::json::cluster::{MemberInfo, Members};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{MemberList, MemberStatus, NodeId, Staleness};

use super::Service;

/// A node counts as reachable for this long after it was last heard from.
const REACHABLE: Duration = Duration::from_secs(5);

impl Service {
    /// Returns the members as the leader sees them, or as this node does if no leader answers.
    pub(crate) async fn membership(&self) -> Members {
        let this = self.ledger.status().node_id;
        let list = self.cluster.members().await;
        let info = |member| member_info(member, &list, this);
        let staleness = self.ledger.status().staleness;
        Members {
            members: list.members.iter().map(info).collect(),
            is_by_leader: list.is_by_leader,
            is_stale: staleness.is_stale(),
            last_heard: self.last_heard(&staleness),
            alarms: self.alarms(&list),
            servers: self.coordinator.confirmation(None).servers,
        }
    }

    /// Returns when this node last heard from a majority; `None` if it has not since its start.
    pub fn last_heard(&self, staleness: &Staleness) -> Option<UnixSeconds> {
        staleness.age.map(|age| self.now().minus(age.as_secs()))
    }
}

fn member_info(member: &MemberStatus, list: &MemberList, this: NodeId) -> MemberInfo {
    MemberInfo {
        node_id: member.node_id,
        address: member.address.clone(),
        role: member.role,
        is_leader: member.is_leader,
        is_this: member.node_id == this,
        is_reachable: is_reachable(member, list, this),
        lag: member.lag,
        clock_offset: member.clock_offset,
        version: member.version.clone(),
        is_ephemeral: member.traits.is_ephemeral,
        hosts_vpn: member.traits.hosts_vpn,
    }
}

/// Returns whether the leader hears from a member; `None` if only the leader knows and did not
/// answer.
pub(crate) fn is_reachable(member: &MemberStatus, list: &MemberList, this: NodeId) -> Option<bool> {
    let is_known = list.is_by_leader || member.node_id == this;
    is_known.then(|| member.last_contact.is_some_and(|ago| ago <= REACHABLE))
}
