//! Finds listeners that cannot have their address.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::FileTypeExt as _;

use jeton_core::os::durable;
use jeton_core::problem::{Problem, ProblemName};
use jeton_openvpn::server::{VpnListener, VpnProtocol, VpnServer};
use jeton_service::node::config::Config;
use jeton_service::node::opening;

use crate::host::network::ListeningSocket;

/// Returns the addresses at which the service listens, with their settings.
fn listeners(config: &Config) -> impl Iterator<Item = (&'static str, SocketAddr)> {
    let settings = [
        ("public.listen", Some(config.public.listen)),
        ("admin.listen", config.admin.listen),
        ("metrics.listen", config.metrics),
        ("cluster.listen", config.cluster.listener.as_ref().map(|listener| listener.listen)),
    ];
    settings.into_iter().filter_map(|(name, address)| Some((name, address?)))
}

/// Warns of each address that the service could not bind now, given the machine's `sockets`. It takes
/// no port and no socket away from a service that is running or starting.
pub(crate) fn unavailable(config: &Config, sockets: &[ListeningSocket]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (setting, address) in listeners(config) {
        let holder = sockets.iter().find(|it| collide(it.address, address) && !it.may_be_jeton());
        let (why, remedy) = if let Some(error) = opening::error_of_address(address.ip()) {
            (error.to_string(), "use an address that this machine has whenever jeton starts")
        } else if let Some(program) = holder.and_then(|socket| socket.program.as_ref()) {
            (format!("{program} listens there"), "choose another port, or stop that program")
        } else {
            continue;
        };
        let cause = format!("the service cannot start with `{setting}` at {address}: {why}");
        problems.push(
            Problem::warning(cause).named(ProblemName::ServiceCannotListen).with_remedy(remedy),
        );
    }
    problems.extend(unavailable_socket(config));
    problems
}

fn unavailable_socket(config: &Config) -> Option<Problem> {
    let path = &config.admin.socket;
    let dir = durable::parent(path);
    // systemd creates directories in /run at each start, and a missing ledger is an error of its own.
    let comes_later = dir.starts_with("/run") || dir == config.ledger.dir;
    let why = match path.symlink_metadata() {
        Ok(found) if !found.file_type().is_socket() => "another file has that name",
        Err(_) if !comes_later && matches!(dir.try_exists(), Ok(false)) => {
            "its directory is missing"
        }
        Ok(_) | Err(_) => return None,
    };
    let cause =
        format!("the service cannot start with `admin.socket` at {}: {why}", path.display());
    let remedy = "choose a new name in a directory of the user that runs jeton";
    Some(Problem::warning(cause).named(ProblemName::ServiceCannotListen).with_remedy(remedy))
}

/// Returns a fault for each listener that collides with an earlier listener.
pub(super) fn collisions(config: &Config) -> Vec<Problem> {
    let mut earlier = Vec::new();
    let mut faults = Vec::new();
    for (name, address) in listeners(config) {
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
    use crate::test_machine::Machine;

    #[test]
    fn warns_of_an_address_that_is_missing_or_taken_by_another_program() {
        let machine = Machine::new();
        machine.write("node/file", "");
        for (settings, holder, expected) in [
            ("listen = '127.0.0.1:9'", None, None),
            ("listen = '127.0.0.1:9'", Some("jeton"), None),
            ("listen = '127.0.0.1:10'", Some("nginx"), None),
            ("listen = '127.0.0.1:9'", Some("nginx"), Some("`admin.listen` at 127.0.0.1:9: nginx")),
            ("[metrics]\nlisten = '[ff02::1]:9'", None, Some("`metrics.listen` at [ff02::1]:9")),
            ("socket = 'new'", None, None),
            ("socket = '/run/missing/new'", None, None),
            ("socket = 'missing/new'", None, Some("directory is missing")),
            ("socket = 'file'", None, Some("another file")),
        ] {
            let (address, program) = (([0; 4], 9).into(), holder.map(str::to_owned));
            let sockets = [ListeningSocket { address, process: None, program }];
            let found = unavailable(&machine.config(&format!("[admin]\n{settings}")), &sockets);
            assert_eq!(found.len(), usize::from(expected.is_some()), "{settings}: {found:?}");
            assert!(
                found.iter().zip(expected).all(|(it, words)| it.cause.contains(words)),
                "{found:?}"
            );
        }
    }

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
