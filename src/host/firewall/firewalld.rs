//! Asks firewalld about a port.

use jeton_openvpn::server::IpFamily;

use super::ports;
use super::rule::FirewallRule;
use crate::host::program::output;

/// Returns the name and the rules of the zone of the interface `uplink`.
pub(super) fn read_zone(uplink: Option<&str>) -> Option<(String, String)> {
    let zone = uplink.and_then(|name| output("firewall-cmd", &["--get-zone-of-interface", name]));
    let zone = zone.or_else(|| output("firewall-cmd", &["--get-default-zone"]))?;
    let rules = output("firewall-cmd", &["--zone", zone.trim(), "--list-all"])?;
    Some((zone.trim().to_owned(), rules))
}

/// Returns the rule that opens `port`, if the `rules` of `zone` close it.
pub(super) fn opening_rule(
    zone: &str,
    rules: &str,
    family: IpFamily,
    port: u16,
) -> Option<FirewallRule> {
    let rule = FirewallRule::Firewalld { port, zone: zone.to_owned(), is_permanent: true };
    (!is_open(rules, family, port)).then_some(rule)
}

/// Returns `true` if `zone` will have `port` after the next reload.
pub(super) fn has_permanent_port(zone: &str, port: u16) -> bool {
    let listed = output("firewall-cmd", &["--permanent", "--zone", zone, "--list-ports"]);
    listed.unwrap_or_default().split_whitespace().any(|listed| ports::include(listed, port))
}

/// Returns `true` if one of the `rules` opens `port` for certain networks.
pub(super) fn allows_some_sources(rules: &str, port: u16) -> bool {
    rules.lines().any(|rule| rule.contains(" source ") && rich_rule_opens(rule, IpFamily::V4, port))
}

fn is_open(zone: &str, family: IpFamily, port: u16) -> bool {
    let values = |name| {
        let line = zone.lines().find_map(move |line| line.trim().strip_prefix(name));
        line.unwrap_or_default().split_whitespace()
    };
    values("target:").eq(["ACCEPT"])
        || values("services:").any(|service| service_has(service, port))
        || values("ports:").any(|listed| ports::include(listed, port))
        || zone
            .lines()
            .any(|rule| !rule.contains(" source ") && rich_rule_opens(rule, family, port))
}

fn service_has(service: &str, port: u16) -> bool {
    matches!((service, port), ("https", 443) | ("http", 80))
}

fn rich_rule_opens(rule: &str, family: IpFamily, port: u16) -> bool {
    let value = |key: &str| rule.split_once(key)?.1.split('"').next();
    let family = if family == IpFamily::V6 { "ipv6" } else { "ipv4" };
    if value(" family=\"").is_some_and(|named| named != family) {
        return false;
    }

    let has_port = rule.contains("protocol=\"tcp\"")
        && value(" port port=\"").is_some_and(|listed| ports::include(listed, port));
    let has_service = value(" service name=\"").is_some_and(|service| service_has(service, port));
    (has_port || has_service) && rule.contains(" accept")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_a_zone() {
        let zone = "  target: default\n  services: http ssh\n  ports: 443/udp 8000-9000/tcp\n";
        let open = [80, 443, 8443].map(|port| is_open(zone, IpFamily::V4, port));
        assert_eq!(open, [true, false, true]);
        assert!(is_open(&zone.replace("default", "ACCEPT"), IpFamily::V4, 443));
    }

    #[test]
    fn a_rich_rule_opens_only_its_family() {
        let rule = "rule family=\"ipv4\" service name=\"https\" accept";
        assert!(is_open(rule, IpFamily::V4, 443));
        assert!(!is_open(rule, IpFamily::V6, 443));
    }
}
