//! Why a request reached no route, and the log of that. The lines have nothing that was sent: any
//! part of a request may contain a token.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The most lines for each cause in [`PERIOD`], because any client can repeat a cause. Listed
/// proxies have a separate budget of the same size.
const LINES_MAX: u64 = 10;

const PERIOD: Duration = Duration::from_mins(1);

/// Why a request is not served.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Unserved {
    TooManyConnections,
    Overloaded,
    NoProxyHeader,
    SharedPortUnread,
    UnexpectedProxyHeader,
    PlainHttp,
    UnexpectedTls,
    HeadIncomplete,
    HeadTooLong,
    TooManyHeaders,
    Malformed,
    UnwantedBody,
    NoSuchPath,
    Method,
}

impl Unserved {
    /// Returns the cause if a connection begins with something else than a request.
    pub(super) fn from_start(bytes: &[u8]) -> Option<Self> {
        if bytes.starts_with(b"PROXY ") || bytes.starts_with(b"\r\n\r\n\0") {
            return Some(Self::UnexpectedProxyHeader);
        }
        bytes.starts_with(b"\x16\x03").then_some(Self::UnexpectedTls)
    }

    /// Returns the word of the log, and the cause with its remedy.
    const fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::TooManyConnections => (
                "too-many-connections",
                "this address connects too often; if it is a proxy, list it in \
                 public.trusted_proxies",
            ),
            Self::Overloaded => {
                ("overloaded", "jeton had no CPU time for its handshake; nothing was used up")
            }
            Self::NoProxyHeader => (
                "no-proxy-header",
                "public.proxy_protocol is on, but the proxy sent no PROXY header",
            ),
            Self::SharedPortUnread => (
                "shared-port-unread",
                "the file with its client's address in public.port_share_dir cannot be read; that \
                 directory needs the group of jeton's user and mode 2750",
            ),
            Self::UnexpectedProxyHeader => (
                "unexpected-proxy-header",
                "it began with a PROXY header, which needs public.proxy_protocol and this address \
                 in public.trusted_proxies",
            ),
            Self::PlainHttp => (
                "plain-http",
                "it is plain HTTP, but this listener speaks TLS; behind a proxy, set \
                 public.plain_http",
            ),
            Self::UnexpectedTls => {
                ("unexpected-tls", "it is a TLS handshake, but public.plain_http is on")
            }
            Self::HeadIncomplete => {
                ("head-incomplete", "its headers broke off, or took longer than limits.head_time_s")
            }
            Self::HeadTooLong => (
                "head-too-large",
                "its address and headers are too large, often for cookies of the parent domain",
            ),
            Self::TooManyHeaders => ("too-many-headers", "it has more than 96 header lines"),
            Self::Malformed => ("malformed", "it is not valid HTTP/1; HTTP/2 is not served"),
            Self::UnwantedBody => ("unwanted-body", "it is a GET or HEAD with a body"),
            Self::NoSuchPath => (
                "no-such-path",
                "no route has its path; a proxy may keep or remove the path of public_url, but add \
                 no other",
            ),
            Self::Method => ("method", "its route does not allow its method"),
        }
    }

    /// Returns a whole response that says why, and closes the connection.
    pub(super) fn response(self) -> Vec<u8> {
        let (status, text) = if self == Self::HeadTooLong {
            let text = "the headers of this request are too large; delete this site's cookies, or \
                        use a private window; nothing was used up\n";
            ("431 Request Header Fields Too Large", text)
        } else {
            ("400 Bad Request", "this port expects TLS; use https, nothing was used up\n")
        };
        let len = text.len();
        format!(
            "HTTP/1.1 {status}\r\nconnection: close\r\ncache-control: no-store\r\n\
             content-type: text/plain; charset=utf-8\r\ncontent-length: {len}\r\n\r\n{text}"
        )
        .into_bytes()
    }
}

/// Logs requests that are not served.
#[derive(Debug, Default)]
pub struct UnservedLog {
    /// By cause, and by whether the peer is a proxy: when the period began, and the count in it.
    periods: Mutex<BTreeMap<(Unserved, bool), (Instant, u64)>>,
}

impl UnservedLog {
    /// Writes a line, unless the cause is over its budget. The next line counts the omitted lines.
    pub fn record(&self, why: Unserved, peer: IpAddr, is_proxy: bool) {
        let Some(left_out) = self.admit((why, is_proxy), Instant::now()) else { return };
        let (reason, cause) = why.words();
        // The level of a tracing event must be a constant.
        macro_rules! log_at {
            ($level:ident) => {
                tracing::event!(
                    tracing::Level::$level,
                    reason,
                    cause,
                    peer = %peer.to_canonical(),
                    left_out = (left_out > 0).then_some(left_out),
                    "a request was not served",
                )
            };
        }
        if why == Unserved::Overloaded {
            log_at!(WARN);
        } else {
            log_at!(INFO);
        }
    }

    fn admit(&self, kind: (Unserved, bool), now: Instant) -> Option<u64> {
        let mut periods = self.periods.lock();
        let (begun, count) = periods.entry(kind).or_insert((now, 0));
        let mut left_out = 0;
        if now.saturating_duration_since(*begun) >= PERIOD {
            left_out = count.saturating_sub(LINES_MAX);
            (*begun, *count) = (now, 0);
        }
        *count += 1;
        (*count <= LINES_MAX).then_some(left_out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cause_has_a_limited_number_of_lines_and_counts_the_rest() {
        let (log, now) = (UnservedLog::default(), Instant::now());
        let kind = (Unserved::Malformed, false);
        assert_eq!((0..25).filter_map(|_| log.admit(kind, now)).count(), 10);
        assert_eq!(log.admit((Unserved::Malformed, true), now), Some(0));
        assert_eq!(log.admit((Unserved::Method, false), now), Some(0));
        assert_eq!(log.admit(kind, now + PERIOD), Some(15));
    }
}
