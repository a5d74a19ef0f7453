//! Notices a firewall of this machine that closes a TCP port, and names the command that opens the
//! port. It changes no firewall.

mod firewalld;
mod iptables;
mod nftables;
mod ports;
mod ufw;

use std::net::IpAddr;
use std::path::Path;

use jeton_core::os::input;
use jeton_openvpn::server::IpFamily;

use super::program::output;

const NOT_SAVED: &str = "That lasts until the rules are loaded again: add it to their file, too.";

/// A firewall that closes a port.
#[derive(Eq, PartialEq)]
struct ClosedPort {
    firewall: &'static str,
    remedy: String,
}

/// Returns what to do about each firewall that keeps the internet from `port` of `host`.
pub(super) fn remedies(host: &str, port: u16) -> Vec<String> {
    let read = |file: &str| input::text(Path::new(file), input::LIST_MAX).unwrap_or_default();
    let ipv4_routes = read("/proc/net/route");
    let ipv6_routes = read("/proc/net/ipv6_route");
    let ipv4 = (IpFamily::V4, ipv4_uplink(&ipv4_routes));
    let ipv6 = (IpFamily::V6, ipv6_uplink(&ipv6_routes));
    let families = match (host.parse(), ipv6) {
        (Ok(IpAddr::V4(_)), _) | (Err(_), (_, None)) => vec![ipv4],
        (Ok(IpAddr::V6(_)), _) => vec![ipv6],
        (Err(_), (_, Some(_))) => vec![ipv4, ipv6],
    };

    let mut seen = Vec::new();
    let mut paragraphs = Vec::new();
    for (family, uplink) in families {
        let scope = if family == IpFamily::V6 { "For IPv6, " } else { "" };
        for closed in closing(family, uplink, port) {
            if !seen.contains(&closed) {
                let ClosedPort { firewall, remedy } = &closed;
                paragraphs.push(format!("{scope}{firewall} closes TCP port {port}: {remedy}"));
                seen.push(closed);
            }
        }
    }
    paragraphs
}

/// Returns the firewalls that close `port` on the interface `uplink`.
fn closing(family: IpFamily, uplink: Option<&str>, port: u16) -> Vec<ClosedPort> {
    if let Some(status) = output("ufw", &["status", "verbose"])
        && status.contains("Status: active")
    {
        let command = ufw::opening_command(&status, family, uplink, port);
        return Vec::from_iter(command.map(|remedy| ClosedPort { firewall: "ufw", remedy }));
    }
    if output("firewall-cmd", &["--state"]).is_some() {
        let command = firewalld::opening_command(family, uplink, port);
        return Vec::from_iter(command.map(|remedy| ClosedPort { firewall: "firewalld", remedy }));
    }

    // The kernel applies the rules of both, and neither program shows the rules of the other.
    let mut found = Vec::new();
    if let Some(rules) = output("nft", &["--numeric-protocol", "list", "ruleset"])
        && let Some(chain) = nftables::closing_chain(&rules, family, port)
    {
        let remedy = format!("nft insert rule {chain} tcp dport {port} accept\n{NOT_SAVED}");
        found.push(ClosedPort { firewall: "nftables", remedy });
    }

    // Older systems have the legacy program under the plain name. On newer systems that name shows
    // rules of nftables, even if `nft` is not installed.
    let plain = if family == IpFamily::V6 { "ip6tables" } else { "iptables" };
    let mut programs = vec![format!("{plain}-legacy")];
    if found.is_empty() {
        programs.push(plain.to_owned());
    }
    let closes = |program: &&String| {
        output(&format!("{program}-save"), &[])
            .is_some_and(|saved| iptables::closes(&saved, uplink, port))
    };
    if let Some(program) = programs.iter().find(closes) {
        let remedy = format!("{program} -I INPUT -p tcp --dport {port} -j ACCEPT\n{NOT_SAVED}");
        found.push(ClosedPort { firewall: "iptables", remedy });
    }
    found
}

/// Returns the interface of the default route. Source: `fib_route_seq_show` of Linux.
fn ipv4_uplink(routes: &str) -> Option<&str> {
    routes.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [name, "00000000", _, _, _, _, _, "00000000", ..] => Some(name),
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
    use super::*;

    #[test]
    fn takes_the_interface_of_the_default_route() {
        let ipv4 = "tun0 00000000 0 0 0 0 0 00000080 0\nlan 0000000A 0 0 0 0 0 00000000 0\n\
                    wan 00000000 0 0 0 0 0 00000000 0\n";
        assert_eq!(ipv4_uplink(ipv4), Some("wan"));
        assert_eq!(ipv6_uplink("0 40 0 lan\n0 00 0 lo\n0 00 0 wan\n"), Some("wan"));
    }
}
