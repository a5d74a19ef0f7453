//! What this machine can know about where a host leads its users.

use std::net::{IpAddr, SocketAddr};

use jeton_core::os::address::is_own;

/// Whether a host leads users to this machine, judging by the addresses that it has here.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum LeadsHere {
    Yes,
    /// No address of the host belongs to this machine. A router may still forward a port here, which
    /// only an answer to a packet can show.
    No,
    /// The host is a name that resolves to a loopback address. `/etc/hosts` often maps a server's
    /// public name to 127.0.1.1 or 127.0.0.1, which hides the address that users get from DNS.
    CannotTell,
}

impl LeadsHere {
    /// Judges `host`, which has these `addresses` on a machine whose own addresses satisfy `is_own`.
    pub fn decide(host: &str, addresses: &[IpAddr], is_own: impl Fn(IpAddr) -> bool) -> Self {
        if is_loopback_host(host) {
            Self::Yes
        } else if addresses.iter().any(|address| address.to_canonical().is_loopback()) {
            Self::CannotTell
        } else if addresses.iter().any(|address| is_own(*address)) {
            Self::Yes
        } else {
            Self::No
        }
    }

    /// Judges `host`, which this machine has `resolved` to these addresses.
    pub fn find(host: &str, resolved: &[SocketAddr]) -> Self {
        Self::decide(host, &Vec::from_iter(resolved.iter().map(SocketAddr::ip)), is_own)
    }
}

/// Returns `true` for `localhost` and for a loopback address, which mean the same on every machine.
pub fn is_loopback_host(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|address| address.to_canonical().is_loopback())
}

/// Returns `true` if a packet to `address` stays on this machine.
pub(super) fn stays_here(address: SocketAddr) -> bool {
    // `localhost` has the address ::1 even where IPv6 is turned off, and `is_own` cannot find out.
    address.ip().is_loopback() || is_own(address.ip())
}

#[cfg(test)]
mod tests {
    use super::LeadsHere::{CannotTell, No, Yes};
    use super::*;

    const OWN: &str = "192.0.2.1";
    const OTHER: &str = "203.0.113.9";

    #[test]
    fn a_name_at_any_loopback_address_tells_nothing() {
        for (situation, host, addresses, expected) in [
            ("DNS", "vpn.test", &[OWN][..], Yes),
            ("two servers", "vpn.test", &[OTHER, OWN], Yes),
            ("a router, or the old server", "vpn.test", &[OTHER], No),
            ("no record", "vpn.test", &[], No),
            ("Debian", "vpn.test", &["127.0.1.1"], CannotTell),
            ("cloud-init", "vpn.test", &["127.0.0.1"], CannotTell),
            ("Red Hat", "vpn.test", &["::1", "127.0.0.1"], CannotTell),
            ("two lines in the hosts file", "vpn.test", &[OWN, "127.0.1.1"], CannotTell),
            ("a mapped address", "vpn.test", &["::ffff:127.0.1.1"], CannotTell),
            ("an own address", OWN, &[OWN], Yes),
            ("another address", OTHER, &[OTHER], No),
            ("stunnel", "127.0.0.1", &["127.0.0.1"], Yes),
            ("stunnel with IPv6", "::1", &["::1"], Yes),
            ("stunnel by name", "LocalHost", &["::1", "127.0.0.1"], Yes),
        ] {
            let addresses: Vec<_> = addresses.iter().map(|text| text.parse().unwrap()).collect();
            let found = LeadsHere::decide(host, &addresses, |address| OWN.parse() == Ok(address));
            assert_eq!(found, expected, "{situation}");
        }
    }
}
