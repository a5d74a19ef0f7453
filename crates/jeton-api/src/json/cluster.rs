//! The nodes that share a ledger, and changes to them.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::UnixSeconds;
use jeton_ledger::{MemberRole, MemberTraits, NodeId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zeroize::Zeroizing;

use super::servers::ServerInfo;

/// The nodes that share the ledger.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Members {
    /// All members, sorted by id.
    pub members: Vec<MemberInfo>,
    /// Whether the leader answered. If not, the leader cannot be reached, and this is what the node
    /// that was asked knows by itself.
    pub is_by_leader: bool,
    /// Whether the node that was asked has not heard from a majority for so long that it delivers
    /// nothing. Then all of this may be out of date, and so may be what the node knows of revoked
    /// admin tokens.
    pub is_stale: bool,
    /// When that node last heard from a majority; `null` if it has not since its start.
    #[schema(required = true)]
    pub last_heard: Option<UnixSeconds>,
    /// What needs an operator's attention, in words, the worst first.
    #[serde(deserialize_with = "plain")]
    pub alarms: Vec<String>,
    /// The VPN servers that have to confirm revocations.
    #[serde(default)]
    pub servers: Vec<ServerInfo>,
}

/// A node that shares the ledger.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Member)]
pub struct MemberInfo {
    pub node_id: NodeId,
    /// The address at which other nodes reach it; empty for a node that has always been alone.
    #[serde(deserialize_with = "plain")]
    pub address: String,
    pub role: MemberRole,
    /// Whether it is the current leader.
    pub is_leader: bool,
    /// Whether it is the node that was asked.
    pub is_this: bool,
    /// Whether the leader has heard from it in the last five seconds; `null` if the leader did not
    /// answer.
    #[schema(required = true)]
    pub is_reachable: Option<bool>,
    /// How many log entries it is behind the leader; `null` if unknown.
    #[schema(required = true)]
    pub lag: Option<u64>,
    /// How many seconds its clock is ahead of the leader's, negative if it is behind; `null` if
    /// unknown.
    #[schema(required = true)]
    pub clock_offset: Option<i64>,
    /// Its version of jeton; `null` if unknown.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub version: Option<String>,
    /// Whether it is a learner that has no volume and never votes.
    #[serde(default)]
    pub is_ephemeral: bool,
    /// Whether a VPN server runs on its host. This is `true` until it has reported otherwise.
    #[serde(default = "may_host_vpn")]
    pub hosts_vpn: bool,
}

const fn may_host_vpn() -> bool {
    MemberTraits::UNKNOWN.hosts_vpn
}

/// Exactly one of these.
#[derive(Clone, Serialize, ToSchema)]
#[serde(untagged)]
pub enum NewMemberChange {
    Promote(Promotion),
    Demote(Demotion),
    Remove(Removal),
    Replace(Replacement),
    Lead(Leading),
}

/// Learners become voters, in one change. The number of voters is always odd.
#[derive(Clone, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Promotion {
    #[schema(min_items = 1, max_items = 100)]
    pub promote: Vec<NodeId>,
}

/// Voters become learners, in one change.
#[derive(Clone, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Demotion {
    #[schema(min_items = 1, max_items = 100)]
    pub demote: Vec<NodeId>,
}

/// Members are removed for good. Their ledgers can never come back.
#[derive(Clone, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Removal {
    #[schema(min_items = 1, max_items = 100)]
    pub remove: Vec<NodeId>,
}

/// A learner replaces a voter, which is removed for good.
#[derive(Clone, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Replacement {
    /// The voter to remove.
    pub replace: NodeId,
    /// The learner that becomes a voter.
    pub by: NodeId,
}

/// Another voter becomes the leader.
#[derive(Clone, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Leading {
    pub lead: NodeId,
}

/// What was done.
#[derive(Deserialize, Serialize, ToSchema)]
pub struct MembersChanged {
    /// What was done, in words. They begin with `nothing changed` if there was nothing to do.
    #[serde(deserialize_with = "plain")]
    #[schema(example = "promoted 3f2a9c01d00dfeed")]
    pub changed: String,
}

/// An invitation has no options.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewInvite {}

/// An invitation for one more node.
#[derive(Deserialize, Serialize, ToSchema)]
pub struct Invite {
    /// The line that `jeton cluster join` takes. It is a secret.
    #[serde(deserialize_with = "plain")]
    #[schema(value_type = String)]
    pub line: Zeroizing<String>,
    /// When the invitation expires.
    pub expires_at: UnixSeconds,
}
