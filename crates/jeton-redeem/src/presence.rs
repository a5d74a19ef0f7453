//! Whether a client still waits for its response. Its connection finds that out, and its download
//! acts on it.

use std::time::Duration;

use jeton_ledger::Requester;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use crate::wait_queue::QUEUE_TIME_MAX;

/// How long after its request a client that has stopped sending is still believed to be there. A
/// proxy may accept data for a client that has given up.
const HALF_CLOSED_TIME_MAX: Duration = Duration::from_secs(2);

/// What is known about the other end of a connection. It only changes in this order.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum ClientEnd {
    /// The client may still send.
    Open,
    /// The input has ended, and it is not known yet whether the client still reads.
    InputEnded,
    /// The input has ended, but the client has accepted data since then.
    HalfClosed,
    /// The client no longer reads.
    Gone,
}

/// The client of one connection.
#[derive(Debug)]
pub struct Presence {
    inner: Mutex<Inner>,
    changed: Notify,
}

#[derive(Debug)]
struct Inner {
    end: ClientEnd,
    /// When the current request arrived.
    asked_at: Instant,
    /// A use may have been counted for the current request.
    is_spending: bool,
}

impl Default for Presence {
    fn default() -> Self {
        let inner = Inner { end: ClientEnd::Open, asked_at: Instant::now(), is_spending: false };
        Self { inner: Mutex::new(inner), changed: Notify::new() }
    }
}

impl Presence {
    /// Records that a request has arrived.
    pub fn asked(&self) {
        self.inner.lock().asked_at = Instant::now();
    }

    /// Returns until when the current request may wait for a busy node.
    pub fn queue_deadline(&self) -> Instant {
        self.inner.lock().asked_at + QUEUE_TIME_MAX
    }

    /// Records whether closing the connection now could waste a use.
    pub fn set_spending(&self, is_spending: bool) {
        self.inner.lock().is_spending = is_spending;
    }

    /// Returns `true` if closing the connection now could waste a use.
    pub fn is_spending(&self) -> bool {
        self.inner.lock().is_spending
    }

    /// Returns what is known about the client's end.
    pub fn end(&self) -> ClientEnd {
        self.inner.lock().end
    }

    /// Records `end`, unless more is known already.
    pub fn advance(&self, end: ClientEnd) {
        let mut inner = self.inner.lock();
        if inner.end < end {
            inner.end = end;
            self.changed.notify_waiters();
        }
    }

    /// Returns `true` if the client still waits, as soon as its connection can tell.
    pub(crate) async fn is_waiting(&self) -> bool {
        if self.end() == ClientEnd::InputEnded {
            let deadline = self.inner.lock().asked_at + HALF_CLOSED_TIME_MAX;
            let _ =
                timeout_at(deadline, self.wait_until(|| self.end() > ClientEnd::InputEnded)).await;
        }
        !self.has_left()
    }

    /// Waits until the connection reports that the client has left, which may be never.
    pub async fn left(&self) {
        self.wait_until(|| self.has_left()).await;
    }

    async fn wait_until(&self, condition: impl Fn() -> bool) {
        loop {
            let changed = self.changed.notified();
            if condition() {
                return;
            }
            changed.await;
        }
    }
}

impl Requester for Presence {
    fn has_left(&self) -> bool {
        let inner = self.inner.lock();
        match inner.end {
            ClientEnd::Open => false,
            ClientEnd::InputEnded | ClientEnd::HalfClosed => {
                inner.asked_at.elapsed() >= HALF_CLOSED_TIME_MAX
            }
            ClientEnd::Gone => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn believes_a_half_closed_client_only_while_its_request_is_recent() {
        for (end, waited_ms, has_left) in [
            (ClientEnd::Open, 60_000, false),
            (ClientEnd::InputEnded, 1_999, false),
            (ClientEnd::InputEnded, 2_000, true),
            (ClientEnd::HalfClosed, 1_999, false),
            (ClientEnd::HalfClosed, 2_000, true),
            (ClientEnd::Gone, 0, true),
        ] {
            let client = Presence::default();
            tokio::time::advance(Duration::from_secs(60)).await;
            client.asked();
            client.advance(end);
            client.advance(ClientEnd::Open);
            tokio::time::advance(Duration::from_millis(waited_ms)).await;
            assert_eq!(client.has_left(), has_left, "{end:?} after {waited_ms} ms");
        }
    }
}
