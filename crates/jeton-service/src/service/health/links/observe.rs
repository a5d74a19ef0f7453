//! Requests the public URL at each of its addresses.

use std::net::SocketAddr;
use std::path::Path;

use jeton_core::os::address::is_own;
use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_core::x509::Certificate;
use jeton_net::tls::{self, CertificateFault};
use jeton_net::visit::{ADDRESSES_MAX, Visit};
use jeton_openvpn::probe::{in_hosts_file, routes};

use super::decide::{AddressResult, UrlAnswer};

/// The path of the check. It looks like a share link, because a proxy may forward nothing else.
pub(crate) const CHECK_PATH: &str = "/t/check";

/// The response header that identifies the ledger.
pub(crate) const LEDGER_HEADER: &str = "jeton-ledger";

/// The response header which says that the proxy has not sent the client's address.
pub(crate) const NO_CLIENT_HEADER: &str = "jeton-no-client";

/// Domains that are reserved for examples and tests. Source: RFC 2606.
const RESERVED: [&str; 6] =
    ["example", "example.com", "example.net", "example.org", "invalid", "test"];

/// Requests `path` at each address of `url`. The nodes of this ledger answer with `ledger_mark`. If
/// that is unknown, any jeton counts.
pub(super) fn observe(
    url: &PublicUrl,
    path: &str,
    ledger_mark: Option<&str>,
    now: UnixSeconds,
) -> Vec<AddressResult> {
    routes::at_once(&resolve(url.host(), url.port()), |&address| {
        let answer = match Visit::make(url, path, address) {
            Err(error) => UrlAnswer::Missing(error),
            Ok(visit) => match visit.headers.get(LEDGER_HEADER) {
                None => UrlAnswer::Stranger(visit.status),
                Some(mark) if ledger_mark.is_some_and(|own| mark != own) => UrlAnswer::OtherLedger,
                Some(_) => UrlAnswer::OwnLedger {
                    fault: certificate_fault(&visit, url.host(), now),
                    is_trusted: visit.rejection.is_none(),
                    lacks_client: visit.headers.contains_key(NO_CLIENT_HEADER),
                },
            },
        };
        AddressResult { address, is_own: is_own(address.ip()), answer }
    })
}

fn certificate_fault(visit: &Visit, host: &str, now: UnixSeconds) -> Option<CertificateFault> {
    let leaf = Certificate::from_der(&visit.certificate).ok()?;
    // `openssl req -x509` writes only a common name, and browsers warn about the result either way.
    let is_homemade = leaf.is_self_issued() && leaf.common_name().is_some_and(|name| name == host);
    tls::fault_of_pem(leaf.to_pem().as_bytes(), (!is_homemade).then_some(host), now)
}

/// Resolves `host`. Looks up a reserved name only in `/etc/hosts`, so that an example
/// configuration causes no traffic.
pub(super) fn resolve(host: &str, port: u16) -> Vec<SocketAddr> {
    let mut addresses = if is_reserved(host) {
        in_hosts_file(host).into_iter().map(|ip| SocketAddr::new(ip, port)).collect()
    } else {
        routes::resolve(host, port)
    };
    addresses.dedup();
    addresses.truncate(ADDRESSES_MAX);
    addresses
}

/// Returns `true` if jeton is the first process, as in its container.
pub(super) fn is_container() -> bool {
    std::process::id() == 1
        || input::text(Path::new("/proc/1/comm"), input::KEY_MAX)
            .is_ok_and(|name| name == "jeton\n")
}

fn is_reserved(host: &str) -> bool {
    let mut rests = RESERVED.iter().filter_map(|it| host.trim_end_matches('.').strip_suffix(it));
    rests.any(|rest| rest.is_empty() || rest.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_labels_make_a_name_reserved() {
        for host in ["vpn.example.com", "example.org", "vpn.test", "a.b.example.", "x.invalid"] {
            assert!(is_reserved(host), "{host}");
        }
        for host in ["myexample.com", "example.com.au", "contest", "localhost", "192.0.2.1"] {
            assert!(!is_reserved(host), "{host}");
        }
    }
}
