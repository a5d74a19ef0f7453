//! The limits of the public listener, each with its unit and its default.
//!
//! Two more limits are fixed: the length of a request head (`http_server/connection.rs`), and its 96
//! header lines (actix).

use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use jeton_net::rate_limit::Rate;

const TWICE: NonZeroU32 = NonZeroU32::MIN.saturating_add(1);

/// The limits of the public listener.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct PublicLimits {
    /// How long a client may take to send the head of a request, counted from its connection or its
    /// first byte. Default 5 s.
    pub head_time: Duration,
    /// How long the TLS handshake may take. Default 3 s.
    pub handshake_time: Duration,
    /// How long a connection may be idle between two requests. Default 5 s. That of a listed proxy
    /// is kept for longer.
    pub keep_alive: Duration,
    /// How long a client may accept none of the data sent to it before its connection is closed; on
    /// Linux only. Default 20 s.
    pub unread_time: Duration,
    /// How long downloads under way may take when the server stops, in whole seconds. Default 30 s.
    pub stop_time: Duration,
    /// How many connections may be open. If there are more, those of the busiest networks are
    /// closed. Default 2048.
    pub connections: NonZeroUsize,
    /// How often one client may request profiles. Default 1000 at once and 200 a second, which
    /// suffices for a company behind one address or behind a proxy that is not listed. The limit
    /// protects the processor and the size of the log, not the tokens: a signature cannot be
    /// guessed.
    pub rate: Rate,
    /// How many clients the rate limits can tell apart, at 32 bytes each. Default 100000.
    pub rate_clients: NonZeroUsize,
}

impl PublicLimits {
    /// Returns how often one client may connect: twice as often as it may request profiles, so that
    /// one that needs a connection for each request is told why it is refused.
    pub(super) const fn connection_rate(&self) -> Rate {
        let Rate { burst, per_second } = self.rate;
        Rate { burst: burst.saturating_mul(TWICE), per_second: per_second.saturating_mul(TWICE) }
    }
}

impl Default for PublicLimits {
    fn default() -> Self {
        Self {
            head_time: Duration::from_secs(5),
            handshake_time: Duration::from_secs(3),
            keep_alive: Duration::from_secs(5),
            unread_time: Duration::from_secs(20),
            stop_time: Duration::from_secs(30),
            connections: NonZeroUsize::MIN.saturating_add(2_047),
            rate: Rate {
                burst: NonZeroU32::MIN.saturating_add(999),
                per_second: NonZeroU32::MIN.saturating_add(199),
            },
            rate_clients: NonZeroUsize::MIN.saturating_add(99_999),
        }
    }
}
