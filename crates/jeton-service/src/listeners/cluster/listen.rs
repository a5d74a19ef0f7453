//! The socket of the cluster listener: TCP, TLS, HTTP, and their time limits.
//!
//! A node keeps its connection and sends any number of messages. A caller without a certificate
//! gets one request, within seconds, and a slot of the [`ConnectionLimit`]. A node needs its slot
//! for its handshake only, which takes milliseconds, so others cannot keep it out. To do so, an
//! attacker must refill all slots from more subnets than there are slots, faster than a handshake
//! takes, while no node has recently connected from that node's subnet.

use std::future::Future;
use std::io;
use std::net::{IpAddr, TcpListener};
use std::num::NonZeroUsize;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use jeton_core::token::UnixSeconds;
use jeton_ledger::NodeId;
use jeton_net::connection_limit::{ConnectionLimit, Eviction, Slot};
use rustls::ServerConfig;
use rustls::server::Acceptor;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;

use super::authority::Authority;
use super::callers::Callers;
use super::certificate::NodeCertificate;
use super::greeter::Greeter;
use super::listener::{ClusterListener, ListeningNode};
use super::name;
use super::shared_secret::ChannelBinding;

/// How long the TLS handshake may take.
const HANDSHAKE_TIME: Duration = Duration::from_secs(3);

/// The most bytes of a ClientHello. That of a node has less than 2 KiB.
const HELLO_LEN_MAX: u32 = 8 * 1024;

/// How long an unauthenticated caller may take to send the head of its request.
const HEAD_TIME: Duration = Duration::from_secs(5);

/// How long an unauthenticated connection may last after its handshake. The members have to agree
/// on a new one in that time.
const UNAUTHENTICATED_TIME: Duration = Duration::from_secs(45);

/// The maximum size of the head of an unauthenticated request, in bytes.
const HEAD_LEN_MAX: usize = 8 * 1024;

/// How long a node's connection may be idle. Callers close it earlier.
const KEEP_ALIVE: Duration = Duration::from_mins(1);

/// How many connections all nodes together may have: a hundred nodes with some each.
const NODE_CONNECTIONS_MAX: usize = 2_048;

/// How many files the connections of nodes need in a cluster of usual size.
pub const NODE_FILES: u64 = 256;

/// How long requests under way may take when the listener stops.
const STOP_TIME: Duration = Duration::from_secs(1);

/// How long to wait for the other half of a ClientHello's first bytes.
const PEEK_AGAIN: Duration = Duration::from_millis(20);

/// How long to wait after an accept error, such as for lack of files.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// How many callers a node that waits to join serves at a time.
const WAITING_SLOTS: NonZeroUsize = NonZeroUsize::new(64).unwrap();

/// The limits of the connections that are not authenticated.
#[derive(Clone, Copy)]
pub(super) struct StrangerLimits {
    /// How many there may be at a time.
    pub(super) slots: NonZeroUsize,
    pub(super) handshake_time: Duration,
    pub(super) head_time: Duration,
}

impl StrangerLimits {
    pub(super) const fn new(slots: NonZeroUsize) -> Self {
        Self { slots, handshake_time: HANDSHAKE_TIME, head_time: HEAD_TIME }
    }
}

/// What all connections share.
struct Listener {
    limits: StrangerLimits,
    node: ListeningNode,
    tls: Arc<ServerConfig>,
    node_connections: Semaphore,
    callers: Callers,
    closed: watch::Receiver<bool>,
    started: Instant,
}

/// Serves the cluster listener on `listener` until `shutdown` completes. At most `slots` connections are
/// unauthenticated at a time. Messages that were received are carried out even if their senders
/// disconnect.
///
/// # Errors
///
/// Returns the system's error if the listener cannot be used.
pub async fn run(
    socket: TcpListener,
    tls: ServerConfig,
    listener: Arc<ClusterListener>,
    slots: NonZeroUsize,
    shutdown: impl Future<Output = ()>,
) -> io::Result<()> {
    accept(socket, tls, ListeningNode::Member(listener), StrangerLimits::new(slots), shutdown).await
}

/// Answers greetings for a node that waits to join, until the future is dropped.
///
/// # Errors
///
/// Returns the system's error if the listener cannot be used.
pub async fn run_waiting(
    socket: TcpListener,
    greeter: Greeter,
    now: UnixSeconds,
) -> io::Result<()> {
    // TLS needs a certificate, although the sender of a greeting does not check it.
    let authority = Authority::make([0; 16], now).map_err(io::Error::other)?;
    let certificate = NodeCertificate::issue(Arc::new(authority), NodeId::default(), now);
    let certificate = Arc::new(certificate.map_err(io::Error::other)?);
    let tls = certificate.server_config().map_err(io::Error::other)?;
    let limits = StrangerLimits::new(WAITING_SLOTS);
    accept(socket, tls, ListeningNode::Waiting(greeter), limits, std::future::pending()).await
}

pub(super) async fn accept(
    socket: TcpListener,
    tls: ServerConfig,
    node: ListeningNode,
    limits: StrangerLimits,
    shutdown: impl Future<Output = ()>,
) -> io::Result<()> {
    socket.set_nonblocking(true)?;
    let socket = tokio::net::TcpListener::from_std(socket)?;
    let (closing, closed) = watch::channel(false);
    let shared = Arc::new(Listener {
        limits,
        node,
        tls: Arc::new(tls),
        node_connections: Semaphore::new(NODE_CONNECTIONS_MAX),
        callers: Callers::new(),
        closed,
        started: Instant::now(),
    });
    let limit = Arc::new(ConnectionLimit::new(limits.slots.get()));
    let mut connections = JoinSet::new();
    let mut shutdown = pin!(shutdown);
    loop {
        let accepted = tokio::select! {
            biased;
            () = &mut shutdown => break,
            Some(_) = connections.join_next() => continue,
            accepted = socket.accept() => accepted,
        };
        match accepted {
            Ok((stream, from)) => {
                let from = from.ip();
                if let Some(is_node) = shared.callers.admit(from, shared.started.elapsed()) {
                    let (slot, eviction) = limit.admit(from, is_node);
                    connections.spawn(Arc::clone(&shared).run(stream, from, slot, eviction));
                }
            }
            Err(error) => {
                tracing::warn!(
                    %error, "the cluster listener cannot accept a connection"
                );
                sleep(ACCEPT_RETRY).await;
            }
        }
    }
    drop(socket);
    closing.send_replace(true);
    let all = async { while connections.join_next().await.is_some() {} };
    // Dropping the set closes the connections that take longer.
    let _ = timeout(STOP_TIME, all).await;
    Ok(())
}

/// Returns the length of the ClientHello that arrives, which is in its first bytes: a record has a
/// head of 5 bytes, then come the type and the length of the message (RFC 8446, sections 4 and 5.1).
async fn hello_len(stream: &TcpStream) -> io::Result<u32> {
    let mut head = [0; 9];
    while stream.peek(&mut head).await? < head.len() {
        if head == [0; 9] {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        // Bytes that have arrived make the next peek return at once.
        sleep(PEEK_AGAIN).await;
    }
    let [.., a, b, c] = head;
    Ok(u32::from_be_bytes([0, a, b, c]))
}

impl Listener {
    /// Serves a connection until it ends or is evicted.
    async fn run(self: Arc<Self>, stream: TcpStream, from: IpAddr, slot: Slot, eviction: Eviction) {
        tokio::select! {
            () = eviction.wait() => {}
            () = self.authenticate(stream, from, slot) => {}
        }
    }

    /// Completes the handshake and serves the connection.
    async fn authenticate(&self, stream: TcpStream, from: IpAddr, slot: Slot) {
        // Without it responses are only slower.
        let _ = stream.set_nodelay(true);
        let handshake = timeout(self.limits.handshake_time, self.shake_hands(stream, &slot)).await;
        let Ok(Ok(stream)) = handshake else { return };
        let caller = self.caller(&stream);
        if caller.is_none() {
            let _ = timeout(UNAUTHENTICATED_TIME, self.serve(stream, None, slot)).await;
            return;
        }
        slot.release();
        self.callers.authenticated(from, self.started.elapsed());
        if let Ok(_permit) = self.node_connections.try_acquire() {
            self.serve(stream, caller, slot).await;
        }
    }

    /// Completes the handshake. Callers that complete a step of it are closed after those that do not.
    async fn shake_hands(
        &self,
        stream: TcpStream,
        slot: &Slot,
    ) -> io::Result<TlsStream<TcpStream>> {
        if hello_len(&stream).await? > HELLO_LEN_MAX {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let hello = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
        // Members may still call the node that had this address. Hang up on them, because they would
        // report the temporary certificate as that of another cluster.
        let is_for_member = hello.client_hello().server_name() != Some(name::ANY_NODE);
        if is_for_member && matches!(self.node, ListeningNode::Waiting(_)) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        slot.step_completed();
        let stream = hello.into_stream(Arc::clone(&self.tls)).await?;
        slot.step_completed();
        Ok(stream)
    }

    /// Returns the node that the client certificate names.
    fn caller(&self, stream: &TlsStream<TcpStream>) -> Option<NodeId> {
        let leaf = stream.get_ref().1.peer_certificates()?.first()?;
        let ListeningNode::Member(member) = &self.node else { return None };
        name::node_of(leaf, member.identity.ledger_id)
    }

    /// Serves the requests of one connection: one, if it is unauthenticated.
    async fn serve(&self, stream: TlsStream<TcpStream>, caller: Option<NodeId>, slot: Slot) {
        let Ok(binding) = ChannelBinding::of(stream.get_ref().1) else { return };
        let slot = Arc::new(slot);
        let handler = service_fn(|request| {
            self.node.clone().handle(request, caller, binding, Arc::clone(&slot))
        });
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new());
        if caller.is_some() {
            http.header_read_timeout(KEEP_ALIVE);
        } else {
            http.header_read_timeout(self.limits.head_time)
                .keep_alive(false)
                .max_buf_size(HEAD_LEN_MAX);
        }
        let mut connection = pin!(http.serve_connection(TokioIo::new(stream), handler));
        let mut closed = self.closed.clone();
        // Only the caller needs to know how the connection ends.
        tokio::select! {
            _ = connection.as_mut() => return,
            _ = closed.wait_for(|closed| *closed) => connection.as_mut().graceful_shutdown(),
        }
        let _ = connection.await;
    }
}
