//! Which connections a listener keeps when more arrive than it has slots for.
//!
//! No connection is refused because all slots are taken: another one is closed for it. That one is
//! from the network that holds the most slots: an IPv4 /24 or an IPv6 /48, which is what one
//! attacker usually has. Networks with at most [`FAIR_SHARE`] slots count as equal. In the network,
//! it is the one with the most slots, and among equals the one that has completed nothing, neither
//! a request nor (at the cluster listener) a step of the handshake, for the longest time. So a client
//! that sends its requests keeps its connection, and a network that fills the slots closes its own.
//! Spared connections, such as those of trusted proxies, are closed only when no others are left.
//! With the PROXY protocol, a connection counts as its client's once the header is read.
//!
//! Slots limit memory, too: a connection takes another slot for every [`INPUT_PER_SLOT`] bytes that
//! it sends without completing a request.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// How many slots a network may hold before it counts as busier than others.
const FAIR_SHARE: usize = 8;

/// How much unused input one slot stands for, in bytes. Request heads are usually shorter.
const INPUT_PER_SLOT: usize = 16 * 1024;

/// Unused input of less than this length, in bytes, is the rest of a handshake or a small body.
const INPUT_IGNORED: usize = 4 * 1024;

/// The limit on the connections of one listener.
#[derive(Debug)]
pub struct ConnectionLimit {
    slots_max: usize,
    slots: Mutex<Slots>,
    /// The number of the event at which the last connection was accepted.
    last_accepted: AtomicU64,
}

#[derive(Debug, Default)]
struct Slots {
    taken: usize,
    /// How many times a connection was accepted, or completed a step of the handshake or a request.
    events: u64,
    networks: BTreeMap<Network, Holders>,
    /// All networks, in the order in which they lose a connection.
    in_order: BTreeMap<Turn, Network>,
}

/// When a network loses a connection: spared ones last, then the busiest ones first, then the one
/// whose first connection has waited for the longest time.
type Turn = (bool, Reverse<usize>, u64);

/// Connections that compete with each other for slots before they compete with those of others.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Network {
    address: IpAddr,
    is_spared: bool,
}

/// The connections of one network, in the order in which they are closed.
#[derive(Debug, Default)]
struct Holders {
    taken: usize,
    in_order: BTreeMap<Rank, oneshot::Sender<()>>,
}

/// The rank of a connection in its network. The least one is closed first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Rank {
    taken: Reverse<usize>,
    /// The number of the event at which it was accepted, or last completed a step or a request.
    event: u64,
}

/// The slots of one connection, which are free again when this is dropped.
#[derive(Debug)]
pub struct Slot {
    limit: Arc<ConnectionLimit>,
    usage: Mutex<Usage>,
}

#[derive(Clone, Copy, Debug)]
struct Usage {
    network: Network,
    rank: Rank,
    /// How many bytes were received that no request has used.
    input: usize,
}

/// Completes when a connection has to be closed for another one.
#[derive(Debug)]
pub struct Eviction(oneshot::Receiver<()>);

impl ConnectionLimit {
    /// Creates a limit with this many slots.
    pub fn new(slots_max: usize) -> Self {
        Self { slots_max, slots: Mutex::default(), last_accepted: AtomicU64::new(0) }
    }

    /// Gives a connection from `address` a slot.
    pub fn admit(self: &Arc<Self>, address: IpAddr, is_spared: bool) -> (Slot, Eviction) {
        let network = Network { address: network_of(address), is_spared };
        let (evict, evicted) = oneshot::channel();
        let mut slots = self.slots.lock();
        slots.make_room(1, self.slots_max);
        let rank = Rank { taken: Reverse(1), event: slots.next_event() };
        slots.insert(network, rank, evict);
        self.last_accepted.store(rank.event, Ordering::Relaxed);
        drop(slots);
        let usage = Mutex::new(Usage { network, rank, input: 0 });
        (Slot { limit: Arc::clone(self), usage }, Eviction(evicted))
    }
}

/// Returns the first address of the IPv4 /24 or IPv6 /48 that contains `address`.
fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) => Ipv4Addr::from_bits(address.to_bits() >> 8 << 8).into(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 80 << 80).into(),
    }
}

impl Slots {
    const fn next_event(&mut self) -> u64 {
        self.events += 1;
        self.events
    }

    fn insert(&mut self, network: Network, rank: Rank, evict: oneshot::Sender<()>) {
        self.taken += rank.taken.0;
        let holders = self.networks.entry(network).or_default();
        let before = holders.turn(network);
        holders.taken += rank.taken.0;
        holders.in_order.insert(rank, evict);
        let after = holders.turn(network);
        self.reorder(network, before, after);
    }

    fn reorder(&mut self, network: Network, before: Option<Turn>, after: Option<Turn>) {
        if before != after {
            before.map(|turn| self.in_order.remove(&turn));
            after.map(|turn| self.in_order.insert(turn, network));
        }
    }

    /// Returns `None` if the connection was closed or released.
    fn remove(&mut self, network: Network, rank: Rank) -> Option<oneshot::Sender<()>> {
        let holders = self.networks.get_mut(&network)?;
        let before = holders.turn(network);
        let evict = holders.in_order.remove(&rank)?;
        holders.taken -= rank.taken.0;
        self.taken -= rank.taken.0;
        let after = holders.turn(network);
        if after.is_none() {
            self.networks.remove(&network);
        }
        self.reorder(network, before, after);
        Some(evict)
    }

    /// Closes connections until `wanted` slots are free.
    fn make_room(&mut self, wanted: usize, slots_max: usize) {
        while self.taken + wanted > slots_max {
            let Some((network, rank)) = self.first_to_close() else { return };
            if let Some(evict) = self.remove(network, rank) {
                // It fails only if the connection is being closed already.
                let _ = evict.send(());
            }
        }
    }

    fn first_to_close(&self) -> Option<(Network, Rank)> {
        let (_, network) = self.in_order.first_key_value()?;
        let (rank, _) = self.networks.get(network)?.in_order.first_key_value()?;
        Some((*network, *rank))
    }
}

impl Holders {
    /// Returns the turn of the network that these connections are from, unless there are none.
    fn turn(&self, network: Network) -> Option<Turn> {
        let (rank, _) = self.in_order.first_key_value()?;
        Some((network.is_spared, Reverse(self.taken.max(FAIR_SHARE)), rank.event))
    }
}

impl Slot {
    /// Counts received bytes. The connection takes more slots if it sends many without completing a
    /// request.
    pub(crate) fn received(&self, len: usize) {
        let mut usage = self.usage.lock();
        usage.input += len;
        let taken = Reverse(1 + usage.input / INPUT_PER_SLOT);
        if taken != usage.rank.taken {
            let rank = Rank { taken, ..usage.rank };
            self.change_rank(&mut usage, |_| rank);
        }
    }

    /// Records that a request whose head has about `head_len` bytes is complete. What was received
    /// after the head is still unused.
    ///
    /// Until the listener accepts another connection, only the first request changes the rank. The others
    /// do not take the lock that all workers share.
    pub(crate) fn request_began(&self, head_len: usize) {
        let mut usage = self.usage.lock();
        let unused = usage.input.saturating_sub(head_len);
        usage.input = if unused < INPUT_IGNORED { 0 } else { unused };
        let taken = Reverse(1 + usage.input / INPUT_PER_SLOT);
        let is_first = usage.rank.event <= self.limit.last_accepted.load(Ordering::Relaxed);
        if is_first || taken != usage.rank.taken {
            self.change_rank(&mut usage, |slots| Rank { taken, event: slots.next_event() });
        }
    }

    /// Records that a step of the handshake is complete.
    pub fn step_completed(&self) {
        let mut usage = self.usage.lock();
        let rank = usage.rank;
        self.change_rank(&mut usage, |slots| Rank { event: slots.next_event(), ..rank });
    }

    /// Counts the connection as one from `address`, which a proxy has announced for it.
    pub(crate) fn move_to(&self, address: IpAddr, is_spared: bool) {
        let mut usage = self.usage.lock();
        let mut slots = self.limit.slots.lock();
        if let Some(evict) = slots.remove(usage.network, usage.rank) {
            usage.network = Network { address: network_of(address), is_spared };
            slots.insert(usage.network, usage.rank, evict);
        }
    }

    fn change_rank(&self, usage: &mut Usage, rank: impl FnOnce(&mut Slots) -> Rank) {
        let mut slots = self.limit.slots.lock();
        if let Some(evict) = slots.remove(usage.network, usage.rank) {
            usage.rank = rank(&mut slots);
            slots.insert(usage.network, usage.rank, evict);
            slots.make_room(0, self.limit.slots_max);
        }
    }

    /// Exempts the connection from being closed for others, and frees its slots.
    pub fn release(&self) {
        let usage = self.usage.lock();
        self.limit.slots.lock().remove(usage.network, usage.rank);
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.release();
    }
}

impl Eviction {
    /// Waits until the connection has to be closed, which may be never.
    pub async fn wait(self) {
        if self.0.await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Connection {
        slot: Slot,
        eviction: Eviction,
        is_closed: bool,
    }

    impl Connection {
        fn new((slot, eviction): (Slot, Eviction)) -> Self {
            Self { slot, eviction, is_closed: false }
        }

        fn is_open(&mut self) -> bool {
            // Received only once.
            self.is_closed |= self.eviction.0.try_recv().is_ok();
            !self.is_closed
        }
    }

    fn limit(slots_max: usize) -> Arc<ConnectionLimit> {
        Arc::new(ConnectionLimit::new(slots_max))
    }

    fn connect(limit: &Arc<ConnectionLimit>, address: &str) -> Connection {
        Connection::new(limit.admit(address.parse().unwrap(), false))
    }

    /// Returns the positions of the connections that are still open.
    fn open(connections: &mut [Connection]) -> Vec<usize> {
        (0..connections.len()).filter(|at| connections[*at].is_open()).collect()
    }

    #[test]
    fn the_clients_of_a_proxy_count_as_their_own_networks() {
        let limit = limit(10);
        let by_proxy = |number| {
            let client = if number == 0 { "192.0.2.1" } else { "198.51.100.1" };
            let connection = Connection::new(limit.admit("127.0.0.1".parse().unwrap(), true));
            connection.slot.move_to(client.parse().unwrap(), false);
            connection
        };
        let mut connections: Vec<_> = (0..30).map(by_proxy).collect();
        assert_eq!(open(&mut connections)[..2], [0, 21]);
    }

    #[test]
    fn closes_the_oldest_connection_of_the_busiest_network() {
        let limit = limit(20);
        // Nine connections of one /24, eleven of one /48.
        let mut connections: Vec<_> = (0..20)
            .map(|number| match number {
                5..14 => connect(&limit, &format!("192.0.2.{number}")),
                _ => connect(&limit, &format!("2001:db8:1:{number}::1")),
            })
            .collect();
        for closed in [0, 1, 2, 5] {
            connections.push(connect(&limit, "198.51.100.1"));
            let still = open(&mut connections);
            assert!(!still.contains(&closed) && still.len() == 20, "{closed}: {still:?}");
        }
    }

    /// So a flood from many networks does not close the two connections of a browser.
    #[test]
    fn closes_the_oldest_connection_of_all_if_no_network_is_busy() {
        let limit = limit(16);
        let address = |number| format!("10.0.{number}.1");
        let mut connections: Vec<_> =
            (0..14).map(|number| connect(&limit, &address(number))).collect();
        connections.extend(["192.0.2.1"; 2].map(|browser| connect(&limit, browser)));
        connections.extend((14..28).map(|number| connect(&limit, &address(number))));
        assert_eq!(open(&mut connections), (14..30).collect::<Vec<_>>());
    }

    #[test]
    fn closes_a_connection_with_complete_requests_last() {
        let limit = limit(3);
        let mut connections = [(); 3].map(|()| connect(&limit, "192.0.2.1"));
        connections[0].slot.request_began(100);
        let mut others = [(); 2].map(|()| connect(&limit, "192.0.2.2"));
        assert_eq!(open(&mut connections), [0]);
        assert_eq!(open(&mut others), [0, 1]);
    }

    #[test]
    fn a_connection_that_keeps_asking_outlasts_a_flood_of_single_requests() {
        let limit = limit(2);
        let (mut client, mut flood) = (connect(&limit, "192.0.2.1"), Vec::new());
        for _ in 0..10 {
            let other = connect(&limit, "192.0.2.1");
            [&other, &client, &client].iter().for_each(|one| one.slot.request_began(100));
            flood.push(other);
        }
        assert!(client.is_open());
        assert_eq!(open(&mut flood), [9]);
    }

    #[test]
    fn spares_connections_while_there_are_others() {
        let limit = limit(4);
        let proxy = || Connection::new(limit.admit([10, 0, 0, 1].into(), true));
        let mut proxies = vec![proxy(), proxy()];
        let _others: Vec<_> = (0..40).map(|_| connect(&limit, "10.0.0.2")).collect();
        assert_eq!(open(&mut proxies), [0, 1]);
        proxies.extend([(); 3].map(|()| proxy()));
        assert_eq!(open(&mut proxies), [1, 2, 3, 4]);
    }

    #[test]
    fn unfinished_heads_take_more_slots() {
        let limit = limit(20);
        let mut connections: Vec<_> = (0..16).map(|_| connect(&limit, "192.0.2.1")).collect();
        connections[9].slot.received(INPUT_PER_SLOT * 4);
        assert_eq!(open(&mut connections).len(), 16);
        // The connection with the most slots goes first.
        connections[3].slot.received(INPUT_PER_SLOT);
        assert_eq!(open(&mut connections), (0..16).filter(|at| *at != 9).collect::<Vec<_>>());
        assert_eq!(limit.slots.lock().taken, 16);
        // One that takes all slots closes the others, and then itself.
        connections[3].slot.received(INPUT_PER_SLOT * 40);
        assert_eq!(open(&mut connections), [0, 1, 2, 4, 5, 6, 7, 8, 10, 11, 12, 13, 14, 15]);
        drop(connections);
        assert_eq!(limit.slots.lock().taken, 0);
    }

    #[test]
    fn a_complete_request_frees_the_slots_of_its_own_head_only() {
        let limit = limit(20);
        let connection = connect(&limit, "192.0.2.1");
        let taken = || limit.slots.lock().taken;
        connection.slot.received(INPUT_PER_SLOT * 4 + 1_000);
        assert_eq!(taken(), 5);
        // Three heads, the first of which has begun.
        connection.slot.request_began(INPUT_PER_SLOT);
        assert_eq!(taken(), 4);
        connection.slot.request_began(INPUT_PER_SLOT * 2);
        connection.slot.request_began(INPUT_PER_SLOT);
        assert_eq!(taken(), 1);
        // The rest of the handshake does not add up.
        for _ in 0..100 {
            connection.slot.received(1_000);
            connection.slot.request_began(900);
        }
        assert_eq!(taken(), 1);
    }

    #[test]
    fn a_released_connection_has_no_slot_and_stays_open() {
        let limit = limit(2);
        let mut released = connect(&limit, "192.0.2.1");
        released.slot.release();
        released.slot.received(INPUT_PER_SLOT * 9);
        released.slot.request_began(1);
        assert_eq!(limit.slots.lock().taken, 0);
        let _others = [(); 9].map(|()| connect(&limit, "192.0.2.1"));
        assert!(released.is_open());
    }
}
