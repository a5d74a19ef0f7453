//! The simulated network: it loses, delays and duplicates messages, and cuts links.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::super::peers::{MESSAGE_LEN_MAX, PIECE_LEN, Request, decode_body, decode_head};
use super::super::{PeerAddress, Reply, Transport, TransportError};
use super::story::note;
use super::world::World;
use crate::NodeId;

/// How many messages a node may send to another one in a second of virtual time. Nodes that work as
/// they should send some 300 at most.
const MESSAGES_MAX: u32 = 3_000;

/// The most bytes of a request that fits into one packet.
const PACKET_LEN: usize = 1_400;

/// The links between the nodes.
#[derive(Debug, Default)]
pub(super) struct Network {
    /// The links that lose all messages: from the first node to the second.
    cut: BTreeSet<(u64, u64)>,
    /// The nodes that get responses but no requests, as behind a firewall.
    closed: BTreeSet<u64>,
    /// The nodes whose long requests are lost, as with a wrong MTU.
    narrow: BTreeSet<u64>,
    /// The nodes that get no request that is longer than a packet.
    short_only: BTreeSet<u64>,
    /// By receiver, the bytes a second of its line, and when the line has carried all requests so far.
    rates: BTreeMap<u64, (u64, Instant)>,
    /// By receiver, how long messages are under way in addition.
    slow: BTreeMap<u64, Duration>,
    faults: NetworkFaults,
    /// When the last of all messages under way arrives.
    quiet_at: Option<Instant>,
    /// By link, the beginning of a second, and the number of messages in it.
    sent: BTreeMap<(u64, u64), (Instant, u32)>,
    /// By link, the number of all messages.
    messages: BTreeMap<(u64, u64), usize>,
    /// The number of snapshot pieces that arrived, without the first of each snapshot.
    pieces: usize,
}

impl Network {
    /// Returns `true` if a request is lost although its link is not cut.
    fn loses(&self, from: u64, to: u64, message: &[u8]) -> bool {
        let has_entries =
            |request| matches!(request, Request::Append(rpc) if !rpc.entries.is_empty());
        self.closed.contains(&to)
            || self.short_only.contains(&to) && message.len() > PACKET_LEN
            || self.narrow.contains(&from) && request_in(message).is_some_and(has_entries)
    }

    /// Returns when a request of `len` bytes has passed the line to `to`, if that is slow. A request
    /// takes its time even if its sender has given up. A single packet passes the queue.
    fn queue(&mut self, to: u64, len: usize) -> Option<Instant> {
        let (rate, free_at) = self.rates.get_mut(&to).filter(|_| len > PACKET_LEN)?;
        let time = Duration::from_micros(len as u64 * 1_000_000 / *rate);
        *free_at = (*free_at).max(Instant::now()) + time;
        Some(*free_at)
    }
}

/// Faults that apply to every link.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct NetworkFaults {
    /// The percentage of requests, and of responses, that are lost.
    pub(super) lost_percent: usize,
    /// The percentage of requests that arrive twice.
    pub(super) duplicated_percent: usize,
    /// The longest delay of a request or a response, in milliseconds.
    pub(super) delay_max_ms: usize,
    /// The percentage of requests, and of responses, that are under way for very long.
    pub(super) late_percent: usize,
    /// The longest time that these are under way, in milliseconds.
    pub(super) late_max_ms: usize,
}

impl NetworkFaults {
    fn delay(self, world: &World) -> Duration {
        let is_late = self.late_percent > 0 && world.chance(self.late_percent);
        let max = if is_late { self.late_max_ms } else { self.delay_max_ms };
        Duration::from_millis(world.roll(max + 1) as u64)
    }
}

/// A node's access to the network.
#[derive(Debug)]
pub(super) struct SimTransport {
    world: World,
    from: u64,
}

impl SimTransport {
    pub(super) fn new(world: &World, from: u64) -> Self {
        Self { world: world.clone(), from }
    }
}

impl Transport for SimTransport {
    fn call(&self, to: &PeerAddress, message: Vec<u8>, within: Duration) -> Reply<'_> {
        let (world, from, to) = (self.world.clone(), self.from, to.clone());
        // A request arrives even if the sender stops waiting for the response, or loses its power.
        // The future is large, and tokio would move it several times.
        let delivery = Box::pin(async move { world.deliver(from, &to, message, within).await });
        let sent = tokio::spawn(delivery);
        Box::pin(async move { sent.await.unwrap() })
    }
}

impl World {
    pub(super) fn set_network_faults(&self, faults: NetworkFaults) {
        if std::mem::replace(&mut self.inner().network.faults, faults) != faults {
            note!("the network has {faults:?}");
        }
    }

    pub(super) fn pieces(&self) -> usize {
        self.inner().network.pieces
    }

    /// Returns how many requests `from` has sent to `to`.
    pub(super) fn messages(&self, from: u64, to: u64) -> usize {
        self.inner().network.messages.get(&(from, to)).copied().unwrap_or_default()
    }

    /// Cuts the link from `from` to `to`, in this direction only.
    pub(super) fn cut(&self, from: u64, to: u64) {
        note!("the link from node {from} to node {to} is cut");
        self.inner().network.cut.insert((from, to));
    }

    /// Cuts all links from and to `node`.
    pub(super) fn isolate(&self, node: u64) {
        note!("node {node} is isolated");
        let ids = self.ids();
        self.inner().network.cut.extend(ids.iter().flat_map(|id| [(node, *id), (*id, node)]));
    }

    /// Loses all requests to `node`.
    pub(super) fn close_port(&self, node: u64) {
        note!("the port of node {node} is closed");
        self.inner().network.closed.insert(node);
    }

    /// Loses all requests of `node` that have entries.
    pub(super) fn lose_entries(&self, node: u64) {
        note!("the entries that node {node} sends are lost");
        self.inner().network.narrow.insert(node);
    }

    /// Loses all requests to `node` that are longer than a packet.
    pub(super) fn lose_long_requests(&self, node: u64) {
        note!("long requests to node {node} are lost");
        self.inner().network.short_only.insert(node);
    }

    /// Lets the line to `node` carry `rate` bytes a second.
    pub(super) fn limit_rate(&self, node: u64, rate: u64) {
        note!("the line to node {node} carries {rate} bytes a second");
        self.inner().network.rates.insert(node, (rate, Instant::now()));
    }

    /// Restores all links from and to `node`.
    pub(super) fn reconnect(&self, node: u64) {
        note!("node {node} is reconnected");
        self.inner().network.cut.retain(|(from, to)| *from != node && *to != node);
    }

    /// Delays all messages to `node` by as much as `delay`.
    pub(super) fn slow_down(&self, node: u64, delay: Duration) {
        note!("messages to node {node} take {delay:?} longer");
        self.inner().network.slow.insert(node, delay);
    }

    /// Restores all links. Messages that are under way arrive when they would have.
    pub(super) fn heal(&self) {
        let network = &mut self.inner().network;
        if !network.cut.is_empty() || !network.slow.is_empty() {
            note!("all links are restored");
        }
        network.cut.clear();
        network.closed.clear();
        network.narrow.clear();
        network.short_only.clear();
        network.rates.clear();
        network.slow.clear();
    }

    /// Restores all links but those from and to `node`.
    pub(super) fn heal_but(&self, node: u64) {
        note!("Only node {node} keeps its faults:");
        self.inner().network.cut.retain(|(from, to)| *from == node || *to == node);
    }

    /// Waits until all messages have arrived that are under way for long.
    pub(super) async fn last_late_message(&self) {
        let quiet_at = self.inner().network.quiet_at;
        if let Some(at) = quiet_at {
            tokio::time::sleep_until(at).await;
        }
    }

    /// Returns how long [`Self::last_late_message`] would wait.
    pub(super) fn time_to_last_late_message(&self) -> Duration {
        let quiet_at = self.inner().network.quiet_at;
        quiet_at.map_or(Duration::ZERO, |at| at.saturating_duration_since(Instant::now()))
    }

    async fn deliver(
        &self,
        from: u64,
        to: &PeerAddress,
        message: Vec<u8>,
        within: Duration,
    ) -> Result<Vec<u8>, TransportError> {
        let Some(target) = self.machine_at(&to.address) else {
            return Err(TransportError::NotDelivered("no address".to_owned()));
        };
        self.count_message(from, target);
        if self.inner().network.loses(from, target, &message) {
            return Err(lose(within).await);
        }
        let passed_at = self.inner().network.queue(target, message.len());
        if let Some(at) = passed_at {
            tokio::time::sleep_until(at).await;
        }
        self.pass_link(from, target, within).await?;
        if is_further_piece(&message) {
            self.inner().network.pieces += 1;
        }
        if self.running(target).is_none() {
            return Err(TransportError::NotDelivered("the node is down".to_owned()));
        }
        let message = Arc::new(message);
        let faults = self.inner().network.faults;
        if self.chance(faults.duplicated_percent) {
            let (world, duplicate) = (self.clone(), Arc::clone(&message));
            let late = faults.delay(self) + Duration::from_millis(self.roll(5_000) as u64);
            self.note_arrival(Instant::now() + late);
            tokio::spawn(async move {
                sleep(late).await;
                world.receive(from, target, &duplicate).await;
            });
        }
        let response = self.receive(from, target, &message).await;
        let crashed = || TransportError::Unknown("the node crashed".to_owned());
        let response = response.ok_or_else(crashed)?;
        self.pass_link(target, from, within).await?;
        Ok(response)
    }

    async fn receive(&self, from: u64, target: u64, message: &[u8]) -> Option<Vec<u8>> {
        assert!(message.len() <= MESSAGE_LEN_MAX, "a listener refuses a message of this length");
        // It may have been sent before the port was closed.
        if self.inner().network.closed.contains(&target) {
            return None;
        }
        self.call(target, async |ledger| ledger.receive(NodeId(from), message).await).await
    }

    fn note_arrival(&self, at: Instant) {
        let quiet_at = &mut self.inner().network.quiet_at;
        *quiet_at = (*quiet_at).max(Some(at));
    }

    /// Fails if a node sends messages without end.
    fn count_message(&self, from: u64, to: u64) {
        let mut inner = self.inner();
        *inner.network.messages.entry((from, to)).or_default() += 1;
        let (since, count) =
            inner.network.sent.entry((from, to)).or_insert_with(|| (Instant::now(), 0));
        if since.elapsed() >= Duration::from_secs(1) {
            (*since, *count) = (Instant::now(), 0);
        }
        *count += 1;
        assert!(*count <= MESSAGES_MAX, "node {from} sends node {to} messages without end");
    }

    /// Delays or loses a message on the link from `from` to `to`.
    async fn pass_link(&self, from: u64, to: u64, within: Duration) -> Result<(), TransportError> {
        let (faults, is_cut, slow) = {
            let network = &self.inner().network;
            let slow = network.slow.get(&to).copied().unwrap_or_default();
            (network.faults, network.cut.contains(&(from, to)), slow)
        };
        if is_cut || self.chance(faults.lost_percent) {
            return Err(lose(within).await);
        }
        let delay = slow + faults.delay(self);
        self.note_arrival(Instant::now() + delay);
        sleep(delay).await;
        Ok(())
    }
}

/// Returns the error of a lost message, once its sender has waited for as long as it may.
async fn lose(within: Duration) -> TransportError {
    sleep(within).await;
    TransportError::Unknown("lost".to_owned())
}

fn is_further_piece(message: &[u8]) -> bool {
    // Messages with a full piece are longer. A very short last piece is not counted.
    message.len() > PIECE_LEN.in_tests
        && matches!(request_in(message), Some(Request::Snapshot(piece)) if piece.offset > 0)
}

fn request_in(message: &[u8]) -> Option<Request> {
    let (_, _, body) = decode_head(message, &(0..=u16::MAX)).ok()?;
    decode_body(body).ok()
}
