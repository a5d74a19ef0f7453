//! The pool from which a server gives IPv4 addresses to clients without a fixed address. Pure.
//!
//! OpenVPN does not compare the pool with `ifconfig-push`. If two clients get one address, the
//! later client gets the traffic of both.
//!
//! Source: `helper_client_server` in `helper.c` and `ifconfig_pool_init` in `pool.c` of OpenVPN.

use std::fmt;
use std::net::Ipv4Addr;

use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigLine, ConfigOption, readable_options};
use serde::{Deserialize, Serialize};

/// The fewest addresses of a moved pool. OpenVPN needs room for two clients, and `net30` gives
/// each client four addresses.
const MOVED_MIN: u32 = 8;

/// The lines that define the pool.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct AddressPool {
    source: PoolSource,
    /// `None` if the version decides: 2.6 has `net30`, and 2.7 has `subnet`.
    topology: Option<Topology>,
    /// Whether the server has `server-ipv6`, beside which OpenVPN refuses `nopool`.
    has_ipv6_helper: bool,
    /// The line of `source`.
    pub place: ConfigLine,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum PoolSource {
    Server { network: Ipv4Addr, netmask: Ipv4Addr },
    ServerBridge { gateway: Ipv4Addr, netmask: Ipv4Addr, range: AddressRange },
    IfconfigPool { range: AddressRange, netmask: Option<Ipv4Addr> },
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Topology {
    Net30,
    P2p,
    /// Also that of each `tap` device.
    Subnet,
}

/// The addresses from `first` to `last`, with both. It displays as `FIRST to LAST`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct AddressRange {
    first: Ipv4Addr,
    last: Ipv4Addr,
}

impl AddressRange {
    const fn new(first: u32, last: u32) -> Self {
        Self { first: Ipv4Addr::from_bits(first), last: Ipv4Addr::from_bits(last) }
    }

    /// Returns the number of addresses.
    const fn size(self) -> u32 {
        self.last.to_bits().saturating_add(1).saturating_sub(self.first.to_bits())
    }

    fn contains(self, address: Ipv4Addr) -> bool {
        (self.first..=self.last).contains(&address)
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.first, self.last)
    }
}

/// The `ifconfig-push` in a file of `client-config-dir`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct FixedAddress {
    /// The name of the file, which is a common name.
    pub(crate) name: String,
    pub address: Ipv4Addr,
    /// Whether the second argument is a netmask, and not the address of a peer.
    has_netmask: bool,
}

impl FixedAddress {
    /// Returns the address that the file `name` with this `text` gives to its client.
    pub(crate) fn parse(name: &str, text: &str) -> Option<Self> {
        let options = readable_options(text);
        let line = options.iter().rfind(|option| option.name() == "ifconfig-push")?;
        let has_netmask = line.arg(1)?.starts_with("255.");
        Some(Self { name: name.to_owned(), address: address(line, 0)?, has_netmask })
    }
}

/// A smaller pool without any fixed address.
#[derive(Debug, Eq, PartialEq)]
pub struct MovedPool {
    pub range: AddressRange,
    /// The number of clients that it has addresses for.
    pub clients: u32,
    /// The lines that override the line of the present pool.
    pub lines: Vec<String>,
}

/// Why no line can move a pool.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub enum PoolObstacle {
    #[error("the fixed addresses leave no room for a pool in its network")]
    NoRoom,
    #[error("OpenVPN does not start with both `server-ipv6` and `nopool`")]
    Ipv6Helper,
}

impl AddressPool {
    /// Returns the pool; `None` if the server has none, or if its line has no addresses.
    pub(super) fn read(list: &OptionList, is_tap: bool) -> Option<Self> {
        // A later line without `nopool` leaves that flag set.
        let has_no_pool = list.all(&["server"]).any(|line| line.arg(2) == Some("nopool"));
        let helper = list.last(&["server"]).filter(|_| !has_no_pool);
        let bridge = list.all(&["server-bridge"]).rfind(|line| line.arg(3).is_some());
        let line = helper.or(bridge).or_else(|| list.last(&["ifconfig-pool"]))?;

        let at = |index| address(line, index);
        let range = |index| Some(AddressRange { first: at(index)?, last: at(index + 1)? });
        let source = match line.name() {
            "server" => PoolSource::Server { network: at(0)?, netmask: at(1)? },
            "ifconfig-pool" => PoolSource::IfconfigPool { range: range(0)?, netmask: at(2) },
            _ => PoolSource::ServerBridge { gateway: at(0)?, netmask: at(1)?, range: range(2)? },
        };
        let topology = match list.last(&["topology"]).map(ConfigOption::value) {
            _ if is_tap => Some(Topology::Subnet),
            Some("net30") => Some(Topology::Net30),
            Some("p2p") => Some(Topology::P2p),
            named => named.map(|_| Topology::Subnet),
        };
        let has_ipv6_helper = list.last(&["server-ipv6"]).is_some();
        Some(Self { source, topology, has_ipv6_helper, place: line.place.clone() })
    }

    /// Returns the name of the option that defines the pool.
    pub const fn option(&self) -> &'static str {
        match self.source {
            PoolSource::Server { .. } => "server",
            PoolSource::ServerBridge { .. } => "server-bridge",
            PoolSource::IfconfigPool { .. } => "ifconfig-pool",
        }
    }

    /// Returns the topology. Without that option, the `fixed` addresses show which one is in use.
    fn topology(&self, fixed: &[FixedAddress]) -> Topology {
        let has_netmask = fixed.iter().any(|fixed| fixed.has_netmask);
        self.topology.unwrap_or(if has_netmask { Topology::Subnet } else { Topology::Net30 })
    }

    /// Returns all addresses that the pool uses on a server with these `fixed` addresses.
    pub(crate) fn range(&self, fixed: &[FixedAddress]) -> AddressRange {
        let topology = self.topology(fixed);
        let (first, last) = match self.source {
            PoolSource::ServerBridge { range, .. } | PoolSource::IfconfigPool { range, .. } => {
                (range.first.to_bits(), range.last.to_bits())
            }
            PoolSource::Server { network, netmask } => {
                let (below, above) = match (topology, netmask.to_bits().count_ones()) {
                    (Topology::Subnet, _) => (2, 1),
                    (Topology::Net30 | Topology::P2p, 29) => (4, 0),
                    (Topology::Net30 | Topology::P2p, _) => (4, 4),
                };
                let broadcast = (network | !netmask).to_bits();
                (network.to_bits().saturating_add(below), broadcast.saturating_sub(above))
            }
        };
        let spare = spare_bits(topology);
        AddressRange::new(first & !spare, last | spare)
    }

    /// Returns those of the `fixed` addresses that the pool can give to another client.
    pub fn overlap<'a>(&self, fixed: &'a [FixedAddress]) -> Vec<&'a FixedAddress> {
        let range = self.range(fixed);
        fixed.iter().filter(|fixed| range.contains(fixed.address)).collect()
    }

    /// Returns the address that an installer which counts upward gives to its first user.
    pub fn first_fixed_address(&self) -> Option<FixedAddress> {
        let PoolSource::Server { network, .. } = self.source else { return None };
        let address = Ipv4Addr::from_bits(network.to_bits().checked_add(2)?);
        Some(FixedAddress { name: String::new(), address, has_netmask: true })
    }

    /// Returns the pool in the widest gap between the `fixed` addresses. It stays within the present
    /// pool, so routes and firewall rules still apply.
    pub fn moved(&self, fixed: &[FixedAddress]) -> Result<MovedPool, PoolObstacle> {
        let whole = self.range(fixed);
        let spare = spare_bits(self.topology(fixed));
        let taken = self.overlap(fixed).into_iter().map(|fixed| fixed.address.to_bits());
        let mut range = widest_gap(whole, taken.collect(), spare);
        if range.size() < MOVED_MIN {
            return Err(PoolObstacle::NoRoom);
        }
        // Fixed addresses are counted upward, so half of the gap is left for further ones.
        if range.first != whole.first && range.size() >= 2 * MOVED_MIN {
            let first = (range.first.to_bits() + (range.size() - 1) / 2) & !spare;
            range.first = Ipv4Addr::from_bits(first);
        }

        let AddressRange { first, last } = range;
        let pool = format!("ifconfig-pool {first} {last}");
        let lines = match self.source {
            PoolSource::Server { .. } if self.has_ipv6_helper => {
                return Err(PoolObstacle::Ipv6Helper);
            }
            PoolSource::Server { network, netmask } => {
                vec![format!("server {network} {netmask} nopool"), pool]
            }
            PoolSource::ServerBridge { gateway, netmask, .. } => {
                vec![format!("server-bridge {gateway} {netmask} {first} {last}")]
            }
            PoolSource::IfconfigPool { netmask: Some(mask), .. } => vec![format!("{pool} {mask}")],
            PoolSource::IfconfigPool { netmask: None, .. } => vec![pool],
        };
        Ok(MovedPool { range, clients: range.size() / (spare + 1), lines })
    }
}

/// Returns the low bits in which the addresses of one client differ.
const fn spare_bits(topology: Topology) -> u32 {
    match topology {
        Topology::Net30 => 3,
        Topology::P2p | Topology::Subnet => 0,
    }
}

/// Returns the longest part of `whole` that has no address of the clients at `taken`.
fn widest_gap(whole: AddressRange, mut taken: Vec<u32>, spare: u32) -> AddressRange {
    taken.sort_unstable();
    let mut gaps = Vec::new();
    let mut first = whole.first.to_bits();
    for address in taken {
        gaps.push(AddressRange::new(first, (address & !spare).saturating_sub(1)));
        first = (address | spare).saturating_add(1);
    }
    gaps.push(AddressRange::new(first, whole.last.to_bits()));
    gaps.into_iter().max_by_key(|gap| gap.size()).unwrap_or(whole)
}

fn address(line: &ConfigOption, index: usize) -> Option<Ipv4Addr> {
    line.arg(index)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    const SERVER: &str = "server 10.8.0.0 255.255.255.0";

    /// Reads lines in which `; ` is a line end, and `SERVER` stands for the usual line.
    fn pool(lines: &str) -> Option<AddressPool> {
        let options = readable_options(&lines.replace("SERVER", SERVER).replace("; ", "\n"));
        let list = OptionList { options, files: Vec::new(), directory: PathBuf::new() };
        AddressPool::read(&list, lines.contains("dev tap"))
    }

    /// Returns fixed addresses in 10.8.0.0/24, each with a netmask or else with a peer.
    fn fixed(hosts: &[u8], has_netmask: bool) -> Vec<FixedAddress> {
        let second = if has_netmask { "255.255.255.0" } else { "10.8.0.1" };
        let text = |host| format!("ifconfig-push 10.8.0.{host} {second}");
        hosts.iter().map(|host| FixedAddress::parse("olga", &text(host)).unwrap()).collect()
    }

    #[test]
    fn finds_the_fixed_addresses_that_the_pool_gives_away() {
        let hosts = [2, 5, 99, 101, 249, 253];
        for (lines, has_netmask, expected) in [
            ("SERVER; topology subnet", true, &hosts[..]),
            ("SERVER; topology net30", false, &[5, 99, 101, 249]),
            ("SERVER; topology p2p", false, &[5, 99, 101, 249]),
            ("SERVER; dev tap; topology net30", true, &hosts),
            ("SERVER", true, &hosts),
            ("SERVER", false, &[5, 99, 101, 249]),
            ("server 10.8.1.0 255.255.255.0", true, &[]),
            ("server 10.8.0.0 255.255.255.248", false, &[5]),
            ("SERVER nopool; ifconfig-pool 10.8.0.102 10.8.0.248", true, &[]),
            ("SERVER nopool; ifconfig-pool 10.8.0.102 10.8.0.248", false, &[101, 249]),
            ("SERVER nopool; SERVER; ifconfig-pool 10.8.0.99 10.8.0.100", true, &[99]),
            ("dev tap; server-bridge 10.8.0.1 255.255.255.0 10.8.0.50 10.8.0.100", true, &[99]),
        ] {
            let fixed = fixed(&hosts, has_netmask);
            let overlap = pool(lines).unwrap().overlap(&fixed);
            let found: Vec<_> = overlap.iter().map(|fixed| fixed.address.octets()[3]).collect();
            assert_eq!(found, expected, "{lines}");
        }
        for lines in ["SERVER nopool", "server-bridge", "server-ipv6 fd00::/64", "server a b"] {
            assert_eq!(pool(lines), None, "{lines}");
        }
    }

    #[test]
    fn reads_the_last_address_of_a_file() {
        for (text, expected) in [
            ("ifconfig-push 10.8.0.2 255.255.255.0", Some("10.8.0.2")),
            ("ifconfig-push 10.8.0.2 x\r\n --ifconfig-push \"10.8.0.3\" x\r\n", Some("10.8.0.3")),
            ("# ifconfig-push 10.8.0.2 255.255.255.0\ndisable", None),
            ("ifconfig-push 10.8.0.2", None),
        ] {
            let found = FixedAddress::parse("olga", text).map(|fixed| fixed.address.to_string());
            assert_eq!(found.as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn moves_the_pool_into_the_widest_gap() {
        let bridge = "dev tap; server-bridge 10.8.0.1 255.255.255.0 10.8.0.50 10.8.0.100";
        let own = "SERVER nopool; ifconfig-pool 10.8.0.10 10.8.0.20 255.255.255.0";
        for (lines, hosts, has_netmask, last_line, clients) in [
            ("SERVER", &[2][..], true, "ifconfig-pool 10.8.0.128 10.8.0.254", 127),
            ("SERVER", &[200, 250], true, "ifconfig-pool 10.8.0.2 10.8.0.199", 198),
            ("SERVER", &[9, 5], false, "ifconfig-pool 10.8.0.128 10.8.0.251", 31),
            ("SERVER", &[202], false, "ifconfig-pool 10.8.0.4 10.8.0.199", 49),
            (own, &[10], true, "ifconfig-pool 10.8.0.11 10.8.0.20 255.255.255.0", 10),
            (bridge, &[99], true, "server-bridge 10.8.0.1 255.255.255.0 10.8.0.50 10.8.0.98", 49),
        ] {
            let fixed = fixed(hosts, has_netmask);
            let moved = pool(lines).unwrap().moved(&fixed).unwrap();
            assert_eq!((moved.lines.last().unwrap().as_str(), moved.clients), (last_line, clients));

            let after = pool(&format!("{lines}; {}", moved.lines.join("; "))).unwrap();
            assert_eq!(after.range(&fixed), moved.range, "{lines}");
            assert!(after.overlap(&fixed).is_empty(), "{lines}");
        }
    }

    #[test]
    fn moves_no_pool_with_which_the_server_would_not_start() {
        let crowded: Vec<_> = (2..=254).step_by(8).collect();
        for (lines, hosts, obstacle) in [
            ("SERVER; server-ipv6 fd00::/64", &[2][..], PoolObstacle::Ipv6Helper),
            ("SERVER", &crowded, PoolObstacle::NoRoom),
            ("server 10.8.0.0 255.255.255.248", &[2], PoolObstacle::NoRoom),
        ] {
            assert_eq!(pool(lines).unwrap().moved(&fixed(hosts, true)), Err(obstacle), "{lines}");
        }
    }
}
