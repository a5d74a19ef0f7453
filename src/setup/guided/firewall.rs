//! Notices a firewall of this machine that closes a TCP port. It changes none.

use std::path::Path;

use super::systemd::output;
use crate::os::input;
use crate::text::shell;

/// Returns what to do about a firewall that closes `port` to the internet.
pub(super) fn closing(port: u16) -> Option<String> {
    let routes = input::text(Path::new("/proc/net/route"), input::LIST_MAX).unwrap_or_default();
    let outer = outer_interface(&routes);
    let (name, command) = if let Some(status) =
        output("ufw", &["status", "verbose"]).filter(|it| it.contains("Status: active"))
    {
        ("ufw", ufw_opening(&status, outer, port)?)
    } else if output("firewall-cmd", &["--state"]).is_some() {
        ("firewalld", firewalld_opening(outer, port)?)
    } else {
        let rules = output("nft", &["--numeric-protocol", "list", "ruleset"])?;
        let chain = closing_chain(&rules, port)?;
        let lasting = "That lasts until the rules are loaded again: add it to their file, too.";
        ("nftables", format!("nft insert rule {chain} tcp dport {port} accept\n{lasting}"))
    };
    Some(format!("{name} closes TCP port {port}: {command}"))
}

/// Returns the interface of the default route. Source: `fib_route_seq_show` of Linux.
fn outer_interface(routes: &str) -> Option<&str> {
    routes.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [name, "00000000", _, _, _, _, _, "00000000", ..] => Some(name),
        _ => None,
    })
}

/// Returns `true` if `ports`, such as `80,443` or `400-500`, has `port`.
fn covers(ports: &str, port: u16) -> bool {
    ports.split(',').any(|range| {
        let (first, last) = range.split_once(['-', ':']).unwrap_or((range, range));
        first
            .parse::<u16>()
            .ok()
            .zip(last.parse().ok())
            .is_some_and(|(first, last)| (first..=last).contains(&port))
    })
}

fn covers_tcp(word: &str, port: u16) -> bool {
    covers(word.strip_suffix("/tcp").unwrap_or(word), port)
}

/// Returns the command that opens `port` on the interface `outer`, if ufw closes it to IPv4. The
/// first rule for the port decides, or else the default.
fn ufw_opening(status: &str, outer: Option<&str>, port: u16) -> Option<String> {
    let applies = |to: &str| {
        let (to, on) = to.split_once(" on ").map_or((to, None), |(to, on)| (to, Some(on)));
        // An address may stand before the ports, and the name of an application after them.
        let mut words = to.split(" (").next().unwrap_or_default().split_whitespace();
        let is_for_port = words.any(|word| word == "Anywhere" || covers_tcp(word, port));
        is_for_port && (on.is_none() || outer.is_none() || on == outer)
    };
    let deciding = status.lines().find_map(|line| {
        let (rule, from) = line.split_once(" IN ")?;
        let (to, action) = rule.trim_end().rsplit_once(' ')?;
        let is_from_all = from.split('#').next().is_some_and(|from| from.trim() == "Anywhere");
        (is_from_all && applies(to.trim())).then(|| (to.trim(), action))
    });
    let own = format!("{port}/tcp");
    match deciding {
        Some((_, "ALLOW" | "LIMIT")) => None,
        None if status.contains("allow (incoming)") => None,
        // A new rule comes last, unless it replaces one for just this port.
        Some((to, _)) if to != own => Some(format!("ufw prepend allow {own}")),
        Some(_) | None => Some(format!("ufw allow {own}")),
    }
}

/// Returns the command that opens `port`, if the zone of the interface `outer` closes it.
fn firewalld_opening(outer: Option<&str>, port: u16) -> Option<String> {
    let zone = outer.and_then(|name| output("firewall-cmd", &["--get-zone-of-interface", name]));
    let zone = zone.or_else(|| output("firewall-cmd", &["--get-default-zone"]))?;
    let rules = output("firewall-cmd", &["--zone", zone.trim(), "--list-all"])?;
    // A reload would drop the rules that others have added at run time.
    let add =
        format!("firewall-cmd {} --add-port={port}/tcp", shell::option("--zone", zone.trim()));
    firewalld_closes(&rules, port).then(|| format!("{add} && {add} --permanent"))
}

fn firewalld_closes(zone: &str, port: u16) -> bool {
    let words = |name| {
        let line = zone.lines().find_map(move |line| line.trim().strip_prefix(name));
        line.unwrap_or_default().split_whitespace()
    };
    let is_service = |name: &str| [("https", 443), ("http", 80)].contains(&(name, port));
    let is_opening = |rule: &str| {
        let value = |key: &str| rule.split_once(key)?.1.split('"').next();
        let has_port = rule.contains("protocol=\"tcp\"")
            && value(" port port=\"").is_some_and(|ports| covers(ports, port));
        let has_service = value(" service name=\"").is_some_and(is_service);
        (has_port || has_service) && rule.contains(" accept") && !rule.contains(" source ")
    };
    let is_open = words("target:").eq(["ACCEPT"])
        || words("services:").any(is_service)
        || words("ports:").any(|word| covers_tcp(word, port))
        || zone.lines().any(is_opening);
    !is_open
}

/// Returns the family, table and name of a chain that drops what comes in, unless a rule of its table
/// accepts the port.
fn closing_chain(ruleset: &str, port: u16) -> Option<String> {
    let accepts = |rule: &str| {
        let Some((before, ports)) = rule.split_once(" dport ") else { return false };
        let ports = match ports.strip_prefix('{') {
            Some(set) => set.split('}').next().unwrap_or_default().replace(' ', ""),
            None => ports.split(' ').next().unwrap_or_default().to_owned(),
        };
        !before.ends_with("udp") && rule.contains(" accept") && covers(&ports, port)
    };
    let ends_all = |rule: &str| {
        let mut words = rule.split_whitespace();
        let is_count = |word: &str| {
            ["counter", "packets", "bytes"].contains(&word) || word.parse::<u64>().is_ok()
        };
        words.find(|word| !is_count(word)).is_some_and(|word| ["drop", "reject"].contains(&word))
    };
    let name = |block: &str| block.split(" {").next().map(str::to_owned);
    let ruleset = format!("\n{ruleset}");
    let mut tables = ruleset.split("\ntable ").skip(1).filter(|table| !table.lines().any(accepts));
    tables.find_map(|table| {
        let mut chains =
            table.split("\tchain ").skip(1).filter(|chain| chain.contains("hook input"));
        let chain =
            chains.find(|chain| chain.contains("policy drop") || chain.lines().any(ends_all))?;
        Some(format!("{} {}", name(table)?, name(chain)?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_status_of_ufw() {
        let status = "Status: active\nDefault: deny (incoming), allow (outgoing)\n\n\
             22/tcp                     LIMIT IN    Anywhere\n\
             80,443/tcp (Nginx Full)    ALLOW IN    Anywhere\n\
             1194/udp                   ALLOW IN    Anywhere\n\
             8443                       ALLOW IN    10.0.0.0/8\n\
             9000:9100/tcp              DENY IN     Anywhere\n";
        let ports = [22, 443, 1194, 8443, 9001];
        let closed = |status: &str| ports.map(|port| ufw_opening(status, None, port).is_some());
        assert_eq!(closed(status), [false, false, true, true, true]);
        assert_eq!(
            closed(&status.replace("deny (in", "allow (in")),
            [false, false, false, false, true]
        );
    }

    #[test]
    fn reads_a_zone_of_firewalld() {
        let zone = "public (active)\n  target: default\n  services: http ssh\n  ports: 443/udp 8000-9000/tcp\n";
        assert_eq!([80, 443, 8443].map(|port| firewalld_closes(zone, port)), [false, true, false]);
        assert!(!firewalld_closes(&zone.replace("default", "ACCEPT"), 443));
    }

    #[test]
    fn reads_the_rules_of_nftables() {
        let rules = "table inet filter {\n\tchain input {\n\t\ttype filter hook input priority filter; \
             policy accept;\n\t\ttcp dport { 22, 80 } accept\n\t\tudp dport 443 accept\n\t\t\
             counter packets 1 bytes 60 reject with icmpx port-unreachable\n\t}\n}\n";
        assert_eq!(closing_chain(rules, 443).as_deref(), Some("inet filter input"));
        assert_eq!(closing_chain(rules, 80), None);
        assert_eq!(closing_chain(&rules.replace("counter", "tcp dport 25 counter"), 443), None);
    }
}
