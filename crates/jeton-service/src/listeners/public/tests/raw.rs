//! What each request costs: bytes that clients, scanners and attackers send, the statuses that they
//! get, and the change of the count. Each spent use must have been delivered.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::Shutdown;

use jeton_core::token::Token;

use super::fixture::{Fixture, SECRET_LINE, Server};

/// The bytes of a request, with `{get}` for `GET` and the target of the profile, `{link}` for that
/// target, `{share}` for the one of the share page, `{token}` for the token, and `{head}` for the
/// end of a request line with a `Host`. Then the statuses of all responses, and the uses spent.
type Row = (&'static str, &'static [u16], u32);

const REQUEST_LINES: &[Row] = &[
    ("{get}{head}\r\n", &[200], 1),
    ("\r\n\r\n{get}{head}\r\n", &[200], 1),
    ("{get} HTTP/1.0\r\n\r\n", &[200], 1),
    ("{get} HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", &[200], 1),
    ("{get} HTTP/1.1\nHost: x\n\n", &[200], 1),
    ("GET http://evil.example{link}{head}\r\n", &[200], 1),
    ("HEAD {link}{head}\r\n", &[200], 0),
    ("GET https://user:secret@evil.example{link}{head}\r\n", &[400], 0),
    ("{get}#fragment{head}\r\n", &[400], 0),
    ("{get} HTTP/1.1\r\n\r\n", &[400], 0),
    ("{get}{head}Host: y\r\n\r\n", &[400], 0),
    ("{get}\r\n", &[400], 0),
    ("{get} HTTP/1.2\r\nHost: x\r\n\r\n", &[400], 0),
    ("{get} HTTP/2.0\r\nHost: x\r\n\r\n", &[400], 0),
    ("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", &[400], 0),
    (" {get}{head}\r\n", &[400], 0),
    ("GET  {link}{head}\r\n", &[400], 0),
    ("GET\t{link}\tHTTP/1.1\r\nHost: x\r\n\r\n", &[400], 0),
    ("{get} HTTP/1.1\rHost: x\r\r", &[400], 0),
    ("get {link}{head}\r\n", &[405], 0),
    ("FOO {link}{head}\r\n", &[405], 0),
    ("QUERY {link}{head}\r\n", &[405], 0),
    ("POST {link}{head}Content-Length: 0\r\n\r\n", &[405], 0),
    ("TRACE {link}{head}Cookie: a=b\r\n\r\n", &[405], 0),
    ("HEAD {link}{head}X-HTTP-Method-Override: GET\r\n\r\n", &[200], 0),
    ("OPTIONS *{head}\r\n", &[404], 0),
    ("CONNECT evil.example:443{head}\r\n{get}{head}\r\n", &[404], 0),
];

const TARGETS: &[Row] = &[
    ("GET /%72est/GetProfileViaToken?token={token}{head}\r\n", &[404], 0),
    ("GET //rest/GetProfileViaToken?token={token}{head}\r\n", &[404], 0),
    ("GET /t/../rest/GetProfileViaToken?token={token}{head}\r\n", &[404], 0),
    ("GET /rest/./GetProfileViaToken?token={token}{head}\r\n", &[404], 0),
    ("GET /rest/GetProfileViaToken/?token={token}{head}\r\n", &[404], 0),
    ("GET /rest/GetProfileViaToken/%41{token}{head}\r\n", &[404], 0),
    ("GET /rest/GetProfileViaToken/{token}/{head}\r\n", &[404], 0),
    ("GET /rest/GetProfileViaToken??token={token}{head}\r\n", &[404], 0),
    ("GET /rest/GetProfileViaToken?a;token={token}{head}\r\n", &[404], 0),
    ("GET /rest/GetProfileViaToken?token={token}&token={token}{head}\r\n", &[404], 0),
    // A route with a token begins after its slash, and the others end with their names.
    ("PUT /t{head}\r\n", &[404], 0),
    ("PUT /t/{head}\r\n", &[405], 0),
    ("PUT /t/a/b/c{head}\r\n", &[405], 0),
    ("PUT /t/%0A%ff{head}\r\n", &[405], 0),
    ("PUT /t%2F{token}{head}\r\n", &[404], 0),
    ("PUT /tt/{token}{head}\r\n", &[404], 0),
    ("PUT /rest/GetProfileViaToken/{head}\r\n", &[405], 0),
    ("GET /%68ealthz{head}\r\n", &[200], 0),
    ("GET /healthz/{head}\r\n", &[404], 0),
    ("GET /nothing{head}Content-Length: 1\r\n\r\nx", &[400], 0),
    // Some clients append a query to the path.
    ("GET /rest/GetProfileViaToken/{token}?token={token}{head}\r\n", &[200], 1),
];

const HEADERS: &[Row] = &[
    ("{get}{head}A: \u{ff}\r\n\r\n", &[200], 1),
    ("{get}{head}A: b\r\n c\r\n\r\n", &[400], 0),
    ("{get}{head}A b: c\r\n\r\n", &[400], 0),
    ("{get}{head}A: b\0c\r\n\r\n", &[400], 0),
    (
        "{get}{head}If-None-Match: *\r\nIf-Modified-Since: Sat, 01 Jan 2050 00:00:00 GMT\r\n\r\n",
        &[200],
        1,
    ),
    ("{get}{head}Accept-Encoding: gzip, br, zstd\r\n\r\n", &[200], 1),
    ("{get}{head}Range: bytes=0-\r\n\r\n", &[416], 0),
    ("{get}{head}Range: bytes=0-99\r\n\r\n", &[416], 0),
    ("{get}{head}Range: bytes=0-9,20-29\r\n\r\n", &[416], 0),
    ("{get}{head}Range: bytes=100-\r\n\r\n", &[400], 0),
    ("{get}{head}Range: bytes=100-\r\nIf-Range: \"x\"\r\n\r\n", &[400], 0),
    ("{get}{head}Range: bytes=-50\r\n\r\n", &[400], 0),
    ("{get}{head}Range: bytes=20-29,0-9\r\n\r\n", &[400], 0),
    ("{get}{head}Range: \r\n\r\n", &[400], 0),
    ("HEAD {link}{head}Range: bytes=100-\r\n\r\n", &[200], 0),
    ("{get}{head}Sec-Purpose: prefetch\r\n\r\n", &[503], 0),
    ("{get}{head}Sec-Purpose: prefetch;anonymous-client-ip\r\n\r\n", &[503], 0),
    ("{get}{head}Sec-Purpose: prerender\r\n\r\n", &[503], 0),
    ("{get}{head}Purpose: PREVIEW\r\n\r\n", &[503], 0),
    ("{get}{head}X-Purpose: preview\r\n\r\n", &[503], 0),
    ("{get}{head}X-Moz: prefetch\r\n\r\n", &[503], 0),
    ("{get}{head}Sec-Fetch-Dest: document\r\n\r\n", &[200], 1),
    ("{get}{head}Sec-Fetch-Dest: empty\r\nSec-Fetch-Site: cross-site\r\n\r\n", &[200], 1),
    ("{get}{head}Sec-Fetch-Dest: empty\r\nOrigin: https://mail.example\r\n\r\n", &[403], 0),
    ("{get}{head}Sec-Fetch-Dest: empty\r\nOrigin: https://vpn.example.com:8443\r\n\r\n", &[200], 1),
    // An app in Electron.
    ("{get}{head}Sec-Fetch-Dest: empty\r\nOrigin: file://\r\n\r\n", &[200], 1),
    ("{get}{head}Sec-Fetch-Dest: image\r\n\r\n", &[403], 0),
    ("{get}{head}Sec-Fetch-Dest: document\r\nSec-Fetch-Dest: image\r\n\r\n", &[403], 0),
    ("{get}{head}Sec-Fetch-Dest: iframe\r\n\r\n", &[403], 0),
    ("{get}{head}Sec-Fetch-Dest: iframe\r\nSec-Fetch-User: ?1\r\n\r\n", &[200], 1),
    ("{get}{head}Expect: 100-continue\r\n\r\n", &[100, 200], 1),
    ("{get}{head}Expect: 200-maybe\r\n\r\n", &[200], 1),
    ("{get}{head}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n", &[200], 1),
    (
        "{get}{head}Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n",
        &[200],
        1,
    ),
    (
        "{get}{head}Connection: close, X-Forwarded-For\r\nX-Forwarded-For: 1.2.3.4\r\n\r\n",
        &[200],
        1,
    ),
];

const BODIES: &[Row] = &[
    ("{get}{head}Content-Length: 00\r\n\r\n", &[200], 1),
    ("{get}{head}Content-Length: \r\n\r\n", &[400], 0),
    ("{get}{head}Content-Length: 5\r\n\r\nhello", &[400], 0),
    ("{get}{head}Content-Length: 5\r\n\r\n{get}{head}\r\n", &[400], 0),
    ("{get}{head}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n{get}{head}\r\n", &[400], 0),
    ("{get}{head}Transfer-Encoding: identity\r\n\r\n", &[400], 0),
    ("{post}Content-Length: 0\r\n\r\n", &[303], 0),
    ("{post}Content-Length: 5\r\n\r\nhello", &[303], 0),
    ("{post}Expect: 100-continue\r\nContent-Length: 5\r\n\r\nhello", &[100, 303], 0),
    ("{post}Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", &[400], 0),
    ("{post}Content-Length: 0\r\nContent-Length: 5\r\n\r\nhello", &[400], 0),
    ("{post}Content-Length: 0, 0\r\n\r\n", &[400], 0),
    ("{post}Content-Length: +0\r\n\r\n", &[400], 0),
    ("{post}Content-Length: -1\r\n\r\n", &[400], 0),
    ("{post}Content-Length: 0x0\r\n\r\n", &[400], 0),
    ("{post}Content-Length: 99999999999999999999999\r\n\r\n", &[400], 0),
    ("{post}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n", &[303], 0),
    ("{post}Transfer-Encoding:\tchunked\r\n\r\n0\r\n\r\n", &[303], 0),
    ("{post}Transfer-Encoding: chunked\r\n\r\n0\r\nX: y\r\n\r\n", &[303], 0),
    ("{post}Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n", &[400], 0),
    ("{post}Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n", &[400], 0),
    ("{post}Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", &[400], 0),
    ("{post}Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n", &[400], 0),
    ("{post}Transfer-Encoding:\u{b}chunked\r\n\r\n0\r\n\r\n", &[400], 0),
    ("{post}Transfer-Encoding: chunked\r\n\r\n10000000000000000\r\nabc\r\n0\r\n\r\n", &[408], 0),
    ("{post}Transfer-Encoding: chunked\r\n\r\n-1\r\na\r\n0\r\n\r\n", &[408], 0),
    ("{post}Transfer-Encoding: chunked\r\n\r\n1\na\n0\n\n", &[408], 0),
    ("POST {share} HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", &[400], 0),
];

/// Requests that are sent before the response to the one before has arrived.
const PIPELINES: &[Row] = &[
    ("{get}{head}\r\n{get}{head}\r\n{get}{head}\r\n", &[200, 200, 200], 3),
    ("{get}{head}\r\nHEAD {link}{head}\r\n", &[200, 200], 1),
    ("HEAD {link}{head}\r\n{get}{head}\r\n", &[200, 200], 1),
    ("HEAD {link}{head}\r\nHEAD {link}{head}\r\n{get}{head}\r\n", &[200, 200, 200], 1),
    ("{get}{head}Connection: close\r\n\r\n{get}{head}\r\n", &[200], 1),
    ("{post}Content-Length: 2\r\n\r\nabHEAD {link}{head}\r\n", &[303, 200], 0),
    ("{post}Content-Length: 2\r\n\r\nab{get}{head}\r\n", &[303, 200], 1),
    (
        "{post}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n{get}{head}\r\nHEAD {link}{head}\r\n",
        &[303, 200, 200],
        1,
    ),
    ("{get}{head}\r\n{get}{head}Connection: close\r\n\r\n", &[200, 200], 2),
    ("{get}{head}\r\nGARBAGE\r\n\r\n", &[200, 400], 1),
    ("{get}{head}\r\n{get} HTTP/1.0\r\n\r\n", &[200, 200], 2),
    (
        "GET /healthz{head}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n{get}{head}\r\n",
        &[200],
        0,
    ),
];

/// Sends `bytes` and no more, and returns everything that the server answers.
fn answer(server: &Server, bytes: &[u8]) -> String {
    let mut stream = server.connect();
    stream.write_all(bytes).unwrap();
    stream.shutdown(Shutdown::Write).unwrap();
    let mut answer = Vec::new();
    if let Err(error) = stream.read_to_end(&mut answer) {
        assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    }
    String::from_utf8(answer).unwrap()
}

/// Returns what differs from a row.
fn difference(fixture: &Fixture, server: &Server, token: &Token, row: Row) -> Option<String> {
    let (template, statuses, spent) = row;
    let link = super::fixture::link(token);
    let share = format!("/t/{}", token.as_str());
    let bytes = template
        .replace("{get}", &format!("GET {link}"))
        .replace("{post}", &format!("POST {share} HTTP/1.1\r\nHost: x\r\n"))
        .replace("{head}", " HTTP/1.1\r\nHost: x\r\n")
        .replace("{link}", &link)
        .replace("{share}", &share)
        .replace("{token}", token.as_str());
    let before = fixture.used(token);
    let answer = answer(server, bytes.as_bytes());
    let found: Vec<u16> = answer
        .match_indices("HTTP/1.")
        .map(|(at, _)| answer[at + "HTTP/1.1 ".len()..][..3].parse().unwrap())
        .collect();
    let delivered = answer.matches(SECRET_LINE).count();
    let found = (found, fixture.used(token) - before, delivered);
    (found != (statuses.to_vec(), spent, spent as usize)).then(|| format!("{found:?} {row:?}"))
}

fn assert_all(tables: &[&[Row]]) {
    let (fixture, server, token) = Fixture::with_token(1_000_000);
    let rows = tables.iter().copied().flatten();
    let differences: Vec<_> =
        rows.filter_map(|row| difference(&fixture, &server, &token, *row)).collect();
    assert!(differences.is_empty(), "{differences:#?}");
}

/// With both `Content-Length` and `Transfer-Encoding`, actix-http before 3.12.1 reads a
/// smuggled request.
#[test]
fn each_request_costs_what_it_delivers() {
    assert_all(&[REQUEST_LINES, TARGETS, HEADERS, BODIES]);
}

/// If all requests behind a chunked body are decoded at once, a stranger can take gigabytes.
#[test]
fn each_pipelined_request_costs_what_it_delivers() {
    assert_all(&[PIPELINES]);
}
