//! Who can reach a port that is not open to everyone. Pure.

use std::net::IpAddr;

use jeton_openvpn::server::IpFamily;
use jeton_service::node::config::Public;

/// Who can reach a port that a firewall does not open to everyone. The widest access is last.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum PortAccess {
    Nobody,
    /// Networks that may reach every port, which says nothing about the purpose of this one.
    TrustedNetworks,
    /// Networks for which the administrator has opened this port.
    ChosenNetworks,
}

/// Who connects to a port.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum PortClients {
    /// Anyone who has a link, or the ACME server. A rule that opens all ports to one address, or on
    /// another interface than the uplink, is not meant for them.
    Recipients,
    /// Other nodes or a load balancer, for which such a rule is the usual one.
    KnownMachines,
}

impl PortClients {
    /// Returns who connects to jeton's `public` listener. `is_own` knows this machine's addresses.
    pub(crate) fn of_listener(public: &Public, is_own: impl Fn(IpAddr) -> bool) -> Self {
        let is_this_machine = |address: IpAddr| {
            address.is_loopback() || (!address.is_unspecified() && is_own(address))
        };
        let mut proxies = public.trusted_proxies.iter();
        let has_balancer = proxies.any(|network| !is_this_machine(network.address()));
        if has_balancer && !public.listen.ip().is_loopback() {
            Self::KnownMachines
        } else {
            Self::Recipients
        }
    }
}

/// The networks from which the clients of a port may come.
#[derive(Clone, Copy)]
pub(super) struct ClientSources<'a> {
    pub(super) clients: PortClients,
    pub(super) family: IpFamily,
    /// The first address of each network behind a tunnel.
    pub(super) tunnels: &'a [IpAddr],
}

impl ClientSources<'_> {
    /// Returns `true` if clients may be in `network`, such as `10.0.0.0/8`. Install scripts trust the
    /// VPN's own network, which nobody can enter without a profile.
    pub(super) fn may_be_in(self, network: &str) -> bool {
        let first = network.split('/').next().and_then(|address| address.parse::<IpAddr>().ok());
        first.is_none_or(|first| {
            first.is_ipv6() == (self.family == IpFamily::V6) && !self.tunnels.contains(&first)
        })
    }
}

/// Returns `true` if `source` is one IP or MAC address, such as `203.0.113.7` or `203.0.113.7/32`.
///
/// A rule that opens all ports to one address is meant for the administrator's own computer, so it
/// is no sign that recipients can reach the links.
pub(super) fn is_one_address(source: &str) -> bool {
    let (address, mask) = source.split_once('/').map_or((source, None), |(a, b)| (a, Some(b)));
    match address.parse() {
        Ok(IpAddr::V4(_)) => matches!(mask, None | Some("32" | "255.255.255.255")),
        Ok(IpAddr::V6(_)) => matches!(mask, None | Some("128")),
        Err(_) => is_mac_address(source),
    }
}

fn is_mac_address(text: &str) -> bool {
    text.split(':').count() == 6 && text.split(':').all(|byte| u8::from_str_radix(byte, 16).is_ok())
}

/// Returns `true` if packets from the `uplink` match a rule for the interface with this `name`, which
/// may end with the firewall's `wildcard`. Without a known uplink, only internal interfaces do not.
pub(super) fn is_uplink(name: &str, wildcard: char, uplink: Option<&str>) -> bool {
    match (uplink, name.strip_suffix(wildcard)) {
        (None, _) => !["lo", "tun", "tap"].iter().any(|inner| name.starts_with(inner)),
        (Some(uplink), Some(prefix)) => uplink.starts_with(prefix),
        (Some(uplink), None) => uplink == name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_machines_connect_only_through_a_proxy_on_another_machine() {
        use PortClients::{KnownMachines, Recipients};
        for (listen, proxies, expected) in [
            ("0.0.0.0:443", "192.0.2.10", KnownMachines),
            ("[::]:443", "::1 2001:db8::/64", KnownMachines),
            ("0.0.0.0:443", "0.0.0.0/0", KnownMachines),
            ("0.0.0.0:443", "", Recipients),
            ("0.0.0.0:8080", "127.0.0.0/8 ::1", Recipients),
            ("0.0.0.0:8080", "192.0.2.1", Recipients),
            ("127.0.0.1:8080", "192.0.2.10", Recipients),
        ] {
            let public = Public {
                listen: listen.parse().unwrap(),
                tls_cert: None,
                tls_key: None,
                plain_http: false,
                trusted_proxies: proxies.split_whitespace().map(|it| it.parse().unwrap()).collect(),
                proxy_protocol: false,
                port_share_dir: None,
            };
            let is_own = |ip: IpAddr| ip.is_unspecified() || ip == IpAddr::from([192, 0, 2, 1]);
            assert_eq!(PortClients::of_listener(&public, is_own), expected, "{listen} {proxies}");
        }
    }

    #[test]
    fn knows_one_address_however_it_is_written() {
        let one = "203.0.113.7 203.0.113.7/32 203.0.113.7/255.255.255.255 2001:db8::7 \
                   2001:db8::7/128 02:00:5E:00:53:af";
        let more =
            "203.0.113.6/31 203.0.113.0/255.255.255.0 2001:db8::/32 ::/0 ipset:office @office";
        for (sources, expected) in [(one, true), (more, false)] {
            for source in sources.split(' ') {
                assert_eq!(is_one_address(source), expected, "{source}");
            }
        }
    }
}
