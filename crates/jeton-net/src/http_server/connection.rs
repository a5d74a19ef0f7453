//! A connection as actix sees it, which hands over one request at a time.
//!
//! actix by itself decodes all requests that a client sends ahead. Each takes kilobytes, so some
//! megabytes of small requests would take gigabytes while the client reads no responses. And it
//! writes a response in the form that the last request asks for: after `GET` and `HEAD` in one
//! packet, the response to `GET` would lack the profile, although a use was spent.

use std::cell::Cell;
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use actix_web::dev::RequestHead;
use actix_web::http::ConnectionType;
use jeton_redeem::presence::{ClientEnd, Presence};
use memchr::memchr_iter;
use rustls::ProtocolVersion;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, sleep};

use super::byte_stream::ByteStream;
use super::early_bytes::EarlyBytes;
use super::shedding::Shedder;
use super::unread_body::UnreadBody;
use super::unserved::Unserved;
use crate::connection_limit::Slot;

/// How much input is read at a time, in bytes. What follows a request is held back.
const PIECE: usize = 4 * 1024;

/// The most bytes of a request head; a longer one gets 431. actix decodes a head from its start each
/// time that more of it arrives, so a long one costs much more than its length. nginx takes as much.
pub(super) const HEAD_LEN_MAX: usize = 32 * 1024;

/// The same from a listed proxy, which sends a head at once. AWS's load balancer passes on as much.
const PROXY_HEAD_LEN_MAX: usize = 64 * 1024;

/// How much of a head that is too long is read, in bytes. Closing a connection with unread input
/// resets it, and the client may lose the response.
const DISCARDED_LEN_MAX: usize = 128 * 1024;

/// A connection after its handshake.
pub(super) struct Connection {
    transport: Box<dyn ByteStream>,
    /// `None` for plain HTTP.
    pub(super) tls_version: Option<ProtocolVersion>,
    pub(super) progress: Rc<Progress>,
    line: Line,
    /// How many bytes of the current head were read.
    head_len: usize,
    held: Vec<u8>,
    /// An error that waits for the response, as input does.
    held_error: Option<io::Error>,
    /// What is still to be sent of the response to a head that is too long.
    refusal: Option<Vec<u8>>,
    is_corked: bool,
    early: EarlyBytes,
}

/// How much of the current line of a head was read.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Line {
    /// Only empty lines were read, which may precede a head.
    First,
    /// Nothing, so that its end is the end of the head.
    Empty,
    /// Some of its text.
    Begun,
}

impl Line {
    /// Returns the state after more of the line was read. A CR may be half of its end.
    fn after(self, text: &[u8]) -> Self {
        if text.iter().all(|byte| *byte == b'\r') { self } else { Self::Begun }
    }
}

/// What the requests of a connection share.
pub(super) struct Progress {
    pub(super) slot: Slot,
    pub(super) shedder: Shedder,
    pub(super) client: Arc<Presence>,
    /// The current request needs to know whether its client still waits.
    is_watched: Cell<bool>,
    /// The peer is a listed proxy that keeps connections for many clients.
    pub(super) is_pooled: Cell<bool>,
    /// Why a request that has begun is not served, if the connection ends now.
    pub(super) unserved: Cell<Option<Unserved>>,
    /// A request was made.
    is_used: Cell<bool>,
    /// A handshake or a request is being handled.
    is_busy: Cell<bool>,
    /// actix has got what looks like a whole head. It may take that for the rest of a body that it
    /// discards, so only the response lets more through, and the time limit still holds.
    has_head: Cell<bool>,
    /// The client does not read its responses.
    is_blocked: Cell<bool>,
    /// The client has asked to close the connection after the response that is written next.
    is_last_response: Cell<bool>,
    /// Of the last request.
    body: Cell<UnreadBody>,
    /// When the handshake ended, or the last response was written.
    answered: Cell<Instant>,
    /// The task to wake when more input may be read.
    reader: Cell<Option<Waker>>,
}

impl Progress {
    pub(super) fn new(slot: Slot, shedder: Shedder) -> Self {
        Self {
            slot,
            shedder,
            client: Arc::default(),
            is_watched: Cell::default(),
            is_pooled: Cell::default(),
            unserved: Cell::default(),
            is_used: Cell::default(),
            is_busy: Cell::new(true),
            has_head: Cell::default(),
            is_blocked: Cell::default(),
            is_last_response: Cell::default(),
            body: Cell::default(),
            answered: Cell::new(Instant::now()),
            reader: Cell::default(),
        }
    }

    /// Records that the head of a request is complete, and lets its body be read.
    pub(super) fn request_began(&self, head: &RequestHead) {
        self.slot.request_began(len_of(head));
        self.unserved.set(None);
        self.is_used.set(true);
        self.is_busy.set(true);
        self.body.set(UnreadBody::from_head(head));
        if self.has_unread_body() {
            self.wake();
        } else {
            // With a body, actix may wait for more input before it closes the connection.
            self.is_last_response.set(head.connection_type() == ConnectionType::Close);
        }
    }

    /// Keeps [`Self::client`] up to date until the current request is answered.
    pub(super) fn watch_client(&self) {
        self.is_watched.set(true);
        self.wake();
    }

    /// Records that `input` belongs to a head.
    fn head_began(&self, input: &[u8]) {
        if self.unserved.get().is_none() {
            self.unserved.set(Unserved::from_start(input).or(Some(Unserved::HeadIncomplete)));
        }
    }

    /// Returns `true` if the client has not begun any request.
    fn is_silent(&self) -> bool {
        !self.is_used.get() && self.unserved.get().is_none()
    }

    fn has_unread_body(&self) -> bool {
        self.body.get() != UnreadBody::Nothing
    }

    /// Records that the handshake is complete, or that the response to a request is known.
    pub(super) fn ended(&self) {
        self.is_busy.set(false);
        self.has_head.set(false);
        self.is_watched.set(false);
        self.client.set_spending(false);
        self.progressed();
    }

    fn progressed(&self) {
        self.answered.set(Instant::now());
        self.wake();
    }

    fn wake(&self) {
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }

    /// Waits until the client has taken longer than `limit` to complete its next request, or has
    /// sent nothing for `idle_limit` since its last one.
    pub(super) async fn expired(&self, limit: Duration, idle_limit: Duration) {
        loop {
            let waited = self.answered.get().elapsed();
            let is_waiting = !self.is_busy.get() && !self.is_blocked.get();
            let is_idle = self.is_used.get() && self.unserved.get().is_none();
            let left = if is_idle { idle_limit } else { limit }.saturating_sub(waited);
            if is_waiting && left.is_zero() {
                return;
            }
            sleep(if is_waiting { left.min(idle_limit) } else { idle_limit }).await;
        }
    }
}

impl Connection {
    pub(super) fn new(
        transport: impl ByteStream + 'static,
        tls_version: Option<ProtocolVersion>,
        progress: Rc<Progress>,
    ) -> Self {
        progress.ended();
        let transport = Box::new(transport);
        Self {
            transport,
            tls_version,
            progress,
            line: Line::First,
            head_len: 0,
            held: Vec::new(),
            held_error: None,
            refusal: None,
            is_corked: false,
            early: EarlyBytes::default(),
        }
    }

    /// Calls [`ByteStream::cork`] once. The connection must be about to close.
    fn cork(&mut self) {
        if !self.is_corked {
            self.is_corked = true;
            self.transport.cork();
        }
    }

    /// Reads the next piece of input, unless some is held.
    fn poll_fill(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.held.is_empty() && self.held_error.is_none() {
            let mut bytes = [MaybeUninit::uninit(); PIECE];
            let mut piece = ReadBuf::uninit(&mut bytes);
            let read = ready!(Pin::new(&mut self.transport).poll_read(context, &mut piece));
            (self.held, self.held_error) = (piece.filled().to_vec(), read.err());
        }
        Poll::Ready(())
    }

    /// Finds out whether a client whose input has ended still waits for its response.
    fn check_client(&mut self, context: &mut Context<'_>) {
        let Progress { client, is_watched, is_blocked, .. } = &*self.progress;
        client.advance(ClientEnd::InputEnded);
        if !is_watched.get() || client.end() != ClientEnd::InputEnded {
            return;
        }
        if is_blocked.get() {
            // An earlier response is partly written, and will meet any reset itself.
            client.advance(ClientEnd::HalfClosed);
        } else if let Poll::Ready(end) = self.early.poll_probe(&mut self.transport, context) {
            client.advance(end);
        }
    }

    /// Returns how much of the next `len_max` bytes belongs to the current request.
    fn next_len(&mut self, len_max: usize) -> usize {
        let next = self.held.get(..len_max).unwrap_or_default();
        if self.progress.has_unread_body() {
            let mut body = self.progress.body.get();
            let len = body.read(next);
            self.progress.body.set(body);
            return len;
        }
        let mut start = 0;
        for end in memchr_iter(b'\n', next) {
            let line = self.line.after(next.get(start..end).unwrap_or_default());
            start = end + 1;
            if line == Line::Empty {
                (self.line, self.head_len) = (Line::First, 0);
                self.progress.head_began(next);
                self.progress.has_head.set(true);
                return start;
            }
            self.line = if line == Line::Begun { Line::Empty } else { line };
        }
        self.line = self.line.after(next.get(start..).unwrap_or_default());
        self.head_len += len_max;
        if self.line != Line::First {
            self.progress.head_began(next);
        }
        len_max
    }

    /// Answers a head that is too long, reads on until the client closes, and then fails. actix has a
    /// status only for heads that are longer still.
    fn poll_refuse(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.progress.unserved.set(Some(Unserved::HeadTooLong));
        let unsent = self.refusal.get_or_insert_with(|| Unserved::HeadTooLong.response());
        while !unsent.is_empty() {
            match ready!(Pin::new(&mut self.transport).poll_write(context, unsent))? {
                0 => break,
                len => drop(unsent.drain(..len)),
            }
        }
        ready!(Pin::new(&mut self.transport).poll_flush(context))?;
        while self.head_len < DISCARDED_LEN_MAX {
            self.held.clear();
            ready!(self.poll_fill(context));
            if self.held.is_empty() {
                break;
            }
            self.head_len += self.held.len();
        }
        Poll::Ready(Err(io::ErrorKind::InvalidData.into()))
    }
}

/// Returns the length in bytes that a head has if each colon is followed by one space.
fn len_of(head: &RequestHead) -> usize {
    let target = head.uri.path_and_query().map_or(0, |target| target.as_str().len());
    let headers = head.headers.iter();
    let headers = headers.map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len());
    head.method.as_str().len() + target + "  HTTP/1.1\r\n\r\n".len() + headers.sum::<usize>()
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.progress.client.advance(ClientEnd::Gone);
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let head_len_max =
            if self.progress.is_pooled.get() { PROXY_HEAD_LEN_MAX } else { HEAD_LEN_MAX };
        if self.head_len >= head_len_max {
            return self.poll_refuse(context);
        }
        // Most clients send nothing ahead, and then the response need not wake this task again.
        ready!(self.poll_fill(context));
        let progress = &self.progress;
        let is_waiting = progress.has_head.get() && !progress.has_unread_body();
        if progress.is_blocked.get() || is_waiting {
            // The end of the input waits for the response, too. The next read finds it again.
            progress.reader.set(Some(context.waker().clone()));
            if self.held.is_empty() {
                self.check_client(context);
            }
            return Poll::Pending;
        }
        if self.held.is_empty() {
            // actix reads no more after the end of the input, so the client cannot be checked.
            progress.client.advance(ClientEnd::HalfClosed);
        }
        self.held_error.take().map_or(Ok(()), Err)?;
        let len_max = self.held.len().min(buffer.remaining()).min(head_len_max - self.head_len);
        let len = self.next_len(len_max);
        let rest = self.held.split_off(len);
        buffer.put_slice(&std::mem::replace(&mut self.held, rest));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.refusal.is_some() {
            // The request has had its response.
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        if self.progress.is_silent() {
            // Close without actix's 408. Firefox keeps spare connections, and would take that for
            // the response to the request that it sends next.
            return Poll::Ready(Ok(bytes.len()));
        }
        if let sent_ahead @ 1.. = self.early.take(bytes.len()) {
            return Poll::Ready(Ok(sent_ahead));
        }
        if self.progress.is_last_response.get() {
            self.cork();
        }
        let written = Pin::new(&mut self.transport).poll_write(context, bytes);
        self.progress.is_blocked.set(written.is_pending());
        if written.is_ready() {
            self.progress.progressed();
        }
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.transport).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        // actix has flushed the last response. Send TLS's `close_notify` in one packet with the FIN.
        if self.tls_version.is_some() {
            self.cork();
        }
        Pin::new(&mut self.transport).poll_shutdown(context)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use socket2::SockRef;
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::connection_limit::ConnectionLimit;

    /// On a connection that stays open, a corked response would arrive 200 ms late.
    #[tokio::test(flavor = "local")]
    async fn corks_only_the_last_response() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let stream = TcpStream::connect(address).await.unwrap();
        let socket = SockRef::from(&stream).try_clone().unwrap();
        let (slot, _) = Arc::new(ConnectionLimit::new(1)).admit(address.ip(), false);
        let mut connection =
            Connection::new(stream, None, Rc::new(Progress::new(slot, Shedder::default())));
        for (asked, is_corked) in
            [(ConnectionType::KeepAlive, false), (ConnectionType::Close, true)]
        {
            let mut head = RequestHead::default();
            head.set_connection_type(asked);
            connection.progress.request_began(&head);
            connection.write_all(b"response").await.unwrap();
            assert_eq!(socket.tcp_cork().unwrap(), is_corked);
        }
    }
}
