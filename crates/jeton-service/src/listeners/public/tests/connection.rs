//! Connections: bodies, slow clients, health checks and shutdown.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};
use std::{assert_matches, thread};

use jeton_core::keyring::Keyring;
use jeton_core::token::url::REST_PATH as R;
use jeton_net::http_server::HttpServer;
use socket2::{Domain, Socket, Type};

use super::fixture::{Fixture, Server, limits, link, profile_of, request};
use crate::listeners::public::{PublicLimits, TrustedProxies, configure, http_server};

/// A body of ambiguous length can smuggle a second request. Source: RUSTSEC-2021-0081.
#[test]
fn rejects_a_get_with_a_body_and_closes_the_connection() {
    let (fixture, server, token) = Fixture::with_token(1);
    for body in [
        "Content-Length: 5\r\n\r\nhello",
        "Content-Length: 5\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n",
        "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "Content-Length: 0\r\nContent-Length: 5\r\n\r\nhello",
        "Content-Length: -1\r\n\r\n",
    ] {
        for method in ["GET", "HEAD"] {
            let head = format!("{method} {R}?token={} HTTP/1.1\r\nHost: x\r\n", token.as_str());
            let smuggled = format!("GET {R}/{} HTTP/1.1\r\nHost: x\r\n\r\n", token.as_str());
            let response = server.send(format!("{head}{body}{smuggled}"));
            assert_eq!((response.status, fixture.used(&token)), (400, 0), "{method} {body}");
            assert_eq!(response.header("connection"), Some("close"), "{method} {body}");
        }
    }
    let link = link(&token);
    assert_eq!(server.ask("GET", &link, &["Content-Length: 0"]).status, 200);
}

#[test]
fn refuses_a_head_that_is_too_long_with_its_status() {
    let (fixture, server, token) = Fixture::with_token(2);
    let answer = |len| {
        let mut stream = server.connect();
        let padding = format!("Cookie: {}", "v".repeat(len));
        stream.write_all(&request("GET", &link(&token), &[&padding])).unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).unwrap();
        (String::from_utf8(status.into()).unwrap(), fixture.used(&token))
    };
    assert_eq!(answer(40_000), ("HTTP/1.1 431".to_owned(), 0));
    assert_eq!(answer(31_000), ("HTTP/1.1 200".to_owned(), 1));
}

/// A header name of 64 KiB made actix-http 3.23.0 panic, so no such name may reach actix.
#[test]
fn limits_a_head_to_the_byte_even_if_it_is_one_header_name() {
    let fixture = Fixture::new();
    let proxy = TrustedProxies::new(vec!["127.0.0.1".parse().unwrap()]);
    let rest_len = request("GET", "/healthz", &[": b"]).len();
    for (proxies, limit) in [(TrustedProxies::default(), 32 * 1024), (proxy, 64 * 1024)] {
        let server = fixture.open_with(limits(), None, proxies);
        for (len, status) in [(limit, 200), (limit + 1, 431), (limit + 1_000, 431)] {
            let header = format!("{}: b", "a".repeat(len - rest_len));
            let mut stream = server.connect();
            stream.write_all(&request("GET", "/healthz", &[&header])).unwrap();
            let mut start = [0; 12];
            stream.read_exact(&mut start).unwrap();
            assert_eq!(String::from_utf8_lossy(&start), format!("HTTP/1.1 {status}"), "{len}");
        }
    }
}

#[test]
fn disconnects_a_client_whose_body_never_ends() {
    let fixture = Fixture::new();
    let short = Duration::from_millis(400);
    let server =
        fixture.open_limited(PublicLimits { head_time: short, keep_alive: short, ..limits() });
    let head = "/openvpn-api/profile HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\
                Content-Type: application/x-www-form-urlencoded\r\n\r\n";
    for method in ["GET", "POST"] {
        let mut stream = server.connect();
        stream.write_all(format!("{method} {head}5\r\n\r\n").as_bytes()).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        let read = stream.read_to_end(&mut Vec::new()).map_err(|error| error.kind());
        assert_matches!(read, Ok(1..) | Err(ErrorKind::ConnectionReset), "{method}: {read:?}");
    }
}

#[test]
fn answers_a_stalled_form_or_certificate_request_without_counting_a_use() {
    let (fixture, server, token) = Fixture::with_token(1);
    let share = format!("/t/{}", token.as_str());
    let form = "x-www-form-urlencoded";
    let stalled = [(&*share, form), (&*share, "pkcs10"), ("/openvpn-api/profile", form)].map(
        |(path, kind)| {
            let kind = format!("Content-Type: application/{kind}");
            let mut stream = server.connect();
            stream.write_all(&request("POST", path, &[&kind, "Content-Length: 99"])).unwrap();
            stream
        },
    );
    for mut stream in stalled {
        let mut start = [0; 8];
        stream.read_exact(&mut start).unwrap();
        assert_eq!(&start, b"HTTP/1.1");
    }
    assert_eq!(fixture.used(&token), 0);
}

#[test]
fn disconnects_a_client_that_sends_its_head_slowly() {
    let fixture = Fixture::new();
    let head_time = Duration::from_millis(400);
    let limits = PublicLimits { head_time, ..limits() };
    let server = fixture.open_limited(limits);
    let token = fixture.mint(1);
    let begun = Instant::now();
    let mut silent = server.connect();
    let mut partial = server.connect();
    partial.write_all(b"GET /rest/GetPro").unwrap();
    let mut trickle = server.connect();
    let line = format!("GET {R}?token={} HTTP/1.1\r\nHost: x\r\n\r\n", token.as_str());
    for byte in line.as_bytes() {
        thread::sleep(Duration::from_millis(20));
        if trickle.write_all(&[*byte]).is_err() {
            break;
        }
    }
    // Firefox would take a response on its spare connection for the answer to its next request.
    assert_eq!(silent.read(&mut [0]).unwrap(), 0);
    for stream in [&mut partial, &mut trickle] {
        let mut response = Vec::new();
        // The connection may be reset.
        let _ = stream.read_to_end(&mut response);
        assert!(response.is_empty() || response.starts_with(b"HTTP/1.1 408"), "{response:?}");
    }
    // `read_to_end` times out after 20 seconds.
    assert!(begun.elapsed() < Duration::from_secs(15));
    assert_eq!(fixture.used(&token), 0);
}

#[test]
fn disconnects_a_client_that_sends_a_later_head_slowly() {
    let head_time = Duration::from_millis(400);
    let server = Fixture::new().open_limited(PublicLimits { head_time, ..limits() });
    let mut stream = server.connect();
    let begun = Instant::now();
    stream.write_all(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    let mut response = [0; 1_024];
    assert!(stream.read(&mut response).unwrap() > 0);
    stream.write_all(b"GET /heal").unwrap();
    // The connection may be reset.
    let _ = stream.read_to_end(&mut Vec::new());
    // `read_to_end` times out after 20 seconds.
    assert!(begun.elapsed() < Duration::from_secs(15));
}

#[test]
fn disconnects_a_client_that_does_not_finish_a_later_head() {
    let fixture = Fixture::new();
    let short = Duration::from_millis(200);
    let limits = PublicLimits { head_time: short, keep_alive: short, ..limits() };
    let server = fixture.open_limited(limits);
    let complete = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n";
    for [first, second] in [["", "GET /healthz HT"], ["GET /healthz HT", ""]] {
        let mut stream = server.connect();
        stream.write_all(format!("{complete}{first}").as_bytes()).unwrap();
        stream.read_exact(&mut [0; 12]).unwrap();
        stream.write_all(second.as_bytes()).unwrap();
        // Fails after 20 seconds if the connection stays open.
        stream.read_to_end(&mut Vec::new()).unwrap();
    }
}

/// The client sends requests and reads no responses, until all buffers between the two are full.
#[test]
fn disconnects_a_client_that_reads_nothing() {
    let fixture = Fixture::new();
    let limits = PublicLimits { unread_time: Duration::from_secs(1), ..limits() };
    let server = fixture.open_limited(limits);
    // Only connections made after the server has started have its limits.
    assert_eq!(server.get("/healthz").status, 200);
    let client = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    // A small buffer fills up, and the window closes.
    client.set_recv_buffer_size(4_096).unwrap();
    client.connect(&server.address.into()).unwrap();
    let mut client = TcpStream::from(client);
    client.set_write_timeout(Some(Duration::from_secs(30))).unwrap();
    let requests = "GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n".repeat(100);
    let end = loop {
        if let Err(error) = client.write_all(requests.as_bytes()) {
            break error.kind();
        }
    };
    assert_matches!(end, ErrorKind::ConnectionReset | ErrorKind::BrokenPipe);
}

#[test]
fn health_checks_return_ok_or_one_reason() {
    let (fixture, server) = Fixture::opened();
    let get = |path: &str| {
        let response = server.get(path);
        (response.status, response.body)
    };
    assert_eq!(get("/healthz"), (200, "ok\n".to_owned()));
    assert_eq!(get("/readyz"), (200, "ok\n".to_owned()));
    assert_eq!(server.head("/readyz").status, 200);
    assert_eq!(server.ask("POST", "/readyz", &[]).status, 405);
    fixture.redeemer.keys.replace(Keyring::new([]).unwrap());
    assert_eq!(get("/healthz"), (200, "ok\n".to_owned()));
    assert_eq!(get("/readyz"), (503, "not ready: no key for profiles is trusted\n".to_owned()));
}

#[test]
fn shutdown_finishes_downloads_and_accepts_no_new_ones() {
    let fixture = Fixture::new();
    let (gate, loads) = fixture.gate();
    let mut server = fixture.open();
    let address = server.address;
    let token = fixture.mint(1);
    let link = link(&token);
    let shut = gate.shut.lock().unwrap();

    let stop = server.stop.take().unwrap();
    thread::scope(|scope| {
        let download = scope.spawn(|| server.get(&link));
        loads.recv_timeout(Duration::from_secs(10)).unwrap();
        stop.send(()).unwrap();
        let begun = Instant::now();
        while TcpStream::connect(address).is_ok() {
            assert!(begun.elapsed() < Duration::from_secs(10), "still open");
            thread::sleep(Duration::from_millis(10));
        }
        drop(shut);
        let response = download.join().unwrap();
        assert_eq!((response.status, response.body), (200, profile_of("alice")));
    });
    assert_eq!(fixture.used(&token), 1);
    server.join().unwrap();
}

/// systemd keeps the port open while it restarts a node, so clients connect until the end.
#[test]
fn shutdown_answers_a_client_that_has_just_connected() {
    // However slow this machine is, no time limit closes the connection.
    let long = Duration::from_secs(600);
    let limits = PublicLimits { head_time: long, keep_alive: long, stop_time: long, ..limits() };
    let fixture = Fixture::new();
    let listener = fixture.listener(&limits, TrustedProxies::default());
    let usual = http_server(None, &listener, &limits, NonZeroUsize::MIN);
    let http = HttpServer { last_request_time: long, ..usual };
    let mut server = Server::start(async move |socket, stopped| {
        let shutdown = async move { drop(stopped.await) };
        http.run(socket, move |app| configure(app, &listener), shutdown).await
    });
    let mut stream = server.connect();
    let mut get = || {
        stream.write_all(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
        let mut response = [0; 1_024];
        let len = stream.read(&mut response).unwrap();
        response[..len].starts_with(b"HTTP/1.1 200")
    };
    // Now a worker has the connection.
    assert!(get());
    server.stop.take().unwrap().send(()).unwrap();
    while TcpStream::connect(server.address).is_ok() {
        thread::sleep(Duration::from_millis(5));
    }
    assert!(get());
    drop(stream);
    server.join().unwrap();
}
