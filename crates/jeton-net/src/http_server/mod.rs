//! The HTTP server of the public and the admin listener: worker threads, TLS, time limits.
//!
//! A connection needs a slot of the [`ConnectionLimit`] before its TLS handshake begins, and is
//! closed when it loses that slot. actix-web's own server has no place for such a step. Under overload,
//! `shedding` and `pacer` hold back new handshakes and requests.

pub mod body;
mod byte_stream;
mod client_address;
mod connection;
mod early_bytes;
pub mod fuzzing;
mod on_demand;
mod pacer;
mod proxy_header;
mod shared_port;
mod shedding;
pub mod unix_socket;
mod unread_body;
mod unserved;

use std::future::{Future, poll_fn};
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::num::NonZeroUsize;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use actix_http::error::{DispatchError, ParseError};
use actix_http::{HttpService, Protocol, Request};
use actix_server::{GracefulShutdownSignal, Server};
use actix_service::{
    Service, ServiceFactory, ServiceFactoryExt as _, apply_fn_factory, fn_service, map_config,
};
use actix_web::dev::AppConfig;
use actix_web::web::ServiceConfig;
use actix_web::{App, HttpRequest};
use jeton_redeem::presence::Presence;
use rustls::{ProtocolVersion, ServerConfig};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::io::InspectReader;

pub use self::client_address::TrustedProxies;
pub use self::client_address::UnknownClient;
use self::connection::{Connection, HEAD_LEN_MAX, Progress};
use self::on_demand::OnDemand;
use self::shedding::{HealthCheckers, Shedder};
pub use self::unserved::{Unserved, UnservedLog};
use crate::connection_limit::{ConnectionLimit, Eviction};
use crate::tls::TLS_ALPN_PROTOCOL;
use crate::web_security::security_headers;

/// How long a client may take to send a body.
pub(crate) const BODY_TIME: Duration = Duration::from_secs(5);

/// How long a client may take to close its side of a connection.
const DISCONNECT_TIME: Duration = Duration::from_secs(1);

/// How long the workers have to take over the connections that were accepted before the server
/// stopped accepting more. Those that no worker has when it stops are reset.
const HANDOVER_TIME: Duration = Duration::from_millis(20);

/// The usual [`HttpServer::last_request_time`].
pub const LAST_REQUEST_TIME: Duration = Duration::from_millis(500);

/// How long a connection of a listed proxy may be idle, at least. If it is closed just as the proxy
/// reuses it, the user gets 502. So the proxy must close first: most do after one or two minutes, and
/// Google's load balancer after ten.
const PROXY_KEEP_ALIVE: Duration = Duration::from_secs(620);

/// Gets the version of TLS, if the connection has it.
pub(crate) type OnConnect = dyn Fn(Option<ProtocolVersion>) + Send + Sync;

/// How connections are served.
pub struct HttpServer {
    /// `None` for plain HTTP.
    pub tls: Option<Arc<ServerConfig>>,
    /// How many threads serve connections.
    pub workers: NonZeroUsize,
    /// How many connections may be open. Each holds a file. One in eight is reserved for those that
    /// have no slot yet or no longer.
    pub connections: NonZeroUsize,
    /// Returns whether a connection from an address is spared when all slots are taken; `None` if
    /// it is closed at once, because that address connects too often.
    pub admit: Box<dyn Fn(IpAddr) -> Option<bool> + Send + Sync>,
    /// Some proxies begin each connection with the address of its client.
    pub proxies: TrustedProxies,
    /// Runs after the handshake of a connection.
    pub on_connect: Box<OnConnect>,
    /// Gets the cause and the peer of each request that reaches no route.
    pub on_unserved: Box<dyn Fn(Unserved, IpAddr) + Send + Sync>,
    /// How long the TLS handshake may take.
    pub handshake_time: Duration,
    /// How long a client may take to send the head of its first request.
    pub head_time: Duration,
    /// How long a connection may be idle between two requests.
    pub keep_alive: Duration,
    /// How long a connection may still begin a request after the server has begun to stop. Its client
    /// may have connected just before, and would get an empty response.
    pub last_request_time: Duration,
    /// How long requests under way may take when the server stops, in whole seconds.
    pub stop_time: Duration,
}

/// A connection that has a slot but may still have to complete its handshake, and its peer.
type Accepted = (TcpStream, SocketAddr, Rc<Progress>);

/// Exempts the connection of a request from being closed for others.
pub fn exempt_connection(request: &HttpRequest) {
    if let Some(progress) = request.conn_data::<Rc<Progress>>() {
        progress.slot.release();
    }
}

/// Waits until this worker has time for `request`, and returns its client; `None` if the worker
/// stays busy for too long. If the request `may_spend` a use, its connection watches the client.
pub async fn wait_for_worker(request: &HttpRequest, may_spend: bool) -> Option<Arc<Presence>> {
    let Some(progress) = request.conn_data::<Rc<Progress>>() else { return Some(Arc::default()) };
    progress.client.asked();
    if may_spend {
        progress.watch_client();
    }
    progress.shedder.request_turn(&progress.client).await.then(|| Arc::clone(&progress.client))
}

/// Lets later handshakes from the peer of `request` go before others, because it checks our health.
pub fn note_health_check(request: &HttpRequest) {
    if let Some((progress, peer)) = request.conn_data::<Rc<Progress>>().zip(request.peer_addr()) {
        progress.shedder.health_checkers.remember(peer.ip());
    }
}

/// Runs a server until `shutdown` completes and the requests under way are finished.
async fn run_until(
    server: Server,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let handle = server.handle();
    tokio::spawn(async move {
        shutdown.await;
        handle.pause().await;
        sleep(HANDOVER_TIME).await;
        handle.stop(true).await;
    });
    server.await
}

impl HttpServer {
    /// Serves the routes that `configure` adds until `shutdown` completes, and then finishes the
    /// requests under way.
    ///
    /// # Errors
    ///
    /// Returns the system's error if the listener or a thread cannot be used.
    pub async fn run(
        self,
        listener: TcpListener,
        configure: impl Fn(&mut ServiceConfig) + Clone + Send + 'static,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let connections = self.connections.get();
        let workers = self.workers.get();
        let slots = connections - connections / 8;
        let server = Server::build()
            .workers(workers)
            .max_concurrent_connections(connections.max(slots + workers).div_ceil(workers))
            .disable_signals()
            .shutdown_timeout(self.stop_time.as_secs());
        let stopping = server.graceful_shutdown_signal();
        let this = Arc::new(self);
        let limit = Arc::new(ConnectionLimit::new(slots));
        let health_checkers = Arc::<HealthCheckers>::default();
        let service = move || {
            let shedder =
                Shedder { pacer: Rc::default(), health_checkers: Arc::clone(&health_checkers) };
            let this = Arc::clone(&this);
            let limit = Arc::clone(&limit);
            let (server, configure, stopping) =
                (Arc::clone(&this), configure.clone(), stopping.clone());
            let make = move || Arc::clone(&server).http(configure.clone(), stopping.clone());
            let http = Rc::new(OnDemand::new(make));
            fn_service(move |stream: TcpStream| {
                // A client that has gone has no address.
                let admitted = stream.peer_addr().ok().and_then(|peer| {
                    let is_spared = this.accepted(peer.ip())?;
                    // A proxy has yet to say who its client is.
                    if !is_spared && shedder.turns_away(&stream, peer.ip()) {
                        (this.on_unserved)(Unserved::Overloaded, peer.ip());
                        return None;
                    }
                    Some((peer, limit.admit(peer.ip(), is_spared)))
                });
                let (this, http, shedder) = (Arc::clone(&this), Rc::clone(&http), shedder.clone());
                async move {
                    let Some((peer, (slot, eviction))) = admitted else { return Ok(()) };
                    let Some(http) = http.get::<Accepted, _>().await else { return Ok(()) };
                    let progress = Rc::new(Progress::new(slot, shedder));
                    // Pin this future here. It takes kilobytes, and each move would add a copy to the task.
                    let served = pin!(http.call((stream, peer, Rc::clone(&progress))));
                    tokio::select! {
                        biased;
                        served = this.watch(served, peer.ip(), &progress) => served,
                        () = this.evicted(eviction, peer.ip(), &progress) => Ok(()),
                    }
                }
            })
        };
        run_until(server.listen("http", listener, service)?.run(), shutdown).await
    }

    /// Waits until a connection has lost its slot, and closing it wastes no use. Poll this after
    /// the connection in the same task, because nothing else wakes it when the response is sent.
    async fn evicted(&self, eviction: Eviction, peer: IpAddr, progress: &Progress) {
        eviction.wait().await;
        poll_fn(|_| if progress.client.is_spending() { Poll::Pending } else { Poll::Ready(()) })
            .await;
        if progress.unserved.get() == Some(Unserved::Overloaded) {
            (self.on_unserved)(Unserved::Overloaded, peer);
        }
    }

    /// Returns whether a new connection is spared; `None` if it is closed at once.
    fn accepted(&self, peer: IpAddr) -> Option<bool> {
        // Its client's limits apply as soon as that is known.
        if self.proxies.port_share_dir(peer).is_some() { Some(true) } else { self.admitted(peer) }
    }

    /// Returns the client of a connection that a proxy or OpenVPN has passed on.
    async fn passed_on(
        &self,
        stream: &mut TcpStream,
        peer: SocketAddr,
        progress: &Progress,
    ) -> io::Result<Option<SocketAddr>> {
        if self.proxies.announces(peer.ip()) {
            let announced = timeout(self.handshake_time, proxy_header::read(stream)).await?;
            if announced.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::InvalidData) {
                progress.unserved.set(Some(Unserved::NoProxyHeader));
            }
            return announced;
        }
        let Some(dir) = self.proxies.port_share_dir(peer.ip()) else { return Ok(None) };
        timeout(self.handshake_time, stream.peek(&mut [0])).await??;
        let client = shared_port::client(dir, peer).inspect_err(|_| {
            progress.unserved.set(Some(Unserved::SharedPortUnread));
        })?;
        Ok(client.or(Some(peer)))
    }

    /// Returns what [`HttpServer::admit`] does, and reports a refusal.
    fn admitted(&self, address: IpAddr) -> Option<bool> {
        let is_spared = (self.admit)(address);
        if is_spared.is_none() {
            (self.on_unserved)(Unserved::TooManyConnections, address);
        }
        is_spared
    }

    /// Returns `true` if `peer` is a proxy that keeps connections for many clients.
    fn is_pooling(&self, peer: IpAddr) -> bool {
        self.proxies.pool_connections() && self.proxies.is_trusted(peer)
    }

    /// Returns after how long actix closes an idle connection. It has one limit for all.
    fn longest_keep_alive(&self) -> Duration {
        let of_proxies = self.proxies.pool_connections().then_some(PROXY_KEEP_ALIVE);
        self.keep_alive.max(of_proxies.unwrap_or_default())
    }

    /// Waits until a connection has ended or has to, and reports a request that was not served.
    async fn watch(
        &self,
        served: Pin<&mut impl Future<Output = Result<(), DispatchError>>>,
        peer: IpAddr,
        progress: &Progress,
    ) -> Result<(), DispatchError> {
        let is_pooled = self.is_pooling(peer);
        progress.is_pooled.set(is_pooled);
        let keep_alive = if is_pooled { self.longest_keep_alive() } else { self.keep_alive };
        let limit = keep_alive + self.head_time;
        let idle_limit = if keep_alive < self.longest_keep_alive() { keep_alive } else { limit };
        let ended = tokio::select! {
            served = served => served,
            () = progress.expired(limit, idle_limit) => Ok(()),
        };
        let unserved = match (progress.unserved.get(), &ended) {
            (_, Err(DispatchError::Parse(ParseError::TooLarge))) => Some(Unserved::TooManyHeaders),
            (Some(Unserved::HeadIncomplete), Err(DispatchError::Parse(_))) => {
                Some(Unserved::Malformed)
            }
            (unserved, _) => unserved,
        };
        if let Some(why) = unserved {
            (self.on_unserved)(why, peer);
        }
        ended
    }

    /// Returns what one worker does with each connection that has a slot.
    fn http(
        self: Arc<Self>,
        configure: impl Fn(&mut ServiceConfig),
        stopping: GracefulShutdownSignal,
    ) -> impl ServiceFactory<
        Accepted,
        Config = (),
        Response = (),
        Error = DispatchError,
        InitError = (),
        Service = impl Service<
            Accepted,
            Response = (),
            Error = DispatchError,
            Future = impl Future<Output = Result<(), DispatchError>> + 'static,
        >,
    > {
        let app = App::new().wrap_fn(security_headers).configure(configure);
        let app = map_config(app, |()| AppConfig::default());
        let app = apply_fn_factory(app, |request: Request, app| {
            let progress = request.conn_data::<Rc<Progress>>().cloned();
            progress.iter().for_each(|progress| progress.request_began(request.head()));
            let response = app.call(request);
            async move {
                let response = response.await;
                progress.iter().for_each(|progress| progress.ended());
                response
            }
        });
        let this = Arc::clone(&self);
        let opening = stopping.clone();
        let last_request_time = self.last_request_time;
        let http = HttpService::build()
            .graceful_shutdown_signal(move || {
                let stopping = stopping.clone();
                async move {
                    stopping.notified().await;
                    sleep(last_request_time).await;
                }
            })
            .keep_alive(self.longest_keep_alive())
            .client_request_timeout(self.head_time)
            .client_disconnect_timeout(DISCONNECT_TIME)
            .on_connect_ext(move |connection: &Connection, data| {
                data.insert(Rc::clone(&connection.progress));
                (this.on_connect)(connection.tls_version);
            })
            .finish(app.map_err(|error| error.error_response()));
        fn_service(move |accepted| Arc::clone(&self).open(accepted, opening.clone())).and_then(http)
    }

    /// Completes the TLS handshake, if there is one.
    async fn open(
        self: Arc<Self>,
        (mut stream, mut address, progress): Accepted,
        stopping: GracefulShutdownSignal,
    ) -> Result<(Connection, Protocol, Option<SocketAddr>), DispatchError> {
        if let Some(client) = self.passed_on(&mut stream, address, &progress).await? {
            // Such a connection has one client, so that client's limits apply.
            let Some(is_spared) = self.admitted(client.ip()) else {
                return Err(io::Error::from(io::ErrorKind::ConnectionRefused).into());
            };
            progress.slot.move_to(client.ip(), is_spared);
            address = client;
        }
        if self.tls.is_some() {
            let checked = timeout(self.handshake_time, expect_tls(&mut stream, &progress)).await;
            checked.map_err(io::Error::from)??;
            progress.unserved.set(Some(Unserved::Overloaded));
            progress.shedder.handshake_turn(&stream, address.ip(), self.handshake_time).await?;
            progress.unserved.set(None);
        } else if self.is_pooling(address.ip()) {
            // Proxies open connections ahead of need. The time for the head begins with it.
            let mut first = [0];
            tokio::select! {
                _ = timeout(self.longest_keep_alive(), stream.peek(&mut first)) => {}
                () = stopping.notified() => {}
            }
        }
        let counted = Rc::clone(&progress);
        let stream = InspectReader::new(stream, move |input: &[u8]| {
            counted.slot.received(input.len());
        });
        let connection = match &self.tls {
            Some(tls) => {
                let handshake = TlsAcceptor::from(Arc::clone(tls)).accept(stream);
                let stream = timeout(self.handshake_time, handshake).await;
                let stream = stream.map_err(io::Error::from)??;
                if stream.get_ref().1.alpn_protocol() == Some(TLS_ALPN_PROTOCOL) {
                    // The handshake was all that the directory wanted. Source: RFC 8737, section 4.
                    return Err(io::Error::from(io::ErrorKind::ConnectionAborted).into());
                }
                let tls_version = stream.get_ref().1.protocol_version();
                Connection::new(stream, tls_version, progress)
            }
            None => Connection::new(stream, None, progress),
        };
        Ok((connection, Protocol::Http1, Some(address)))
    }
}

/// Fails if a connection begins with a request in plain HTTP, which gets a response, or with a PROXY
/// header.
async fn expect_tls(stream: &mut TcpStream, progress: &Progress) -> io::Result<()> {
    let mut start = [0; 6];
    stream.peek(&mut start).await?;
    let why = match Unserved::from_start(&start) {
        Some(Unserved::UnexpectedProxyHeader) => Unserved::UnexpectedProxyHeader,
        None if start.iter().take(3).all(u8::is_ascii_uppercase) => Unserved::PlainHttp,
        Some(_) | None => return Ok(()),
    };
    progress.unserved.set(Some(why));
    if why == Unserved::PlainHttp {
        // Closing a connection with unread input would reset it.
        let _len = stream.read(&mut vec![0; HEAD_LEN_MAX]).await?;
        stream.write_all(&why.response()).await?;
    }
    Err(io::ErrorKind::InvalidData.into())
}

/// Lets the listeners' tests see and set the state of the worker that handles a request.
#[cfg(feature = "test-support")]
#[expect(clippy::unwrap_used, reason = "only tests call these")]
pub mod test_support {
    use std::rc::Rc;

    use actix_web::HttpRequest;

    use super::{Progress, pacer};

    pub async fn saturate_worker(request: &HttpRequest) {
        request.conn_data::<Rc<Progress>>().unwrap().shedder.pacer.saturate().await;
    }

    pub fn is_from_health_checker(request: &HttpRequest) -> bool {
        let checkers = &request.conn_data::<Rc<Progress>>().unwrap().shedder.health_checkers;
        checkers.lane(request.peer_addr().unwrap().ip(), None) == pacer::Lane::HealthCheck
    }
}
