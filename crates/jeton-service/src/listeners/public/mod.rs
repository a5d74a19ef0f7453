//! The public listener: where holders of a link download their profile.
//!
//! ```text
//! profile          GET and HEAD of a profile; attachment is the response
//! share            the page for people, and its download button; qr_codes caches its QR code
//! begun_download   the cookie with which a browser repeats that download
//! link_history     what the pages tell about the past of a link
//! account_page     the pages of users who sign in
//! connect          the page for people who type only the host into OpenVPN Connect
//! crl              the certificates of ended downloads
//! health           whether the node is alive and ready
//!
//! dispatch         registers those with the router; route has their paths
//! attempt        from a request to a redemption
//! listener         what all routes share; limits is what they allow
//! agent            who asks: a bot, a VPN client, a browser; bots.txt has the names
//! intent           whether a request may spend a use
//! refusal          the table of refusals; notice is the same for people
//! response, page   everything that is not a profile; platform is what a browser runs on
//! negotiation      the language of a page
//! request_log      one log line for each request; request_id names it
//! redemption_log   one log line, metric and event for each decision
//! ```

mod account_page;
mod agent;
mod attachment;
mod attempt;
mod begun_download;
mod connect;
mod crl;
mod dispatch;
mod health;
mod intent;
mod limits;
mod link_history;
mod listener;
mod negotiation;
mod notice;
mod page;
mod platform;
mod profile;
mod qr_codes;
mod redemption_log;
mod refusal;
mod request_id;
mod request_log;
mod response;
mod route;
mod share;
#[cfg(test)]
mod tests;

use std::future::Future;
use std::io;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::thread::available_parallelism;

use actix_web::web;
use rustls::{ProtocolVersion, ServerConfig};

pub use limits::PublicLimits;
pub use listener::PublicListener;
pub use redemption_log::RedemptionLog;
pub use request_id::{RandomRequestIds, RequestIds};

use jeton_access::activity::metrics::TlsVersion;
pub use jeton_net::http_server::TrustedProxies;
use jeton_net::http_server::{HttpServer, LAST_REQUEST_TIME};
pub use jeton_net::rate_limit::Rate;

/// Adds the routes of the public listener to an application.
pub fn configure(config: &mut web::ServiceConfig, listener: &Arc<PublicListener>) {
    dispatch::configure(config, &listener::WorkerListener::new(Arc::clone(listener)));
}

/// Serves the public listener on `listener` until `shutdown` completes.
///
/// It then accepts no more connections, and returns when the downloads under way are done, or after
/// [`PublicLimits::stop_time`]. It handles no signals. Without `tls` it serves plain HTTP, which is
/// for use behind a proxy only. HTTP/2 is never offered.
///
/// `workers` is the number of threads; by default one for each processor.
///
/// # Errors
///
/// Returns the system's error if the listener or a thread cannot be used.
pub async fn run(
    socket: TcpListener,
    tls: Option<ServerConfig>,
    listener: Arc<PublicListener>,
    limits: PublicLimits,
    workers: Option<NonZeroUsize>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    // actix has no timeout for responses. Linux has one, which a connection inherits from its
    // listener.
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(&socket).set_tcp_user_timeout(Some(limits.unread_time))?;
    let workers = workers.or_else(|| available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
    let server = http_server(tls, &listener, &limits, workers);
    server.run(socket, move |app| configure(app, &listener), shutdown).await
}

/// Returns a server that applies the limits of `listener`, and reports to it.
fn http_server(
    tls: Option<ServerConfig>,
    listener: &Arc<PublicListener>,
    limits: &PublicLimits,
    workers: NonZeroUsize,
) -> HttpServer {
    let admitting = Arc::clone(listener);
    let metrics = Arc::clone(&listener.log.metrics);
    let logging = Arc::clone(listener);
    HttpServer {
        tls: tls.map(Arc::new),
        workers,
        connections: limits.connections,
        admit: Box::new(move |address| admitting.admit_connection(address)),
        proxies: listener.proxies.clone(),
        on_connect: Box::new(move |tls_version| match tls_version {
            Some(ProtocolVersion::TLSv1_2) => metrics.handshake_completed(TlsVersion::V12),
            Some(ProtocolVersion::TLSv1_3) => metrics.handshake_completed(TlsVersion::V13),
            // `tls` offers no other version.
            Some(_) | None => {}
        }),
        on_unserved: Box::new(move |why, peer| logging.log_unserved(why, peer)),
        handshake_time: limits.handshake_time,
        head_time: limits.head_time,
        keep_alive: limits.keep_alive,
        last_request_time: LAST_REQUEST_TIME,
        stop_time: limits.stop_time,
    }
}
