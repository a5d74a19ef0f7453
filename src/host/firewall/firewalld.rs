//! Asks firewalld about a port.

use std::str::SplitWhitespace;

use jeton_openvpn::server::IpFamily;

use super::access::{ClientSources, PortAccess, PortClients, is_one_address};
use super::ports;
use super::rule::FirewallRule;
use crate::host::program::output;

/// The parts that limit a rich rule to some of a source's packets. Source: firewalld.richlanguage(5).
const RULE_ELEMENTS: [&str; 5] =
    [" service ", " port ", " protocol ", " icmp-type ", " source-port "];

/// Returns the name and the rules of the zone of the interface `uplink`.
pub(super) fn read_zone(uplink: Option<&str>) -> Option<(String, String)> {
    let zone = uplink.and_then(|name| output("firewall-cmd", &["--get-zone-of-interface", name]));
    let zone = zone.or_else(|| output("firewall-cmd", &["--get-default-zone"]))?;
    let rules = output("firewall-cmd", &["--zone", zone.trim(), "--list-all"])?;
    Some((zone.trim().to_owned(), rules))
}

/// Returns the rules of each zone that is bound to sources, such as `trusted`. For packets from those
/// sources, they take precedence over the zone of the interface.
pub(super) fn read_source_zones() -> Vec<String> {
    let active = output("firewall-cmd", &["--get-active-zones"]).unwrap_or_default();
    let zones = zones_with_sources(&active).into_iter();
    zones.filter_map(|zone| output("firewall-cmd", &["--zone", zone, "--list-all"])).collect()
}

/// Parses the output of `--get-active-zones`, where indented bindings follow each zone's name.
fn zones_with_sources(active: &str) -> Vec<&str> {
    let (mut zone, mut zones) = (None, Vec::new());
    for line in active.lines() {
        if !line.starts_with(' ') {
            zone = line.split_whitespace().next();
        } else if line.trim_start().starts_with("sources:") {
            zones.extend(zone);
        }
    }
    zones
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

/// Returns which of the `sources` can reach `port`, through a rich rule among the uplink's `rules`, or
/// through one of the zones that are chosen `by_source`.
pub(super) fn access(
    rules: &str,
    by_source: &[String],
    sources: ClientSources<'_>,
    port: u16,
) -> PortAccess {
    let are_known = sources.clients == PortClients::KnownMachines;
    let may_be_clients = |network: &str| are_known || !is_one_address(network);
    let mut access = PortAccess::Nobody;
    for rule in rules.lines().filter(|rule| rule.contains(" source ")) {
        let source =
            quoted_value(rule, " source address=").or_else(|| quoted_value(rule, " source mac="));
        if source.is_some_and(|network| !sources.may_be_in(network)) {
            continue;
        }
        let opens_all = rich_rule_opens_all(rule, sources.family, port);
        if rich_rule_opens(rule, sources.family, port) && (are_known || !opens_all) {
            return PortAccess::ChosenNetworks;
        }
        if opens_all && source.is_none_or(may_be_clients) {
            access = PortAccess::TrustedNetworks;
        }
    }
    for zone in by_source {
        let networks: Vec<_> =
            values(zone, "sources:").filter(|network| sources.may_be_in(network)).collect();
        if accepts_everything(zone) && networks.iter().copied().any(may_be_clients) {
            access = PortAccess::TrustedNetworks;
        } else if !networks.is_empty() && lists_port(zone, sources.family, port) {
            return PortAccess::ChosenNetworks;
        }
    }
    access
}

/// Returns the words after `name` in the rules of a `zone`.
fn values<'a>(zone: &'a str, name: &str) -> SplitWhitespace<'a> {
    zone.lines()
        .find_map(|line| line.trim().strip_prefix(name))
        .unwrap_or_default()
        .split_whitespace()
}

/// Returns the text between the quotes after `key` in a rich `rule`.
fn quoted_value<'a>(rule: &'a str, key: &str) -> Option<&'a str> {
    rule.split_once(key)?.1.split('"').nth(1)
}

fn accepts_everything(zone: &str) -> bool {
    values(zone, "target:").eq(["ACCEPT"])
}

fn is_open(zone: &str, family: IpFamily, port: u16) -> bool {
    accepts_everything(zone) || lists_port(zone, family, port)
}

fn lists_port(zone: &str, family: IpFamily, port: u16) -> bool {
    values(zone, "services:").any(|service| service_has(service, port))
        || values(zone, "ports:").any(|listed| ports::include(listed, port))
        || zone
            .lines()
            .any(|rule| !rule.contains(" source ") && rich_rule_opens(rule, family, port))
}

fn service_has(service: &str, port: u16) -> bool {
    matches!((service, port), ("https", 443) | ("http", 80))
}

/// Returns `true` if a rich `rule` opens `port` only because it opens every port.
fn rich_rule_opens_all(rule: &str, family: IpFamily, port: u16) -> bool {
    if quoted_value(rule, " port port=").is_some_and(ports::are_all) {
        return rich_rule_opens(rule, family, port);
    }
    rule.contains(" accept") && !RULE_ELEMENTS.iter().any(|element| rule.contains(element))
}

fn rich_rule_opens(rule: &str, family: IpFamily, port: u16) -> bool {
    let family = if family == IpFamily::V6 { "ipv6" } else { "ipv4" };
    if quoted_value(rule, " family=").is_some_and(|named| named != family) {
        return false;
    }

    let has_port = rule.contains("protocol=\"tcp\"")
        && quoted_value(rule, " port port=").is_some_and(|listed| ports::include(listed, port));
    let has_service =
        quoted_value(rule, " service name=").is_some_and(|service| service_has(service, port));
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

    #[test]
    fn finds_the_zones_that_are_bound_to_sources() {
        let active = "public (default)\n  interfaces: eth0\ntrusted\n  interfaces: lo\n  sources: 10.0.0.0/8\n";
        assert_eq!(zones_with_sources(active), ["trusted"]);
    }

    #[test]
    fn a_network_that_recipients_can_be_in_keeps_a_port_from_being_closed() {
        use PortAccess::{ChosenNetworks, Nobody, TrustedNetworks};
        let sources = ClientSources {
            clients: PortClients::Recipients,
            family: IpFamily::V4,
            tunnels: &[[10, 8, 0, 0].into()],
        };
        let lan = "rule family=\"ipv4\" source address=\"192.168.1.0/24\"";
        for (rule, expected) in [
            ("accept", TrustedNetworks),
            ("drop", Nobody),
            ("service name=\"ssh\" accept", Nobody),
            ("port port=\"443\" protocol=\"tcp\" accept", ChosenNetworks),
        ] {
            assert_eq!(access(&format!("{lan} {rule}"), &[], sources, 443), expected, "{rule}");
        }
        for (zone, expected) in [
            ("target: ACCEPT\nsources: 10.8.0.0/24 192.168.1.0/24", TrustedNetworks),
            ("target: ACCEPT\nsources: 10.8.0.0/24 fddd:1194::/64", Nobody),
            ("target: default\nsources: 192.168.1.0/24\nservices: ssh", Nobody),
            ("target: default\nsources: ipset:office\nservices: ssh https", ChosenNetworks),
        ] {
            assert_eq!(access("", &[zone.to_owned()], sources, 443), expected, "{zone}");
        }
    }

    #[test]
    fn one_address_counts_only_for_a_port_that_its_rule_names() {
        use PortAccess::{ChosenNetworks, Nobody, TrustedNetworks};
        let sources =
            ClientSources { clients: PortClients::Recipients, family: IpFamily::V4, tunnels: &[] };
        for (rule, expected) in [
            ("address='203.0.113.7' accept", Nobody),
            ("address='203.0.113.7/32' accept", Nobody),
            ("mac='02:00:5E:00:53:AF' accept", Nobody),
            ("address='203.0.113.7' port port='1-65535' protocol='tcp' accept", Nobody),
            ("NOT address='203.0.113.7' accept", TrustedNetworks),
            ("address='203.0.113.7' service name='https' accept", ChosenNetworks),
        ] {
            let rule = format!("rule family='ipv4' source {rule}").replace('\'', "\"");
            assert_eq!(access(&rule, &[], sources, 443), expected, "{rule}");
        }
        for (zone, expected) in [
            ("sources: 203.0.113.7 198.51.100.7/32", Nobody),
            ("sources: 203.0.113.7 2001:db8::/32", Nobody),
            ("sources: 203.0.113.7 192.168.1.0/24", TrustedNetworks),
            ("sources: 203.0.113.7\nports: 443/tcp", ChosenNetworks),
        ] {
            let zones = [format!("target: ACCEPT\n{zone}")];
            assert_eq!(access("", &zones, sources, 443), expected, "{zone}");
        }
    }
}
