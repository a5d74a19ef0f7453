//! The admin listener: mint, list, revoke, permit and inspect, with an admin token.
//!
//! It listens on an address of its own, by default on loopback, and on a Unix socket for the
//! command line. It never delivers a profile. `listener` decides who may enter, with the help of
//! `session` and `cookies` (signed-in browsers), `same_origin` (which site a request comes from) and
//! `host` (which names this listener has). `error` and `request_fault` say why a request failed. `api`, for
//! programs, and `pages`, for people, translate requests into calls of the
//! [`Service`](crate::service::Service), or of `links`, which mints, records and emails links.
//! `keyed_mints` remembers the recent requests for a link that have an idempotency key.
//! `enforcement` has the routes of `jeton enforce`, and `sign_in_test` that of `jeton sign-in test`.

mod api;
mod cookies;
mod enforcement;
mod error;
mod field_error;
mod host;
mod keyed_mints;
mod links;
mod listener;
mod node_setup;
mod pages;
mod request_fault;
mod same_origin;
mod session;
mod sign_in_test;

#[cfg(test)]
mod tests;

use std::future::Future;
use std::io;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::os::unix::net::UnixListener;
use std::sync::Arc;
use std::time::Duration;

use actix_web::middleware::from_fn;
use actix_web::web::{Data, ServiceConfig, scope};
pub use api::fuzzing;
use error::AdminError;
pub use error::NoInvitation;
use host::{Exposed, OwnHosts, check_host};
use jeton_net::http_server::{HttpServer, LAST_REQUEST_TIME, TrustedProxies, unix_socket};
pub use listener::{AdminListener, Inviter, Operator};
use rustls::ServerConfig;
use session::Sessions;

/// The most connections to each Unix socket that are served at a time; further ones wait. Each holds a
/// file descriptor, and the ledger needs some, too.
pub const SOCKET_CONNECTIONS_MAX: usize = 64;

/// The most connections of monitoring systems at a time.
pub const METRICS_CONNECTIONS_MAX: NonZeroUsize = NonZeroUsize::new(64).unwrap();

/// How long a client may take to send the head of its first request, and how long its connection
/// may be idle between two.
const HEAD_TIME: Duration = Duration::from_secs(5);

/// Where the admin listener accepts connections. Each listener has its own limit, so that connections
/// to the address cannot keep out the command line.
#[derive(Debug)]
pub enum AdminSocket {
    /// The address for browsers and programs, which every user of the machine can connect to, with
    /// the greatest number of connections. If there are more, those without a valid admin token
    /// are closed. With TLS, it can be any address.
    Address(TcpListener, NonZeroUsize, Option<Arc<ServerConfig>>),
    /// The address for monitoring systems, with metrics and health only.
    Metrics(TcpListener),
    /// The socket for the command line.
    Local(UnixListener),
    /// The socket for SSH tunnels. Every user of the machine can open it, so it is trusted no more
    /// than a loopback address.
    Tunnels(UnixListener),
}

/// Serves the admin listener on `listener` until `shutdown` completes. `names` are its host names
/// besides `localhost`, and `proxies` those whose word about a client's address is taken.
///
/// # Errors
///
/// Returns the system's error if the listener cannot be used.
pub async fn run(
    socket: AdminSocket,
    listener: Arc<AdminListener>,
    names: Vec<String>,
    proxies: TrustedProxies,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let is_exposed = matches!(socket, AdminSocket::Address(_, _, Some(_)));
    let is_socket = matches!(socket, AdminSocket::Local(_));
    let monitored = Arc::clone(&listener);
    let routes = move |app: &mut ServiceConfig| {
        let routes = scope("").wrap(from_fn(check_host)).configure(|app| configure(app, &listener));
        app.app_data(Data::new(OwnHosts(names.clone()))).app_data(proxies.clone());
        if is_exposed {
            app.app_data(Exposed);
        }
        if is_socket {
            app.app_data(enforcement::AtSocket);
        }
        app.service(routes);
    };
    match socket {
        AdminSocket::Address(socket, connections, tls) => {
            server(connections, tls).run(socket, routes, shutdown).await
        }
        AdminSocket::Metrics(socket) => {
            let routes = move |app: &mut ServiceConfig| {
                app.app_data(Data::from(Arc::clone(&monitored)));
                api::configure_monitoring(app);
            };
            server(METRICS_CONNECTIONS_MAX, None).run(socket, routes, shutdown).await
        }
        AdminSocket::Local(socket) | AdminSocket::Tunnels(socket) => {
            unix_socket::run(socket, SOCKET_CONNECTIONS_MAX, HEAD_TIME, routes, shutdown).await
        }
    }
}

fn server(connections: NonZeroUsize, tls: Option<Arc<ServerConfig>>) -> HttpServer {
    HttpServer {
        tls,
        workers: NonZeroUsize::MIN,
        connections,
        admit: Box::new(|_| Some(false)),
        proxies: TrustedProxies::default(),
        on_connect: Box::new(|_| {}),
        on_unserved: Box::new(|_, _| {}),
        handshake_time: HEAD_TIME,
        head_time: HEAD_TIME,
        keep_alive: HEAD_TIME,
        last_request_time: LAST_REQUEST_TIME,
        stop_time: HEAD_TIME,
    }
}

/// Adds the routes of the admin listener to an application.
fn configure(app: &mut ServiceConfig, listener: &Arc<AdminListener>) {
    app.app_data(Data::from(Arc::clone(listener)));
    // The pages answer all paths that are left, so they come last.
    api::configure(app);
    enforcement::configure(app);
    node_setup::configure(app);
    sign_in_test::configure(app);
    pages::configure(app);
}
