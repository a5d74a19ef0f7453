//! Notices a `local` line whose address the machine no longer has.

use std::net::IpAddr;

use jeton_core::os::address::is_foreign;

use super::value::{VpnListener, VpnServer};

impl VpnServer {
    /// Returns an address in `local` that this machine does not have, so that no client reaches the
    /// server. Returns `None` for a server in a container, which has other addresses.
    pub fn missing_local_address(&self) -> Option<IpAddr> {
        if self.has_own_network {
            return None;
        }
        self.listeners.iter().filter_map(VpnListener::local_address).find(|ip| is_foreign(*ip))
    }
}
