//! Which subnets may begin a handshake, and which of them nodes connect from.
//!
//! A handshake costs a signature, so each subnet has a rate. Subnets from which a node has connected
//! recently are exempt.

use std::collections::HashMap;
use std::net::IpAddr;
use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use jeton_net::rate_limit::{Rate, Subnet, SubnetRates};
use parking_lot::Mutex;

/// How many connections one subnet may open.
const RATE: Rate = Rate {
    burst: NonZeroU32::MIN.saturating_add(63),
    per_second: NonZeroU32::MIN.saturating_add(15),
};

/// How many cells the rate limit has. A flood from any number of subnets uses them all up, and so
/// keeps out strangers, only above a quarter of this many connections times [`RATE`] a second.
const RATE_CELLS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(65_535);

/// How long a subnet is privileged after a node has connected from it.
const NODE_RECENT: Duration = Duration::from_mins(10);

/// What is known of the subnets that connect. Time is an argument: the duration since any fixed
/// instant.
#[derive(Debug)]
pub(super) struct Callers {
    rate: SubnetRates,
    /// When a node last connected from each subnet.
    nodes_seen: Mutex<HashMap<Subnet, Duration>>,
}

impl Callers {
    pub(super) fn new() -> Self {
        Self { rate: SubnetRates::new(RATE, RATE_CELLS), nodes_seen: Mutex::default() }
    }

    /// Admits a connection from `address`, unless its subnet exceeds its rate. Returns whether a node
    /// has connected from that subnet recently.
    pub(super) fn admit(&self, address: IpAddr, now: Duration) -> Option<bool> {
        let subnet = Subnet::containing(address);
        let is_node = self.nodes_seen.lock().get(&subnet).is_some_and(|seen| is_recent(*seen, now));
        (is_node || self.rate.admit(subnet, now).is_ok()).then_some(is_node)
    }

    /// Records that a connection from `address` is a node's, and takes back what it cost.
    pub(super) fn authenticated(&self, address: IpAddr, now: Duration) {
        let subnet = Subnet::containing(address);
        self.rate.refund(subnet);
        let mut nodes_seen = self.nodes_seen.lock();
        nodes_seen.retain(|_, seen| is_recent(*seen, now));
        nodes_seen.insert(subnet, now);
    }
}

fn is_recent(seen: Duration, now: Duration) -> bool {
    now.saturating_sub(seen) <= NODE_RECENT
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(10);

    fn address(number: u8) -> IpAddr {
        [192, 0, 2, number].into()
    }

    #[test]
    fn a_subnet_has_a_rate_unless_a_node_connected_from_it_recently() {
        let callers = Callers::new();
        let admitted = |from, at| (0..200).filter(|_| callers.admit(from, at).is_some()).count();
        assert_eq!(admitted(address(1), NOW), 64);
        assert_eq!(admitted(address(1), NOW + Duration::from_secs(1)), 16);
        assert_eq!(callers.admit(address(2), NOW), Some(false), "another subnet");
        // The handshake of a node costs its subnet nothing, and makes it exempt.
        callers.authenticated(address(2), NOW);
        assert_eq!(callers.admit(address(2), NOW), Some(true));
        assert_eq!(admitted(address(2), NOW), 200);
        assert_eq!(admitted(address(2), NOW + NODE_RECENT + Duration::from_secs(1)), 64);
    }

    #[test]
    fn remembers_the_subnets_of_recent_nodes_only() {
        let callers = Callers::new();
        callers.authenticated(address(1), NOW);
        for number in 0..3_000_u32 {
            callers.admit(IpAddr::from(number.to_be_bytes()), NOW);
        }
        let nodes = || callers.nodes_seen.lock().keys().copied().collect::<Vec<_>>();
        assert_eq!(nodes(), [Subnet::containing(address(1))]);
        callers.authenticated(address(2), NOW + NODE_RECENT + Duration::from_secs(1));
        assert_eq!(nodes(), [Subnet::containing(address(2))]);
    }
}
