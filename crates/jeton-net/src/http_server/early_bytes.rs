//! Tells a client that has gone from one that has only closed its sending side.
//!
//! Both send a FIN, but only a closed socket answers data with a reset. So the bytes with which
//! every response begins are sent ahead, one at a time, until a write fails. Unicorn's
//! `check_client_connection` has the same idea; the pauses make it work beyond the local machine.

use std::future::Future as _;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use jeton_redeem::presence::ClientEnd;
use tokio::io::AsyncWrite;
use tokio::time::{Sleep, sleep};

/// The start of every response, whatever its status and version.
const START: &[u8] = b"HTTP/1.";

/// The pause after each byte, in milliseconds. Their sum is the longest round trip at which a reset
/// is noticed, and the delay for a client that is still there.
const PAUSES_MS: [u64; START.len()] = [0, 5, 20, 50, 75, 100, 0];

/// The part of the next response that was sent ahead.
#[derive(Default)]
pub(super) struct EarlyBytes {
    sent: usize,
    pause: Option<Pin<Box<Sleep>>>,
}

impl EarlyBytes {
    /// Finds out whether the client still reads. No response may be partly written.
    pub(super) fn poll_probe(
        &mut self,
        stream: &mut (impl AsyncWrite + Unpin),
        context: &mut Context<'_>,
    ) -> Poll<ClientEnd> {
        for (byte, pause_ms) in START.iter().zip(PAUSES_MS).skip(self.sent) {
            if let Some(pause) = &mut self.pause {
                ready!(pause.as_mut().poll(context));
            }
            let Ok(1) = ready!(Pin::new(&mut *stream).poll_write(context, &[*byte])) else {
                return Poll::Ready(ClientEnd::Gone);
            };
            self.sent += 1;
            self.pause = (pause_ms > 0).then(|| Box::pin(sleep(Duration::from_millis(pause_ms))));
        }
        Poll::Ready(ClientEnd::HalfClosed)
    }

    /// Returns how many of the next `len` bytes of the response were sent ahead, and forgets them.
    pub(super) fn take(&mut self, len: usize) -> usize {
        let taken = self.sent.min(len);
        self.sent -= taken;
        taken
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn notices_a_reset_from_a_distant_client() {
        for (reset_ms, expected) in [(200, ClientEnd::Gone), (300, ClientEnd::HalfClosed)] {
            let (mut stream, client) = tokio::io::duplex(64);
            tokio::spawn(async move {
                sleep(Duration::from_millis(reset_ms)).await;
                drop(client);
            });
            let mut early = EarlyBytes::default();
            assert_eq!(poll_fn(|context| early.poll_probe(&mut stream, context)).await, expected);
        }
    }
}
