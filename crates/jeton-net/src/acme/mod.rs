//! Gets and renews the certificate of the public listener from an ACME server (RFC 8555).
//!
//! `manager` is the loop that a node runs. `schedule` decides when a new order may begin, and `order`
//! when to return to an order that has begun. `server` makes the requests, through `http`, and `error`
//! explains the refusals. `challenge` answers the validation. `store` keeps everything across restarts,
//! and `peers` passes the certificate and the schedule between nodes.

mod challenge;
mod error;
mod http;
mod manager;
mod order;
mod peers;
mod schedule;
mod server;
mod store;

use std::net::SocketAddr;
use std::path::PathBuf;

pub use self::manager::Acme;
pub use self::schedule::{AcmeStatus, ReloadEffect};
pub use self::server::check_settings;

/// The default of `acme.directory`.
pub const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// The ports on which an ACME server validates by TLS-ALPN-01 and by HTTP-01.
pub const HTTPS_PORT: u16 = 443;
pub const HTTP_PORT: u16 = 80;

/// `[acme]`: where the certificate comes from.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AcmeSettings {
    /// The directory URL of the ACME server.
    pub directory: String,
    /// The mail address of the account.
    pub contact: Option<String>,
    /// The root certificates of a private ACME server, besides the system's.
    pub ca_file: Option<PathBuf>,
    /// The id of an external account, and the file of its key.
    pub external_account: Option<(String, PathBuf)>,
    /// Where to answer HTTP-01. `None` prefers TLS-ALPN-01 on the public listener.
    pub http_listen: Option<SocketAddr>,
    /// The challenge to answer if the ACME server does not offer the preferred challenge.
    pub fallback: Option<ChallengeMethod>,
    /// The name or IP address that the certificate is for.
    pub host: String,
    /// Where the certificate, the account, the schedule and an open order are kept.
    pub dir: PathBuf,
}

/// A way to prove control of the host.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ChallengeMethod {
    /// TLS-ALPN-01, on the public listener.
    TlsAlpn,
    /// HTTP-01, on this address.
    Http(SocketAddr),
}

impl AcmeSettings {
    /// Returns the fallback if it is asked for and allowed, and the preferred method otherwise.
    const fn challenge_method(&self, is_fallback: bool) -> ChallengeMethod {
        match (self.fallback, self.http_listen) {
            (Some(fallback), _) if is_fallback => fallback,
            (_, Some(address)) => ChallengeMethod::Http(address),
            (_, None) => ChallengeMethod::TlsAlpn,
        }
    }
}

#[cfg(test)]
mod tests;
