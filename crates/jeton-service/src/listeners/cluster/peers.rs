//! The calls to other nodes: implements [`Transport`] over kept connections.
//!
//! A connection carries one message at a time, so no message waits behind another: a heartbeat that
//! finds all connections busy opens one. Idle connections are used again, newest first. A message
//! that could not be written on an idle connection is sent on another one. A message that the node
//! may have received is never sent again.
//!
//! A heartbeat has less time than TCP needs to retransmit a lost packet or to connect to a distant
//! node. So opening a connection and waiting for an answer continue after the caller has given up,
//! and the next message finds the connection ready. Otherwise a lossy network would never have one.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::StatusCode;
use jeton_ledger::raft::{MESSAGE_LEN_MAX, PeerAddress, Reply, Transport, TransportError};
use jeton_ledger::{MemberStatus, NodeId};
use jeton_net::tls::TlsError;
use parking_lot::Mutex;
use rustls::ClientConfig;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};

use super::certificate::NodeCertificate;
use super::connection::{CallFailure, ConnectError, PeerConnection, PeerResponse};
use super::{listener, name};

/// The most bytes of an answer about certificates: a list of five million revoked ones.
const CRL_LEN_MAX: usize = 256 << 20;

/// How many idle connections to one node are kept. Each concurrent download needs one to the node
/// that signs its certificate, and a handshake costs that node more than the signature.
const IDLE_MAX: usize = 128;

/// How long an idle connection is kept. The listener keeps it longer.
const IDLE_TIME: Duration = Duration::from_secs(20);

/// How long opening a connection may take, even after the caller has given up.
const OPEN_TIME: Duration = Duration::from_secs(3);

/// How late an answer may be for its connection to be kept.
const LATE: Duration = Duration::from_secs(1);

/// How long a node that was never reached may be silent without a warning. The cluster admits a node
/// a moment before that node opens its listener.
const STARTING_TIME: Duration = Duration::from_secs(3);

/// Sends messages to the other nodes of a ledger.
pub struct PeerNetwork {
    ledger_id: [u8; 16],
    tls: Arc<ClientConfig>,
    pools: Mutex<HashMap<NodeId, Arc<Pool>>>,
}

/// The idle connections to one node.
struct Pool {
    address: String,
    created: Instant,
    idle: Mutex<Vec<Idle>>,
    /// When a connection last proved to work.
    worked_at: Mutex<Instant>,
    /// The node has been reached at this address.
    is_reached: AtomicBool,
    /// The last message got no answer, and this was logged.
    is_silent: AtomicBool,
}

struct Idle {
    connection: PeerConnection,
    since: Instant,
}

impl PeerNetwork {
    /// Creates a network that presents `certificate` and trusts only its authority.
    ///
    /// # Errors
    ///
    /// Returns [`TlsError::Setup`].
    pub fn new(certificate: &Arc<NodeCertificate>) -> Result<Self, TlsError> {
        Ok(Self {
            ledger_id: certificate.authority().ledger_id(),
            tls: Arc::new(certificate.client_config()?),
            pools: Mutex::default(),
        })
    }

    /// Closes the connections to all nodes but `members`, and forgets those nodes.
    pub(crate) fn keep_only(&self, members: &[MemberStatus]) {
        self.pools.lock().retain(|id, _| members.iter().any(|member| member.node_id == *id));
    }

    /// Sends a message and returns the answer. Logs when a node stops answering, and when it
    /// answers again.
    pub(super) async fn ask(
        &self,
        to: &PeerAddress,
        path: &'static str,
        message: Vec<u8>,
        within: Duration,
    ) -> Result<Vec<u8>, TransportError> {
        let pool = self.pool(to);
        let may_be_starting = pool.may_be_starting();
        let answered = self.exchange(&pool, to, (path, message), within).await.and_then(body);
        if may_be_starting {
            return answered;
        }
        let was_silent = pool.is_silent.swap(answered.is_err(), Ordering::Relaxed);
        match &answered {
            Ok(_) if was_silent => {
                tracing::info!(
                    node = %to.node_id, address = to.address, "the node answers again"
                );
            }
            Err(error) if !was_silent => {
                tracing::warn!(
                    node = %to.node_id, address = to.address, %error, "a node does not answer"
                );
            }
            Ok(_) | Err(_) => {}
        }
        answered
    }

    /// Sends a request and returns the response, whatever its status. Logs nothing about a node that
    /// does not answer: the messages of the ledger do.
    pub(super) async fn request(
        &self,
        to: &PeerAddress,
        path: &'static str,
        message: Vec<u8>,
        within: Duration,
    ) -> Result<PeerResponse, TransportError> {
        self.exchange(&self.pool(to), to, (path, message), within).await
    }

    async fn exchange(
        &self,
        pool: &Arc<Pool>,
        to: &PeerAddress,
        (path, mut message): (&'static str, Vec<u8>),
        within: Duration,
    ) -> Result<PeerResponse, TransportError> {
        if message.len() > MESSAGE_LEN_MAX {
            return Err(TransportError::NotDelivered("the message is too long".to_owned()));
        }
        let deadline = Instant::now() + within;
        while let Some(connection) = pool.take() {
            match pool.ask(connection, (path, message), deadline).await {
                Err(CallFailure::NotSent(unsent, _)) => message = unsent,
                other => return other.map_err(without_response),
            }
        }
        let connection = self.open(pool, to, deadline).await?;
        pool.ask(connection, (path, message), deadline).await.map_err(without_response)
    }

    /// Opens a connection. If that takes too long for this message, the connection is kept for the
    /// next one.
    async fn open(
        &self,
        pool: &Arc<Pool>,
        to: &PeerAddress,
        deadline: Instant,
    ) -> Result<PeerConnection, TransportError> {
        let (caller, opened) = oneshot::channel();
        let pool = Arc::clone(pool);
        let tls = Arc::clone(&self.tls);
        let name = name::of(to.node_id, self.ledger_id);
        tokio::spawn(async move {
            let opening = timeout(OPEN_TIME, PeerConnection::open(&pool.address, name, tls));
            let Ok(opened) = opening.await else { return };
            let opened = pool.judge(opened);
            if let Err(Ok(late)) = caller.send(opened) {
                pool.keep(late);
            }
        });
        let opened = timeout_at(deadline, opened).await;
        let opened = opened.ok().and_then(Result::ok);
        opened
            .unwrap_or_else(|| Err(not_accepted(&to.address)))
            .map_err(TransportError::NotDelivered)
    }

    fn pool(&self, to: &PeerAddress) -> Arc<Pool> {
        let mut pools = self.pools.lock();
        let known = pools.get(&to.node_id).filter(|pool| pool.address == to.address);
        if let Some(pool) = known {
            return Arc::clone(pool);
        }
        let pool = Arc::new(Pool::new(to.address.clone()));
        pools.insert(to.node_id, Arc::clone(&pool));
        pool
    }
}

impl Transport for PeerNetwork {
    fn call(&self, to: &PeerAddress, message: Vec<u8>, within: Duration) -> Reply<'_> {
        let to = to.clone();
        Box::pin(async move { self.ask(&to, listener::MESSAGE_PATH, message, within).await })
    }
}

fn not_accepted(address: &str) -> String {
    format!("{address} does not accept a connection")
}

impl Pool {
    fn new(address: String) -> Self {
        Self {
            address,
            created: Instant::now(),
            idle: Mutex::default(),
            worked_at: Mutex::new(Instant::now()),
            is_reached: false.into(),
            is_silent: false.into(),
        }
    }

    fn may_be_starting(&self) -> bool {
        !self.is_reached.load(Ordering::Relaxed) && self.created.elapsed() < STARTING_TIME
    }

    /// Hides why no connection was opened to an address where the node has never been reached. A
    /// new node names its own address, and could otherwise learn from the alarms of this node which
    /// ports of other machines are open. The log has the cause.
    fn judge(
        &self,
        opened: Result<PeerConnection, ConnectError>,
    ) -> Result<PeerConnection, String> {
        if opened.is_ok() {
            self.is_reached.store(true, Ordering::Relaxed);
        }
        opened.map_err(|ConnectError { why, is_other_node, .. }| {
            if is_other_node || self.is_reached.load(Ordering::Relaxed) {
                return why;
            }
            if !self.is_silent.load(Ordering::Relaxed) && !self.may_be_starting() {
                tracing::warn!(address = self.address, why, "cannot connect to a node");
            }
            not_accepted(&self.address)
        })
    }

    /// Takes the most recently used connection.
    fn take(&self) -> Option<PeerConnection> {
        let mut idle = self.idle.lock();
        idle.retain(|idle| idle.since.elapsed() < IDLE_TIME && !idle.connection.is_closed());
        idle.pop().map(|idle| idle.connection)
    }

    /// Keeps an idle connection.
    fn keep(&self, connection: PeerConnection) {
        *self.worked_at.lock() = Instant::now();
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_MAX {
            idle.push(Idle { connection, since: Instant::now() });
        }
    }

    /// Sends a message over a connection, which is kept only if an answer arrives, even a late one.
    async fn ask(
        self: &Arc<Self>,
        mut connection: PeerConnection,
        (path, message): (&'static str, Vec<u8>),
        deadline: Instant,
    ) -> Result<PeerResponse, CallFailure> {
        let pool = Arc::clone(self);
        let asked = tokio::spawn(async move {
            let len_max =
                if path == listener::ISSUING_PATH { CRL_LEN_MAX } else { MESSAGE_LEN_MAX };
            let asked = connection.post(path, message, len_max);
            let answered = timeout_at(deadline + LATE, asked).await;
            let answered = answered.unwrap_or_else(|_| Err(CallFailure::timed_out()));
            answered.inspect(|_| pool.keep(connection))
        });
        let answered = match timeout_at(deadline, asked).await {
            Ok(Ok(answered)) => answered,
            Ok(Err(_)) => Err(CallFailure::Unknown("this node is stopping".to_owned())),
            Err(_) => Err(CallFailure::timed_out()),
        };
        // One message may be slow. After the second one without an answer the other connections are
        // probably dead as well, unless the node is only busy: new handshakes would add to its load.
        if matches!(answered, Err(CallFailure::Unknown(_)))
            && self.is_silent.load(Ordering::Relaxed)
            && self.worked_at.lock().elapsed() > LATE
        {
            self.idle.lock().clear();
        }
        answered
    }
}

/// Returns the answer in `response`. With another status than 200, the listener has rejected the
/// message unread.
fn body(PeerResponse { status, body }: PeerResponse) -> Result<Vec<u8>, TransportError> {
    if status == StatusCode::OK {
        Ok(body)
    } else {
        Err(TransportError::NotDelivered(format!("the node returns status {status}")))
    }
}

/// Returns what is known of a message without a response.
fn without_response(failure: CallFailure) -> TransportError {
    match failure {
        CallFailure::NotSent(_, why) => TransportError::NotDelivered(why),
        CallFailure::Unknown(why) => TransportError::Unknown(why),
    }
}

impl fmt::Debug for PeerNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeerNetwork").finish_non_exhaustive()
    }
}
