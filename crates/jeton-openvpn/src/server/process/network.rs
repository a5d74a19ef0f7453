//! How this machine reaches a process that has a network of its own.

use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::AsFd as _;
use std::path::Path;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::entry::{OWN_ENTRY, ServerProcess, read};

impl ServerProcess {
    /// Returns `None` if the process shares the network of this machine. Otherwise returns its IPv4
    /// addresses that this machine reaches without a router. A rootless container has none.
    pub(crate) fn own_network(&self) -> Option<Vec<IpAddr>> {
        if !self.has_own_namespace("net") {
            return None;
        }

        let routes = read(Path::new(OWN_ENTRY), "net/route");
        let ours = local_addresses(&read(Path::new(OWN_ENTRY), "net/fib_trie"));
        let mut addresses = self.addresses();
        addresses.retain(|address| !ours.contains(address) && is_on_link(&routes, *address));
        Some(addresses.into_iter().map(IpAddr::V4).collect())
    }

    /// Returns the IPv4 addresses in the network of the process, without loopback.
    pub fn addresses(&self) -> Vec<Ipv4Addr> {
        local_addresses(&read(&self.entry, "net/fib_trie"))
    }

    /// Returns the port of this machine that Docker's proxy forwards to `port` of the process. Of
    /// several ports, `port` itself wins.
    pub fn published_port(&self, protocol: &str, port: u16) -> Option<u16> {
        let addresses = self.addresses();
        let proxies = Self::all("docker-proxy").into_iter().filter(|proxy| proxy.user() == Some(0));
        proxies
            .filter_map(|proxy| proxied_port(&proxy.arguments(), protocol, &addresses, port))
            .min_by_key(|published| (*published != port, *published))
    }

    /// Calls `work` on a thread in the network of the process. Returns `None` without the capability
    /// `CAP_SYS_ADMIN`, which the packaged services lack.
    pub(crate) fn in_network<T: Send>(&self, work: impl FnOnce() -> T + Send) -> Option<T> {
        let namespace = std::fs::File::open(self.entry.join("ns/net")).ok()?;
        let enter_and_work = || {
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).ok()?;
            Some(work())
        };
        std::thread::scope(|scope| scope.spawn(enter_and_work).join().ok()?)
    }
}

/// Reads `/proc/net/fib_trie`, in which the kinds of route follow their address.
fn local_addresses(trie: &str) -> Vec<Ipv4Addr> {
    let mut addresses: Vec<Ipv4Addr> = trie
        .split("|-- ")
        .filter(|leaf| leaf.contains("/32 host LOCAL"))
        .filter_map(|leaf| leaf.lines().next()?.parse().ok())
        .collect();
    addresses.retain(|address| !address.is_loopback());
    addresses.sort_unstable();
    addresses.dedup();
    addresses
}

/// Returns `true` if `/proc/net/route` has a route to `address` that needs no gateway.
fn is_on_link(routes: &str, address: Ipv4Addr) -> bool {
    routes.lines().any(|line| {
        let column = |index| {
            u32::from_str_radix(line.split_whitespace().nth(index)?, 16).ok().map(u32::from_be)
        };
        matches!([1, 2, 7].map(column), [Some(network), Some(0), Some(mask @ 1..)]
            if address.to_bits() & mask == network)
    })
}

/// Returns the port of a `docker-proxy` with these `arguments`, if it forwards to `port`.
fn proxied_port(
    arguments: &[String],
    protocol: &str,
    addresses: &[Ipv4Addr],
    port: u16,
) -> Option<u16> {
    let value = |flag: &str| arguments.iter().skip_while(|word| *word != flag).nth(1);
    let is_target = value("-proto")? == protocol
        && addresses.contains(&value("-container-ip")?.parse().ok()?)
        && value("-container-port")?.parse() == Ok(port);
    if is_target { value("-host-port")?.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONTAINER: Ipv4Addr = Ipv4Addr::new(172, 17, 0, 2);

    #[test]
    fn lists_only_local_addresses() {
        let trie = "Main:\n |-- 127.0.0.1\n  /32 host LOCAL\n |-- 172.17.0.0\n  /16 link UNICAST\n \
                    |-- 172.17.0.2\n  /32 host LOCAL\nLocal:\n |-- 172.17.0.2\n  /32 host LOCAL\n";
        assert_eq!(local_addresses(trie), [CONTAINER]);
    }

    #[cfg(target_endian = "little")]
    #[test]
    fn an_address_behind_a_router_is_not_on_link() {
        for (route, expected) in [
            ("docker0 000011AC 00000000 0001 0 0 0 0000FFFF", true),
            ("docker1 000012AC 00000000 0001 0 0 0 0000FFFF", false),
            ("eth0 000011AC 010200C0 0003 0 0 0 0000FFFF", false),
            ("ppp0 00000000 00000000 0001 0 0 0 00000000", false),
        ] {
            assert_eq!(is_on_link(route, CONTAINER), expected, "{route}");
        }
    }

    #[test]
    fn takes_the_port_only_from_the_proxy_of_this_listener() {
        let line = "-proto udp -host-port 950 -container-ip 172.17.0.2 -container-port 1194";
        let words: Vec<_> = line.split(' ').map(str::to_owned).collect();
        assert_eq!(proxied_port(&words, "udp", &[CONTAINER], 1194), Some(950));
        assert_eq!(proxied_port(&words, "tcp", &[CONTAINER], 1194), None);
        assert_eq!(proxied_port(&words, "udp", &[CONTAINER], 1195), None);
        assert_eq!(proxied_port(&words, "udp", &[], 1194), None);
    }
}
