//! Chooses where an invited node listens for the other nodes, and where they connect to.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use jeton_core::failure::Failure;
use jeton_service::listeners::cluster::{JoinLine, NodeAddress};

/// Returns where to listen for the other nodes, and where they connect to.
pub(crate) fn choose_addresses(
    line: &JoinLine,
    listen: Option<SocketAddr>,
    address: Option<NodeAddress>,
) -> Result<(SocketAddr, NodeAddress), Failure> {
    let any = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), line.address.port());
    let own = || own_address(listen.unwrap_or(any), &line.address);
    let address = address.map_or_else(own, Ok)?;
    let listen = listen.unwrap_or_else(|| listener_for(&address, any));
    Ok((listen, address))
}

/// Returns the address for other nodes: that of `listen`, or else the local address of a connection
/// to the inviting node.
fn own_address(listen: SocketAddr, inviter: &NodeAddress) -> Result<NodeAddress, Failure> {
    let is_any = listen.ip().is_unspecified();
    let ip = if is_any { local_address(inviter.as_str()) } else { Some(listen.ip()) };
    let address = ip.map(|ip| SocketAddr::new(ip, listen.port()).to_string());
    address.and_then(|address| address.parse().ok()).ok_or_else(|| {
        Failure::say(
            "cannot determine the address at which other nodes reach this machine",
            "name it with --address HOST:PORT",
        )
    })
}

/// Returns `[::]` with the port of `any` if `address` is IPv6, or else `any`.
fn listener_for(address: &NodeAddress, any: SocketAddr) -> SocketAddr {
    let is_ipv6 = address.as_str().starts_with('[');
    if is_ipv6 { SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), any.port()) } else { any }
}

/// Returns the local address for connections to `inviter`. It sends nothing.
pub(crate) fn local_address(inviter: &str) -> Option<IpAddr> {
    let any = [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()];
    any.into_iter().find_map(|any| {
        let socket = UdpSocket::bind((any, 0)).ok()?;
        socket.connect(inviter).ok()?;
        Some(socket.local_addr().ok()?.ip())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listens_for_the_family_of_its_address() {
        let any = "0.0.0.0:7000".parse().unwrap();
        let listener = |address: &str| listener_for(&address.parse().unwrap(), any).to_string();
        assert_eq!(["[2001:db8::1]:1", "node:1"].map(listener), ["[::]:7000", "0.0.0.0:7000"]);
    }

    #[test]
    fn derives_the_address_from_the_listener() {
        let inviter: NodeAddress = "127.0.0.1:7443".parse().unwrap();
        for (listen, address) in [
            ("192.0.2.1:7000", "192.0.2.1:7000"),
            ("[2001:db8::1]:7000", "[2001:db8::1]:7000"),
            ("0.0.0.0:7000", "127.0.0.1:7000"),
        ] {
            let own = own_address(listen.parse().unwrap(), &inviter).unwrap();
            assert_eq!(own.to_string(), address);
        }
    }
}
