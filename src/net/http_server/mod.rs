//! The HTTP server of the public and the admin door: worker threads, TLS, time limits.
//!
//! A connection needs a slot of the [`ConnectionLimit`] before its TLS handshake begins, and is
//! closed when it loses that slot. actix-web's own server has no place for such a step.

pub(crate) mod body;
mod client_address;
mod connection;
pub mod fuzzing;
mod proxy_header;
mod unread_body;

use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::num::NonZeroUsize;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use actix_http::error::DispatchError;
use actix_http::{HttpService, Protocol, Request};
use actix_server::{GracefulShutdownSignal, Server};
use actix_service::{
    Service, ServiceFactory, ServiceFactoryExt as _, apply_fn_factory, fn_service, map_config,
};
use actix_web::dev::AppConfig;
use actix_web::web::ServiceConfig;
use actix_web::{App, HttpRequest};
use rustls::{ProtocolVersion, ServerConfig};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::io::InspectReader;

pub use self::client_address::TrustedProxies;
pub(crate) use self::client_address::UnknownClient;
use self::connection::{Connection, Progress};
use crate::net::connection_limit::ConnectionLimit;
use crate::net::web_security::security_headers;

/// How long a client may take to send a body.
pub(crate) const BODY_TIME: Duration = Duration::from_secs(5);

/// How long a client may take to close its side of a connection.
const DISCONNECT_TIME: Duration = Duration::from_secs(1);

/// How long the workers have to take over the connections that were accepted before the server
/// stopped accepting more. Those that no worker has when it stops are reset.
const HANDOVER_TIME: Duration = Duration::from_millis(20);

/// How long a connection may still begin a request after the server has begun to stop. Its client
/// may have connected just before, and would get an empty response.
const LAST_REQUEST_TIME: Duration = Duration::from_millis(500);

/// Gets the version of TLS, if the connection has it.
pub(crate) type OnConnect = dyn Fn(Option<ProtocolVersion>) + Send + Sync;

/// How connections are served.
pub(crate) struct HttpServer {
    /// `None` for plain HTTP.
    pub(crate) tls: Option<Arc<ServerConfig>>,
    /// How many threads serve connections.
    pub(crate) workers: NonZeroUsize,
    /// How many connections may be open. Each holds a file. One in eight is reserved for those that
    /// have no slot yet or no longer.
    pub(crate) connections: NonZeroUsize,
    /// Returns whether a connection from an address is spared when all slots are taken; `None` if
    /// it is closed at once, because that address connects too often.
    pub(crate) admit: Box<dyn Fn(IpAddr) -> Option<bool> + Send + Sync>,
    /// Some proxies begin each connection with the address of its client.
    pub(crate) proxies: TrustedProxies,
    /// Runs after the handshake of a connection.
    pub(crate) on_connect: Box<OnConnect>,
    /// How long the TLS handshake may take.
    pub(crate) handshake_time: Duration,
    /// How long a client may take to send the head of its first request.
    pub(crate) head_time: Duration,
    /// How long a connection may be idle between two requests.
    pub(crate) keep_alive: Duration,
    /// How long requests under way may take when the server stops, in whole seconds.
    pub(crate) stop_time: Duration,
}

/// A connection that has a slot but may still have to complete its handshake.
type Accepted = (TcpStream, Rc<Progress>);

/// Exempts the connection of a request from being closed for others.
pub(crate) fn exempt_connection(request: &HttpRequest) {
    if let Some(progress) = request.conn_data::<Rc<Progress>>() {
        progress.slot.release();
    }
}

/// Runs a server until `shutdown` completes and the requests under way are finished.
pub(crate) async fn run_until(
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
    pub(crate) async fn run(
        self,
        listener: TcpListener,
        configure: impl Fn(&mut ServiceConfig) + Clone + Send + 'static,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let (connections, workers) = (self.connections.get(), self.workers.get());
        let slots = connections - connections / 8;
        let server = Server::build()
            .workers(workers)
            .max_concurrent_connections(connections.max(slots + workers).div_ceil(workers))
            .disable_signals()
            .shutdown_timeout(self.stop_time.as_secs());
        let stopping = server.graceful_shutdown_signal();
        let (this, limit) = (Arc::new(self), Arc::new(ConnectionLimit::new(slots)));
        let service = move || {
            let (this, limit) = (Arc::clone(&this), Arc::clone(&limit));
            let http = Arc::clone(&this).http(configure.clone(), stopping.clone());
            apply_fn_factory(http, move |stream: TcpStream, http| {
                // A client that has gone has no address.
                let address = stream.peer_addr().ok().map(|address| address.ip());
                let admitted = address.and_then(|address| Some((address, (this.admit)(address)?)));
                let served = admitted.map(|(address, is_spared)| {
                    let (slot, eviction) = limit.admit(address, is_spared);
                    let progress = Rc::new(Progress::new(slot));
                    (http.call((stream, Rc::clone(&progress))), progress, eviction)
                });
                let patience = this.keep_alive + this.head_time;
                async move {
                    let Some((served, progress, eviction)) = served else { return Ok(()) };
                    tokio::select! {
                        served = served => served,
                        () = eviction.wait() => Ok(()),
                        () = progress.expired(patience) => Ok(()),
                    }
                }
            })
        };
        run_until(server.listen("http", listener, service)?.run(), shutdown).await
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
        let http = HttpService::build()
            .graceful_shutdown_signal(move || {
                let stopping = stopping.clone();
                async move {
                    stopping.notified().await;
                    sleep(LAST_REQUEST_TIME).await;
                }
            })
            .keep_alive(self.keep_alive)
            .client_request_timeout(self.head_time)
            .client_disconnect_timeout(DISCONNECT_TIME)
            .on_connect_ext(move |connection: &Connection, data| {
                data.insert(Rc::clone(&connection.progress));
                (this.on_connect)(connection.tls_version);
            })
            .finish(app.map_err(|error| error.error_response()));
        fn_service(move |accepted| Arc::clone(&self).open(accepted)).and_then(http)
    }

    /// Completes the TLS handshake, if there is one.
    async fn open(
        self: Arc<Self>,
        (mut stream, progress): Accepted,
    ) -> Result<(Connection, Protocol, Option<SocketAddr>), DispatchError> {
        let mut address = stream.peer_addr().ok();
        if address.is_some_and(|peer| self.proxies.announces(peer.ip())) {
            let reading = proxy_header::read(&mut stream);
            let announced = timeout(self.handshake_time, reading).await;
            if let Some(client) = announced.map_err(io::Error::from)?? {
                // Each connection of this proxy has one client, so that client's limits apply.
                let Some(is_spared) = (self.admit)(client.ip()) else {
                    return Err(io::Error::from(io::ErrorKind::ConnectionRefused).into());
                };
                progress.slot.move_to(client.ip(), is_spared);
                address = Some(client);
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
                let tls_version = stream.get_ref().1.protocol_version();
                Connection::new(stream, tls_version, progress)
            }
            None => Connection::new(stream, None, progress),
        };
        Ok((connection, Protocol::Http1, address))
    }
}
