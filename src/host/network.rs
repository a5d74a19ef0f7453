//! Reads this machine's listening TCP sockets and default routes from `/proc`.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use jeton_core::os::address::{is_foreign, source_for};
use jeton_core::os::input;
use jeton_openvpn::probe::{LeadsHere, routes};
use jeton_openvpn::server::process::{parse_table_address, parse_table_ip};

use super::public_host::is_public;

/// The state of a listening socket in `/proc/net/tcp`.
const LISTENING: &str = "0A";

/// A listening TCP socket.
#[derive(Clone, Debug)]
pub(crate) struct ListeningSocket {
    pub(crate) address: SocketAddr,
    /// The directory of its process in `/proc`, if this user can see that process.
    pub(crate) process: Option<PathBuf>,
    pub(crate) program: Option<String>,
}

impl ListeningSocket {
    /// Returns `false` if the socket is known to belong to another program. With `jeton.socket`,
    /// systemd listens for jeton.
    pub(crate) fn may_be_jeton(&self) -> bool {
        self.program.as_ref().is_none_or(|name| {
            name.starts_with("jeton")
                || name == "systemd"
                || *name == name_of("/proc/self".as_ref())
        })
    }
}

fn read(file: impl AsRef<Path>) -> String {
    input::text(file.as_ref(), input::LIST_MAX).unwrap_or_default()
}

fn name_of(process: &Path) -> String {
    read(process.join("comm")).trim().escape_debug().to_string()
}

pub(crate) fn listening_sockets() -> Vec<ListeningSocket> {
    let table = read("/proc/net/tcp") + &read("/proc/net/tcp6");
    let mut unowned: Vec<_> = table.lines().filter_map(parse_listener).collect();
    let mut sockets = Vec::new();
    for process in fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path()) {
        if unowned.is_empty() {
            break;
        }
        let files = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
        for target in files.flat_map(|file| fs::read_link(file.path())) {
            for (address, _) in unowned.extract_if(.., |(_, link)| *link == target) {
                let program = Some(name_of(&process));
                sockets.push(ListeningSocket { address, process: Some(process.clone()), program });
            }
        }
    }
    for (address, _) in unowned {
        sockets.push(ListeningSocket { address, process: None, program: None });
    }
    sockets
}

/// Returns the address of a listening socket, and the target of the link to it in `/proc/PID/fd`.
fn parse_listener(line: &str) -> Option<(SocketAddr, PathBuf)> {
    let [_, local, _, LISTENING, _, _, _, _, _, inode, ..] =
        line.split_whitespace().collect::<Vec<_>>()[..]
    else {
        return None;
    };
    Some((parse_table_address(local)?, format!("socket:[{inode}]").into()))
}

/// Returns this machine's address in its local network, if `host` reaches it through NAT.
pub(crate) fn address_behind_nat(host: &str) -> Option<Ipv4Addr> {
    if host == "localhost" || host.contains(':') {
        return None;
    }
    let gateway = parse_table_ip(ipv4_default_route(&read("/proc/net/route"))?.1)?;
    let IpAddr::V4(local) = source_for(gateway)? else { return None };
    if local.is_loopback() || is_public(&local.to_string()) {
        return None;
    }

    // The name server of a home network often answers with the local address for a public name.
    if local.is_private() && is_public(host) && host.parse::<IpAddr>().is_err() {
        return Some(local);
    }
    let mut resolved = routes::resolve(host, 0);
    resolved.retain(SocketAddr::is_ipv4);
    (LeadsHere::find(host, &resolved) == LeadsHere::No).then_some(local)
}

/// Returns the address that this machine has instead of `old`; `None` if it has `old`.
pub(crate) fn address_instead_of(old: IpAddr) -> Option<IpAddr> {
    let new = source_for(old).filter(|new| is_foreign(old) && !new.is_loopback())?;
    let is_link_local = match new {
        IpAddr::V4(new) => new.is_link_local(),
        IpAddr::V6(new) => new.is_unicast_link_local(),
    };
    (!is_link_local).then_some(new)
}

/// Returns this machine's address on Docker's default bridge.
pub(crate) fn docker_bridge() -> Option<IpAddr> {
    source_for(first_host_on("docker0", &read("/proc/net/route"))?.into())
}

/// Returns the first address of the network on `interface`.
fn first_host_on(interface: &str, routes: &str) -> Option<Ipv4Addr> {
    let route = routes.lines().find(|line| line.split_whitespace().next() == Some(interface))?;
    let IpAddr::V4(network) = parse_table_ip(route.split_whitespace().nth(1)?)? else {
        return None;
    };
    Some(Ipv4Addr::from_bits(network.to_bits() | 1))
}

/// Returns the first address of each IPv4 network that is routed into a VPN's tunnel.
pub(crate) fn tunnel_networks() -> Vec<IpAddr> {
    networks_in_tunnels(&read("/proc/net/route"))
}

fn networks_in_tunnels(routes: &str) -> Vec<IpAddr> {
    let into_tunnels = routes.lines().filter(|route| route.starts_with("tun"));
    into_tunnels.filter_map(|route| parse_table_ip(route.split_whitespace().nth(1)?)).collect()
}

/// Returns the interfaces of the default routes for IPv4 and IPv6.
pub(crate) fn uplinks() -> (Option<String>, Option<String>) {
    let ipv4 = ipv4_default_route(&read("/proc/net/route")).map(|(name, _)| name.to_owned());
    (ipv4, ipv6_uplink(&read("/proc/net/ipv6_route")).map(str::to_owned))
}

/// Returns the interface and the gateway. Source: `fib_route_seq_show` of Linux.
fn ipv4_default_route(routes: &str) -> Option<(&str, &str)> {
    routes.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [name, "00000000", gateway, _, _, _, _, "00000000", ..] => Some((name, gateway)),
        _ => None,
    })
}

/// Returns the interface of the default route. The kernel's own route on `lo` rejects all packets.
fn ipv6_uplink(routes: &str) -> Option<&str> {
    routes.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, "00", .., name] if name != "lo" => Some(name),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn takes_the_interface_of_the_default_route() {
        let ipv4 = "tun0 00000000 0 0 0 0 0 00000080 0\nlan 0000000A 0 0 0 0 0 00000000 0\n\
                    wan 00000000 0101A8C0 0 0 0 0 00000000 0\n";
        assert_eq!(ipv4_default_route(ipv4), Some(("wan", "0101A8C0")));
        assert_eq!(first_host_on("lan", ipv4), Some(Ipv4Addr::new(10, 0, 0, 1)));
        assert_eq!(networks_in_tunnels(ipv4), [IpAddr::from([0; 4])]);
        assert_eq!(ipv6_uplink("0 40 0 lan\n0 00 0 lo\n0 00 0 wan\n"), Some("wan"));
    }

    #[test]
    fn finds_the_address_and_the_program_of_a_listener() {
        let own = fs::read_to_string("/proc/self/comm").unwrap();
        let ipv4 = TcpListener::bind("127.0.0.2:0").unwrap();
        for listener in [ipv4].into_iter().chain(TcpListener::bind("[::1]:0")) {
            let address = listener.local_addr().unwrap();
            let found = listening_sockets().into_iter().find(|socket| socket.address == address);
            assert_eq!(found.unwrap().program.as_deref(), Some(own.trim()));
        }
    }
}
