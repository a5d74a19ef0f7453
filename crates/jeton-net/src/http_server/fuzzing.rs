//! The property of the fuzz target `http_framing`.

use std::io::Cursor;
use std::net::Ipv4Addr;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use actix_http::h1::{Codec, Message, MessageType};
use actix_http::{Method, Request};
use actix_web::web::BytesMut;
use tokio::io::{AsyncRead as _, ReadBuf};
use tokio::task::LocalSet;
use tokio_util::codec::Decoder as _;

use super::connection::{Connection, HEAD_LEN_MAX, Progress};
use super::shedding::Shedder;
use crate::connection_limit::ConnectionLimit;

/// A request as actix finds it in the whole input.
struct Found {
    /// `None` if the input ends within the head.
    request: Option<Request>,
    head_end: usize,
    /// `None` if actix refuses the body, or takes all that follows for a stream.
    end: Option<usize>,
}

/// Checks that a connection ends each head and each body where actix does, in whatever pieces it is
/// read. With less, a request would wait for ever; with more, actix would see the next one too soon.
///
/// # Panics
///
/// If it does not.
pub fn framing(input: &[u8]) {
    let input = input.get(..HEAD_LEN_MAX).unwrap_or(input);
    let requests = decode(input);
    for (piece, is_body_read) in [(1, true), (3, false), (5_000, true), (5_000, false)] {
        let (slot, _) = Arc::new(ConnectionLimit::new(8)).admit(Ipv4Addr::LOCALHOST.into(), false);
        let progress = Rc::new(Progress::new(slot, Shedder::default()));
        let mut connection = Connection::new(Cursor::new(input.to_vec()), None, progress.clone());
        let mut passed = Vec::new();
        let mut expect = |len| {
            read_all(&mut connection, piece, &mut passed);
            assert_eq!(Some(passed.as_slice()), input.get(..len), "in pieces of {piece}");
        };
        for Found { request, head_end, end } in &requests {
            expect(*head_end);
            let (Some(request), Some(end)) = (request, *end) else { break };
            progress.request_began(request.head());
            if matches!(*request.method(), Method::GET | Method::HEAD) {
                // Their bodies are never read, and nothing passes before the response.
                expect(*head_end);
                if end > *head_end {
                    break;
                }
            } else if is_body_read {
                expect(end);
            }
            progress.ended();
        }
    }
}

/// Returns the requests in `input`, up to the first that actix refuses.
fn decode(input: &[u8]) -> Vec<Found> {
    // A codec starts a task that keeps the date. It need not run.
    let tasks = LocalSet::new();
    let _entered = tasks.enter();
    let mut codec = Codec::default();
    let mut rest = BytesMut::from(input);
    let mut all = Vec::new();
    loop {
        let request = match codec.decode(&mut rest) {
            Ok(Some(Message::Item(request))) => Some(request),
            Ok(None) => None,
            Ok(Some(Message::Chunk(_))) | Err(_) => return all,
        };
        let head_end = input.len() - request.as_ref().map_or(0, |_| rest.len());
        let end = match codec.message_type() {
            MessageType::None => request.as_ref().map(|_| head_end),
            MessageType::Stream => None,
            MessageType::Payload => loop {
                match codec.decode(&mut rest) {
                    Ok(Some(Message::Chunk(Some(_)))) => {}
                    Ok(Some(_)) => break Some(input.len() - rest.len()),
                    Ok(None) => {
                        all.push(Found { request, head_end, end: Some(input.len()) });
                        return all;
                    }
                    Err(_) => break None,
                }
            },
        };
        all.push(Found { request, head_end, end });
        if end.is_none() {
            return all;
        }
    }
}

/// Appends to `passed` all that `connection` lets through now.
fn read_all(connection: &mut Connection, piece: usize, passed: &mut Vec<u8>) {
    let mut bytes = vec![0; piece];
    let mut context = Context::from_waker(Waker::noop());
    loop {
        let mut buffer = ReadBuf::new(&mut bytes);
        let read = Pin::new(&mut *connection).poll_read(&mut context, &mut buffer);
        if !matches!(read, Poll::Ready(Ok(()))) || buffer.filled().is_empty() {
            return;
        }
        passed.extend_from_slice(buffer.filled());
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::{Index, select};

    use super::*;

    const REQUESTS: &[&str] = &[
        "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
        "\r\nHEAD / HTTP/1.0\n\n",
        "GET / HTTP/1.0\r\nContent-Length: 2\r\n\r\nab",
        "POST / HTTP/1.0\r\nContent-Length: 4\r\n\r\n\r\n\r\n",
        "PUT / HTTP/1.1\nHost: x\nTransfer-Encoding: chunked\n\n0\r\n\r\n",
        "POST / HTTP/1.1\nHost: x\nTransfer-Encoding: chunked\n\n1;a=\"b\"\r\nx\r\n\
         2\r\n\r\n\r\n0\r\nA: b\r\n\r\n",
    ];

    const PARTS: &[&str] = &[
        "",
        "\r",
        "\n",
        "\r\n",
        " ",
        "\t",
        "0",
        "1",
        "f",
        "+",
        ";",
        ",",
        "\"",
        "\\",
        ":",
        "\u{a0}",
        "Content-Length: 1\r\n",
        "Transfer-Encoding: chunked\r\n",
        "Upgrade: websocket\r\n",
    ];

    #[test]
    fn the_reference_finds_heads_and_bodies() {
        let input = [REQUESTS[3], REQUESTS[4], "GET /"].concat();
        let ends = decode(input.as_bytes()).into_iter().map(|found| (found.head_end, found.end));
        assert_eq!(Vec::from_iter(ends), [(38, Some(42)), (93, Some(98)), (103, None)]);
    }

    proptest! {
        /// Random bytes seldom make a request that actix accepts.
        #[test]
        fn agrees_with_actix_on_requests_with_small_changes(
            requests in vec(select(REQUESTS), 1..4),
            changes in vec((any::<Index>(), 0..2_usize, select(PARTS)), 0..4),
        ) {
            let mut input = requests.concat().into_bytes();
            for (at, removed, part) in changes {
                let at = at.index(input.len());
                input.splice(at..at + removed, part.bytes());
            }
            framing(&input);
        }
    }
}
