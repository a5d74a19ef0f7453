//! Whether client and server accept each other's certificate, now and in 30 days.
//!
//! Source: OpenVPN 2.6, `ssl_verify.c` and `ssl_verify_openssl.c`.

mod client;
mod dates;
mod rules;
mod server;

pub(super) use self::dates::own_dates;
use super::finding::VpnFinding;
use super::pair::Pairing;

/// Returns why either side refuses the certificate of the other, or will soon.
pub(super) fn findings(pair: &Pairing<'_>) -> Vec<VpnFinding> {
    let mut found = server::findings(pair);
    if pair.client.has_certificate() && !pair.server.login.ignores_certificates {
        found.extend(client::findings(pair));
    }
    found
}
