//! The HTTP server of a Unix socket. Browsers reach it, too, through SSH tunnels.

use std::io;
use std::os::unix::net::UnixListener;
use std::time::Duration;

use actix_http::error::DispatchError;
use actix_http::{HttpService, Protocol};
use actix_server::{GracefulShutdownSignal, Server};
use actix_service::{IntoServiceFactory as _, ServiceFactoryExt as _, fn_service, map_config};
use actix_web::App;
use actix_web::dev::AppConfig;
use actix_web::web::ServiceConfig;
use tokio::net::UnixStream;
use tokio::time::timeout;

use super::{DISCONNECT_TIME, run_until};
use crate::web_security::security_headers;

/// Serves the routes that `configure` adds until `shutdown` completes. Connections beyond
/// `connections_max` wait. `head_time` limits the wait for a request, for its head, and for the
/// requests under way when the server stops.
///
/// # Errors
///
/// Returns the system's error if the socket or a thread cannot be used.
pub async fn run(
    socket: UnixListener,
    connections_max: usize,
    head_time: Duration,
    configure: impl Fn(&mut ServiceConfig) + Clone + Send + 'static,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let server = Server::build()
        .workers(1)
        .max_concurrent_connections(connections_max)
        .disable_signals()
        .shutdown_timeout(head_time.as_secs());
    let stopping = server.graceful_shutdown_signal();
    let service = move || {
        let app = App::new().wrap_fn(security_headers).configure(configure.clone());
        let app = app.into_factory().map_err(|error| error.error_response());
        let (opening, stopping) = (stopping.clone(), stopping.clone());
        let http = HttpService::build()
            .graceful_shutdown_signal(move || {
                let stopping = stopping.clone();
                async move { stopping.notified().await }
            })
            .client_request_timeout(head_time)
            .client_disconnect_timeout(DISCONNECT_TIME)
            .finish(map_config(app, |()| AppConfig::default()));
        let open = move |stream: UnixStream| {
            let stopping = opening.clone();
            async move {
                wait_for_input(&stream, head_time, &stopping).await?;
                Ok::<_, DispatchError>((stream, Protocol::Http1, None))
            }
        };
        fn_service(open).and_then(http)
    };
    run_until(server.listen_uds("http", socket, service)?.run(), shutdown).await
}

/// Fails if the client stays silent. actix would send 408, which Firefox takes for the response to
/// the next request on that spare connection.
async fn wait_for_input(
    stream: &UnixStream,
    limit: Duration,
    stopping: &GracefulShutdownSignal,
) -> io::Result<()> {
    tokio::select! {
        biased;
        readable = timeout(limit, stream.readable()) => readable?,
        () = stopping.notified() => Err(io::ErrorKind::ConnectionAborted.into()),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test(flavor = "local")]
    async fn closes_a_silent_connection_without_a_response() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("socket");
        let socket = UnixListener::bind(&path).unwrap();
        let (stop, stopped) = oneshot::channel::<()>();
        let shutdown = async move { drop(stopped.await) };
        let server = run(socket, 2, Duration::from_secs(1), |_| {}, shutdown);
        let clients = async {
            for (request, status) in [("", ""), ("GET / HTTP/1.0\r\n\r\n", " 404")] {
                let mut stream = UnixStream::connect(&path).await.unwrap();
                stream.write_all(request.as_bytes()).await.unwrap();
                let mut response = String::new();
                stream.read_to_string(&mut response).await.unwrap();
                assert_eq!(response.get(8..12).unwrap_or(&response), status);
            }
            drop(stop);
        };
        tokio::join!(server, clients).0.unwrap();
    }
}
