//! Finds listeners that cannot both have their address.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use jeton_core::problem::Problem;
use jeton_openvpn::server::{VpnListener, VpnProtocol, VpnServer};
use jeton_service::node::config::Config;

/// Returns a fault for each listener that collides with an earlier listener.
pub(super) fn collisions(config: &Config) -> Vec<Problem> {
    let settings = [
        ("public.listen", Some(config.public.listen)),
        ("admin.listen", config.admin.listen),
        ("metrics.listen", config.metrics),
        ("cluster.listen", config.cluster.listener.as_ref().map(|listener| listener.listen)),
    ];

    let mut earlier = Vec::new();
    let mut faults = Vec::new();
    for (name, address) in settings {
        let Some(address) = address else { continue };
        if let Some((other, _)) = earlier.iter().find(|(_, taken)| collide(address, *taken)) {
            let port = address.port();
            faults.push(Problem::fault(format!("`{name}` and `{other}` both use port {port}")));
        }
        earlier.push((name, address));
    }
    faults
}

/// Returns `true` if two sockets cannot both listen at these addresses.
pub(crate) fn collide(one: SocketAddr, other: SocketAddr) -> bool {
    // For port 0, the system chooses a free port.
    let is_same_port = one.port() == other.port() && one.port() != 0;
    is_same_port && (covers(one.ip(), other.ip()) || covers(other.ip(), one.ip()))
}

/// Returns `true` if a socket at `bound` gets the connections to `address`. `[::]` includes IPv4.
fn covers(bound: IpAddr, address: IpAddr) -> bool {
    let bound = bound.to_canonical();
    let address = address.to_canonical();
    bound == address || bound.is_unspecified() && (bound.is_ipv6() || address.is_ipv4())
}

/// Returns the TCP addresses of this machine that the configuration of `server` needs.
pub(crate) fn tcp_addresses(server: &VpnServer) -> impl Iterator<Item = SocketAddr> {
    let tcp = server.listeners.iter().filter(|listener| listener.protocol == VpnProtocol::Tcp);
    tcp.map(|listener: &VpnListener| {
        let ip = listener.local_address().filter(|_| !server.has_own_network);
        SocketAddr::new(ip.unwrap_or_else(|| Ipv6Addr::UNSPECIFIED.into()), listener.public_port())
    })
}

/// Returns `true` if `server` cannot start while another program listens at `address`.
pub(crate) fn is_needed_by(server: &VpnServer, address: SocketAddr) -> bool {
    // A container's port may be published under any number.
    let is_unknown = server.mounted_at.is_some()
        && server.listeners.iter().all(|listener| listener.published_port.is_none());
    !is_unknown && tcp_addresses(server).any(|own| collide(own, address))
}

#[cfg(test)]
mod tests {
    use jeton_service::node::config::Environment;

    use super::*;

    #[test]
    fn listeners_collide_only_on_a_shared_address() {
        for (public, other, faults) in [
            ("127.0.0.1:443", "127.0.0.1:443", 1),
            ("127.0.0.1:443", "127.0.0.2:443", 0),
            ("127.0.0.1:443", "127.0.0.1:444", 0),
            ("0.0.0.0:443", "127.0.0.2:443", 1),
            ("127.0.0.1:443", "0.0.0.0:443", 1),
            ("[::]:443", "127.0.0.2:443", 1),
            ("0.0.0.0:443", "[::1]:443", 0),
        ] {
            for section in ["[metrics]", "[cluster]\naddress = '192.0.2.1:443'"] {
                let text = format!("[public]\nlisten = '{public}'\n{section}\nlisten = '{other}'");
                let (config, _) = Config::parse(&text, &Environment::default(), "x".as_ref());
                assert_eq!(collisions(&config).len(), faults, "{text}");
            }
        }
    }
}
