//! Who can reach a port that is not open to everyone. Pure.

use std::net::IpAddr;

use jeton_openvpn::server::IpFamily;

/// Who can reach a port that a firewall does not open to everyone. The widest access is last.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum PortAccess {
    Nobody,
    /// Networks that may reach every port, which says nothing about the purpose of this one.
    TrustedNetworks,
    /// Networks for which the administrator has opened this port.
    ChosenNetworks,
}

/// The networks from which a recipient may come.
#[derive(Clone, Copy)]
pub(super) struct RecipientSources<'a> {
    pub(super) family: IpFamily,
    /// The first address of each network behind a tunnel.
    pub(super) tunnels: &'a [IpAddr],
}

impl RecipientSources<'_> {
    /// Returns `true` if recipients may be in `network`, such as `10.0.0.0/8`. Install scripts trust the
    /// VPN's own network, which nobody can enter without a profile.
    pub(super) fn may_be_in(self, network: &str) -> bool {
        let first = network.split('/').next().and_then(|address| address.parse::<IpAddr>().ok());
        first.is_none_or(|first| {
            first.is_ipv6() == (self.family == IpFamily::V6) && !self.tunnels.contains(&first)
        })
    }
}
