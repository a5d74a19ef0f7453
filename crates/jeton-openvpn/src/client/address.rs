//! The address to which a profile connects.

use std::fmt;

use jeton_core::profile::server::syntax::readable_options;
use serde::{Deserialize, Serialize};

use super::remote::remotes;
use crate::server::VpnProtocol;

/// The host, port and protocol of a `remote` line. It displays as `vpn.example.com, UDP 1194`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct VpnAddress {
    pub host: String,
    pub port: u16,
    pub protocol: VpnProtocol,
}

impl VpnAddress {
    /// Maximum number of addresses that jeton shows and checks.
    pub const LISTED_MAX: usize = 8;

    /// Returns the first [`Self::LISTED_MAX`] distinct addresses in a profile or a template.
    pub fn all_in(profile: &str) -> Vec<Self> {
        let mut addresses = Vec::new();
        Self::add_from(profile, &mut addresses);
        addresses
    }

    /// Appends the addresses in `profile` that `addresses` is missing, up to the same limit.
    pub(crate) fn add_from(profile: &str, addresses: &mut Vec<Self>) {
        for remote in remotes(&readable_options(profile)) {
            let Some(port) = remote.port else { continue };
            let address = Self { host: remote.host, port, protocol: remote.protocol };
            if addresses.len() < Self::LISTED_MAX && !addresses.contains(&address) {
                addresses.push(address);
            }
        }
    }
}

impl fmt::Display for VpnAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {} {}", self.host, self.protocol.to_string().to_uppercase(), self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_each_address_once_up_to_a_limit() {
        let found = VpnAddress::all_in("remote a\nremote b 443 tcp\nremote a 1194 udp\n");
        assert_eq!(
            Vec::from_iter(found.iter().map(ToString::to_string)),
            ["a, UDP 1194", "b, TCP 443"]
        );

        let many: Vec<_> = (1..20).map(|port| format!("remote a {port}\n")).collect();
        assert_eq!(VpnAddress::all_in(&many.concat()).len(), 8);
    }
}
