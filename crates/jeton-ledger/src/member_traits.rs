//! The facts about a member that the log records. Pure.

use serde::{Deserialize, Serialize};

/// What the cluster has to know of a member while that member does not answer.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct MemberTraits {
    /// Whether it has no volume, and gets a new identity at each start. It never votes.
    pub is_ephemeral: bool,
    /// Whether a VPN server runs, or may run, on its host.
    pub hosts_vpn: bool,
}

impl MemberTraits {
    /// The cautious assumption about a member that has reported nothing.
    pub const UNKNOWN: Self = Self { is_ephemeral: false, hosts_vpn: true };
    /// The traits of every ephemeral member.
    pub const EPHEMERAL: Self = Self { is_ephemeral: true, hosts_vpn: false };
}

impl Default for MemberTraits {
    fn default() -> Self {
        Self::UNKNOWN
    }
}
