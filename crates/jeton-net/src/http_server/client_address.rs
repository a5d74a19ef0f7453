//! The address that a request came from.
//!
//! Each proxy appends the address of its client to `X-Forwarded-For`. So the header is read from
//! the right, and an entry counts only if a listed proxy wrote it.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use actix_web::HttpRequest;
use actix_web::http::header::{HeaderMap, HeaderName};
use jeton_core::token::IpNetwork;
use thiserror::Error;

const X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// The networks of the reverse proxies that are trusted; none by default.
#[derive(Clone, Debug, Default)]
pub struct TrustedProxies {
    networks: Vec<IpNetwork>,
    announce: bool,
    port_share_dir: Option<PathBuf>,
}

/// Why the client behind a listed proxy is unknown.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum UnknownClient {
    #[error("the address is in public.trusted_proxies, but sent no X-Forwarded-For")]
    NoHeader,
    /// Reading these would hide that the proxy passes on the `X-Forwarded-For` of its clients.
    #[error(
        "the address is in public.trusted_proxies and sent Forwarded or X-Real-IP, but jeton reads \
         only X-Forwarded-For"
    )]
    OtherHeader,
    #[error("the entry of a listed proxy in X-Forwarded-For is not an IP address")]
    NotAnAddress,
    #[error(
        "every address in X-Forwarded-For is in public.trusted_proxies: list only proxies there, \
         not the network of their clients"
    )]
    OnlyProxies,
}

impl TrustedProxies {
    /// Trusts proxies in these networks.
    #[must_use]
    pub const fn new(networks: Vec<IpNetwork>) -> Self {
        Self { networks, announce: false, port_share_dir: None }
    }

    /// Sets whether they begin each connection with the address of its client (PROXY protocol).
    #[must_use]
    pub fn announcing(self, announce: bool) -> Self {
        Self { announce, ..self }
    }

    /// Sets where OpenVPN writes the addresses of the clients that it passes on (`port-share`).
    #[must_use]
    pub fn sharing_port(self, port_share_dir: Option<PathBuf>) -> Self {
        Self { port_share_dir, ..self }
    }

    /// Returns that directory, if a connection from `address` may be OpenVPN's.
    pub(super) fn port_share_dir(&self, address: IpAddr) -> Option<&Path> {
        if address.to_canonical().is_loopback() { self.port_share_dir.as_deref() } else { None }
    }

    /// Returns `true` if a connection from `address` begins with the address of its client.
    pub fn announces(&self, address: IpAddr) -> bool {
        self.announce && self.is_trusted(address)
    }

    /// Returns the client's address: the last one before the listed proxies. An IPv4-mapped address
    /// becomes IPv4.
    ///
    /// If there is none, or if it cannot be parsed, that is an error. The proxy's own address must
    /// not replace it, because a token may be bound to the proxy's network, and all clients of the
    /// proxy would share one rate limit.
    pub fn client(&self, request: &HttpRequest) -> Result<IpAddr, UnknownClient> {
        let peer = request.peer_addr().ok_or(UnknownClient::NoHeader)?.ip();
        self.behind(peer, request.headers())
    }

    fn behind(&self, peer: IpAddr, headers: &HeaderMap) -> Result<IpAddr, UnknownClient> {
        let mut client = peer.to_canonical();
        let lines: Vec<_> = headers.get_all(X_FORWARDED_FOR).collect();
        let mut hops = lines.iter().rev().flat_map(|line| line.as_bytes().rsplit(|b| *b == b','));
        let mut named_by = None;
        while self.is_trusted(client) {
            match hops.next() {
                Some(hop) => {
                    named_by = Some(client);
                    client = address(hop).ok_or(UnknownClient::NotAnAddress)?;
                }
                // A client on the proxy's own machine.
                None if named_by == Some(client) => break,
                None if named_by.is_some() => return Err(UnknownClient::OnlyProxies),
                None if ["forwarded", "x-real-ip"]
                    .iter()
                    .any(|name| headers.contains_key(*name)) =>
                {
                    return Err(UnknownClient::OtherHeader);
                }
                None => return Err(UnknownClient::NoHeader),
            }
        }
        Ok(client)
    }

    /// Returns `true` if some proxies are listed, and send the requests of many clients over one
    /// connection.
    pub(super) const fn pool_connections(&self) -> bool {
        !self.networks.is_empty() && !self.announce
    }

    /// Returns `true` if `address` is a listed proxy's.
    pub fn is_trusted(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.networks.iter().any(|network| network.contains(address))
    }
}

/// Parses `192.0.2.1`, `2001:db8::1` or `[2001:db8::1]`, with or without a port. An IPv6 address may
/// have a zone, as in `fe80::1%eth0`. Without brackets, its port is known only if the whole is no
/// address.
fn address(hop: &[u8]) -> Option<IpAddr> {
    let text = std::str::from_utf8(hop).ok()?.trim_matches([' ', '\t']);
    let host = |text: &str| {
        let bare = text.strip_circumfix('[', ']').unwrap_or(text);
        match bare.split_once('%') {
            Some((address, _zone)) => address.parse().ok().map(IpAddr::V6),
            None => bare.parse().ok(),
        }
    };
    let with_port = || {
        let (before, port) = text.rsplit_once(':')?;
        port.parse::<u16>().ok().and_then(|_| host(before))
    };
    host(text).or_else(with_port).map(|address| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use actix_web::http::header::HeaderValue;

    use super::*;

    fn client(proxies: &[&str], peer: &str, forwarded: &[&str]) -> Result<String, UnknownClient> {
        let proxies = TrustedProxies::new(proxies.iter().map(|n| n.parse().unwrap()).collect());
        let mut headers = HeaderMap::new();
        for line in forwarded {
            headers.append(X_FORWARDED_FOR, HeaderValue::from_str(line).unwrap());
        }
        proxies.behind(peer.parse().unwrap(), &headers).map(|ip| ip.to_string())
    }

    #[test]
    fn ignores_proxies_that_are_not_listed() {
        let spoofed = ["203.0.113.9"];
        assert_eq!(client(&[], "192.0.2.1", &spoofed).unwrap(), "192.0.2.1");
        assert_eq!(client(&["10.0.0.0/8"], "192.0.2.1", &spoofed).unwrap(), "192.0.2.1");
    }

    #[test]
    fn returns_the_last_address_before_the_listed_proxies() {
        let proxies = ["10.0.0.0/8", "2001:db8:1::/48"];
        for (peer, forwarded, expected) in [
            ("10.0.0.1", &["203.0.113.9"][..], "203.0.113.9"),
            ("10.0.0.1", &["198.51.100.7, 203.0.113.9"], "203.0.113.9"),
            ("10.0.0.1", &["198.51.100.7,203.0.113.9 , 10.0.0.2"], "203.0.113.9"),
            ("10.0.0.1", &["198.51.100.7", "203.0.113.9", "10.0.0.2"], "203.0.113.9"),
            ("2001:db8:1::1", &["[2001:db8::5]:443"], "2001:db8::5"),
            ("2001:db8:1::1", &["[2001:db8::5]"], "2001:db8::5"),
            ("10.0.0.1", &["203.0.113.9:5000"], "203.0.113.9"),
            ("10.0.0.1", &["fe80::1%eth0"], "fe80::1"),
            ("10.0.0.1", &["[fe80::1%25eth0]:443"], "fe80::1"),
            ("10.0.0.1", &["2001:db8::5:51234"], "2001:db8::5"),
            ("10.0.0.1", &["2001:db8:0:0:0:0:0:5:443"], "2001:db8::5"),
            ("10.0.0.1", &["::ffff:203.0.113.9:443"], "203.0.113.9"),
            ("10.0.0.1", &["garbage, 203.0.113.9"], "203.0.113.9"),
            ("10.0.0.1", &["203.0.113.9, 10.0.0.1"], "203.0.113.9"),
            ("10.0.0.1", &["10.0.0.1"], "10.0.0.1"),
            ("::ffff:10.0.0.1", &["::ffff:203.0.113.9"], "203.0.113.9"),
        ] {
            assert_eq!(client(&proxies, peer, forwarded).unwrap(), expected, "{forwarded:?}");
        }
    }

    #[test]
    fn only_listed_proxies_begin_a_connection_with_the_address_of_its_client() {
        let listed = TrustedProxies::new(vec!["10.0.0.0/8".parse().unwrap()]);
        let [proxy, other] = ["::ffff:10.0.0.1", "192.0.2.1"].map(|at| at.parse().unwrap());
        assert!(!listed.announces(proxy));
        let announcing = listed.announcing(true);
        assert!(announcing.announces(proxy) && !announcing.announces(other));
    }

    #[test]
    fn rejects_an_address_that_cannot_be_parsed() {
        for forwarded in ["unknown", "", "203.0.113.9,", "203.0.113.9 x", "_hidden", "1.2.3"] {
            let found = client(&["10.0.0.1"], "10.0.0.1", &[forwarded]);
            assert_eq!(found, Err(UnknownClient::NotAnAddress));
        }
    }

    #[test]
    fn a_listed_proxy_that_names_no_client_is_not_the_client() {
        let proxies = ["10.0.0.0/8"];
        for forwarded in
            [&[][..], &["10.0.0.2"], &["10.0.0.3, 10.0.0.2"], &["10.0.0.3", "10.0.0.2"]]
        {
            assert_eq!(
                client(&proxies, "10.0.0.1", forwarded),
                Err(if forwarded.is_empty() {
                    UnknownClient::NoHeader
                } else {
                    UnknownClient::OnlyProxies
                }),
                "{forwarded:?}"
            );
        }
    }
}
