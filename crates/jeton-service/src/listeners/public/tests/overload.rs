//! Clients that leave, and workers that have no time.

use std::io::Write as _;
use std::net::{Shutdown, TcpStream};
use std::num::NonZeroUsize;
use std::thread;
use std::time::{Duration, Instant};

use actix_web::{HttpRequest, web};
use jeton_access::activity::metrics::Readings;
use jeton_core::token::Token;
use jeton_net::http_server::test_support::{is_from_health_checker, saturate_worker};
use rustls::ServerConfig;
use socket2::SockRef;

use super::fixture::{Fixture, Server, limits, link, profile_of, read_response, request};
use super::tls::{configs, handshake};
use crate::listeners::public::{PublicLimits, TrustedProxies, configure, http_server};

const ONE_GONE: &str = "jeton_refusals_total{reason=\"client-gone\"} 1";

/// Opens the listener with one worker, and with routes that reach into it.
fn open(fixture: &Fixture, limits: PublicLimits, tls: Option<ServerConfig>) -> Server {
    let listener = fixture.listener(&limits, TrustedProxies::default());
    let server = http_server(tls, &listener, &limits, NonZeroUsize::MIN);
    let routes = move |app: &mut web::ServiceConfig| {
        app.route(
            "/saturate",
            web::get().to(async |request: HttpRequest| {
                saturate_worker(&request).await;
                ""
            }),
        );
        app.route(
            "/is-checker",
            web::get()
                .to(async |request: HttpRequest| is_from_health_checker(&request).to_string()),
        );
        configure(app, &listener);
    };
    Server::start(async move |socket, stopped| {
        server.run(socket, routes, async move { drop(stopped.await) }).await
    })
}

fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < Duration::from_secs(20), "never happened: {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

fn wait_for_metric(fixture: &Fixture, line: &str) {
    wait_until(line, || {
        fixture.metrics.show(&Readings::default()).unwrap().lines().any(|one| one == line)
    });
}

/// Stalls the ledger, and returns a connection whose spend is queued there.
fn queued_download(fixture: &Fixture, server: &Server, token: &Token) -> TcpStream {
    fixture.ledger.is_stalled.send_replace(true);
    let mut stream = server.connect();
    stream.write_all(&request("GET", &link(token), &[])).unwrap();
    wait_until("a queued spend", || fixture.ledger.is_stalled.receiver_count() == 1);
    stream
}

#[test]
fn a_client_that_disconnects_while_its_profile_is_loaded_costs_no_use() {
    for (has_tls, resets) in [(false, false), (false, true), (true, false), (true, true)] {
        let (fixture, (tls, client)) = (Fixture::new(), configs());
        let (gate, loads) = fixture.gate();
        let (server, token) = (open(&fixture, limits(), has_tls.then_some(tls)), fixture.mint(1));
        let shut = gate.shut.lock().unwrap();
        let (mut stream, head) = (server.connect(), request("GET", &link(&token), &[]));
        SockRef::from(&stream).set_linger(resets.then_some(Duration::ZERO)).unwrap();
        if has_tls {
            handshake(&client, stream.try_clone().unwrap()).unwrap().write_all(&head).unwrap();
        } else {
            stream.write_all(&head).unwrap();
        }
        loads.recv_timeout(Duration::from_secs(20)).unwrap();
        // Another test's child process may hold a copy of the socket for a moment.
        stream.shutdown(Shutdown::Both).unwrap();
        drop((stream, shut));
        wait_for_metric(&fixture, ONE_GONE);
        assert_eq!(fixture.used(&token), 0);
    }
}

#[test]
fn a_client_that_disconnects_while_its_spend_is_queued_costs_no_use() {
    let fixture = Fixture::new();
    let (server, token) = (open(&fixture, limits(), None), fixture.mint(1));
    queued_download(&fixture, &server, &token).shutdown(Shutdown::Both).unwrap();
    // After this response, the only worker has seen the end of the other connection.
    assert_eq!(server.get("/healthz").status, 200);
    fixture.ledger.is_stalled.send_replace(false);
    wait_for_metric(&fixture, ONE_GONE);
    wait_for_metric(&fixture, "jeton_ledger_commit_failures_total 0");
    assert_eq!(server.get(&link(&token)).status, 200);
    wait_for_metric(&fixture, "jeton_ledger_commit_seconds_count 1");
}

#[test]
fn a_client_that_closes_only_its_sending_side_gets_an_intact_response() {
    for version in ["HTTP/1.0", "HTTP/1.1"] {
        let fixture = Fixture::new();
        let (gate, _loads) = fixture.gate();
        let server = fixture.open();
        let (shut, mut stream) = (gate.shut.lock().unwrap(), server.connect());
        write!(stream, "GET {} {version}\r\nHost: x\r\n\r\n", link(&fixture.mint(1))).unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        drop(shut);
        let response = std::io::read_to_string(stream).unwrap();
        assert!(response.starts_with(&format!("{version} 200 OK\r\n")), "{response}");
        assert!(response.ends_with(&profile_of("alice")), "{response}");
    }
}

#[test]
fn a_connection_that_spends_a_use_is_not_closed_for_newer_ones() {
    let fixture = Fixture::new();
    let connections = NonZeroUsize::new(32).unwrap();
    let server = open(&fixture, PublicLimits { connections, ..limits() }, None);
    let mut download = queued_download(&fixture, &server, &fixture.mint(1));
    let _silent = [(); 40].map(|()| server.connect());
    // Neither a look nor an uncounted link waits for the ledger.
    assert_eq!(server.head(&link(&fixture.mint(1))).status, 200);
    assert_eq!(server.get(&link(&fixture.mint(0))).status, 200);
    fixture.ledger.is_stalled.send_replace(false);
    assert_eq!(read_response(&mut download).body, profile_of("alice"));
}

#[test]
fn a_saturated_worker_sheds_downloads_and_handshakes_but_stays_ready() {
    let (fixture, (tls, client)) = (Fixture::new(), configs());
    let (server, token) = (open(&fixture, limits(), Some(tls)), fixture.mint(1));
    let [mut control, mut check, mut download] =
        [(); 3].map(|()| handshake(&client, server.connect()).unwrap());
    for (stream, path) in [(&mut control, "/saturate"), (&mut check, "/readyz")] {
        stream.write_all(&request("GET", path, &[])).unwrap();
        assert_eq!(read_response(stream).status, 200);
    }
    download.write_all(&request("GET", &link(&token), &[])).unwrap();
    assert!(handshake(&client, server.connect()).is_err());
    let response = read_response(&mut download);
    assert_eq!((response.status, response.header("retry-after")), (503, Some("1")));
    assert!(response.body.contains("nothing was used up"), "{response:?}");
    assert_eq!(fixture.used(&token), 0);
    wait_for_metric(&fixture, "jeton_refusals_total{reason=\"ledger-overloaded\"} 1");
    wait_for_metric(&fixture, "jeton_connections_shed_total 1");
}

#[test]
fn remembers_who_checks_its_health() {
    for (path, is_checker) in [("/healthz", "true"), ("/readyz", "true"), ("/t/x", "false")] {
        let server = open(&Fixture::new(), limits(), None);
        server.get(path);
        assert_eq!(server.get("/is-checker").body, is_checker, "{path}");
    }
}
