//! The address at which other nodes reach a node.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use thiserror::Error;

/// The maximum length of a host name in bytes (RFC 1035).
const HOST_LEN_MAX: usize = 253;

/// A host and a port: `node2.example.com:7443`, `192.0.2.7:7443` or `[2001:db8::7]:7443`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct NodeAddress(String);

/// The text is not an address.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("expected HOST:PORT such as node2.example.com:7443 or [2001:db8::7]:7443")]
pub struct AddressError;

impl NodeAddress {
    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Parses `HOST:PORT`, or a host that gets `port`.
    pub fn with_default_port(text: &str, port: u16) -> Result<Self, AddressError> {
        let with_port = |host: &str| format!("{host}:{port}").parse::<Self>();
        text.parse().or_else(|_| with_port(text)).or_else(|_| with_port(&format!("[{text}]")))
    }

    /// Returns the host, without the brackets of an IPv6 address.
    #[must_use]
    pub fn host(&self) -> &str {
        self.0.rsplit_once(':').map_or("", |(host, _)| host.trim_matches(['[', ']']))
    }

    /// Returns the port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.0.rsplit_once(':').and_then(|(_, port)| port.parse().ok()).unwrap_or_default()
    }
}

impl FromStr for NodeAddress {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let (host, port) = text.rsplit_once(':').ok_or(AddressError)?;
        let digits = !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit());
        let is_port = digits && port.parse::<u16>().is_ok_and(|port| port != 0);
        let bracketed = host.strip_circumfix('[', ']');
        let is_host = match (bracketed, host.parse::<Ipv4Addr>()) {
            (Some(address), _) => {
                address.parse::<Ipv6Addr>().is_ok_and(|it| can_be_node(it.into()))
            }
            (None, Ok(address)) => can_be_node(address.into()),
            (None, Err(_)) => is_name(host),
        };
        if is_port && is_host { Ok(Self(text.to_owned())) } else { Err(AddressError) }
    }
}

/// Returns `false` for addresses that no node has. Other nodes connect to the address that an
/// invited one names, and at link-local ones, clouds serve credentials.
fn can_be_node(address: IpAddr) -> bool {
    let is_link_local = match address.to_canonical() {
        IpAddr::V4(address) => address.is_link_local() || address.is_broadcast(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    !is_link_local && !address.is_unspecified() && !address.is_multicast()
}

fn is_name(host: &str) -> bool {
    let label = |label: &str| {
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
        !label.is_empty() && label.len() <= 63 && label.bytes().all(plain)
    };
    host.len() <= HOST_LEN_MAX && host.split('.').all(label)
}

impl fmt::Display for NodeAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_alone_gets_the_default_port() {
        for (text, address, host) in [
            ("node1", "node1:7443", "node1"),
            ("node1:9", "node1:9", "node1"),
            ("2001:db8::7", "[2001:db8::7]:7443", "2001:db8::7"),
            ("[2001:db8::7]", "[2001:db8::7]:7443", "2001:db8::7"),
        ] {
            let parsed = NodeAddress::with_default_port(text, 7443).unwrap();
            assert_eq!((parsed.as_str(), parsed.host()), (address, host));
        }
        for bad in ["", "node1:", "node1:0", "0.0.0.0", "https://node1"] {
            assert_eq!(NodeAddress::with_default_port(bad, 7443), Err(AddressError), "{bad}");
        }
    }

    #[test]
    fn accepts_only_addresses_to_connect_to() {
        for good in ["a:1", "node2.example.com:7443", "192.0.2.7:65535", "[2001:db8::7]:7443"] {
            let address: NodeAddress = good.parse().unwrap();
            assert_eq!(address.to_string(), good);
        }
        assert_eq!("[::1]:7443".parse::<NodeAddress>().unwrap().port(), 7443);
        for bad in [
            "",
            "a",
            "a:",
            ":1",
            "a:0",
            "a:65536",
            "a:+1",
            "a b:1",
            "a..b:1",
            "::1:1",
            "[::1]",
            "[::]:1",
            "0.0.0.0:1",
            "169.254.169.254:80",
            "[fe80::1]:7443",
            "[::ffff:169.254.169.254]:80",
            "224.0.0.1:7443",
            "https://a:1",
            "a/b:1",
            "[a]:1",
        ] {
            assert_eq!(bad.parse::<NodeAddress>(), Err(AddressError), "{bad}");
        }
    }
}
