//! Notices a `local` line whose address the machine no longer has.

use std::io::ErrorKind;
use std::net::{IpAddr, UdpSocket};

use super::value::{VpnListener, VpnServer};

impl VpnServer {
    /// Returns an address in `local` to which this machine cannot bind, so that the server cannot
    /// start. Returns `None` for a server in a container, which has other addresses.
    pub fn missing_local_address(&self) -> Option<IpAddr> {
        if self.has_own_network {
            return None;
        }
        self.listeners.iter().filter_map(VpnListener::local_address).find(|address| {
            UdpSocket::bind((*address, 0))
                .is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable)
        })
    }
}
