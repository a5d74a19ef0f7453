//! Which IP addresses this machine has. Nothing here sends a packet, or needs a netlink socket, which
//! the service's unit forbids.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

/// Any port will do, because connecting a UDP socket only chooses a route.
const DISCARD_PORT: u16 = 9;

/// Returns `true` if `address` is known to be an address of this machine.
pub fn is_own(address: IpAddr) -> bool {
    has(address).unwrap_or(false)
}

/// Returns `true` if this machine is known not to have `address`.
pub fn is_foreign(address: IpAddr) -> bool {
    has(address).is_ok_and(|has| !has)
}

/// Returns the address from which this machine would send to `target`.
pub fn source_for(target: IpAddr) -> Option<IpAddr> {
    source_of(&unbound_socket(target).ok()?, target)
}

/// Returns whether this machine has `address`, or an error if this process cannot find out.
///
/// Binding alone would prove nothing, because load balancers often set `ip_nonlocal_bind`.
fn has(address: IpAddr) -> io::Result<bool> {
    let address = address.to_canonical();
    let unbound = unbound_socket(address)?;
    if address.is_loopback() || address.is_unspecified() {
        return Ok(true);
    }
    // Linux lets a socket bind to these, although they belong to no machine.
    if address.is_multicast() || address == Ipv4Addr::BROADCAST {
        return Ok(false);
    }
    let socket = match address {
        // For IPv6, the kernel prefers the target itself as the source: RFC 6724, rule 1.
        IpAddr::V6(_) => unbound,
        // For IPv4, it would choose the first address of the subnet, so the socket names its source.
        // Linux refuses to route from a foreign address, even where it allows binding to one.
        IpAddr::V4(_) => match UdpSocket::bind((address, 0)) {
            Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => return Ok(false),
            bound => bound?,
        },
    };
    Ok(source_of(&socket, address) == Some(address))
}

fn unbound_socket(target: IpAddr) -> io::Result<UdpSocket> {
    let any: IpAddr =
        if target.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    UdpSocket::bind((any, 0))
}

fn source_of(socket: &UdpSocket, target: IpAddr) -> Option<IpAddr> {
    socket.connect((target, DISCARD_PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_has_its_loopback_and_source_addresses_and_no_others() {
        let foreign = IpAddr::from([203, 0, 113, 201]);
        let loopback = ["127.0.0.1", "127.3.2.1", "::ffff:127.0.0.1", "0.0.0.0"];
        for own in loopback.map(|text| text.parse().unwrap()).into_iter().chain(source_for(foreign))
        {
            assert!(is_own(own) && !is_foreign(own), "{own}");
        }
        for other in [foreign, Ipv4Addr::BROADCAST.into(), [224, 0, 0, 1].into()] {
            assert!(is_foreign(other) && !is_own(other), "{other}");
        }
        assert!(!is_own("2001:db8::201".parse().unwrap()));
    }
}
