//! Asks firewalld about a port.

use jeton_core::text::shell;
use jeton_openvpn::server::IpFamily;

use super::ports;
use crate::setup::guided::program::output;

/// Returns the command that opens `port`, if the zone of the interface `uplink` closes it.
pub(super) fn opening_command(family: IpFamily, uplink: Option<&str>, port: u16) -> Option<String> {
    let zone = uplink.and_then(|name| output("firewall-cmd", &["--get-zone-of-interface", name]));
    let zone = zone.or_else(|| output("firewall-cmd", &["--get-default-zone"]))?;
    let rules = output("firewall-cmd", &["--zone", zone.trim(), "--list-all"])?;
    if is_open(&rules, family, port) {
        return None;
    }

    // A reload would drop the rules that other programs have added at run time.
    let zone = shell::option("--zone", zone.trim());
    let add = format!("firewall-cmd {zone} --add-port={port}/tcp");
    Some(format!("{add} && {add} --permanent"))
}

fn is_open(zone: &str, family: IpFamily, port: u16) -> bool {
    let values = |name| {
        let line = zone.lines().find_map(move |line| line.trim().strip_prefix(name));
        line.unwrap_or_default().split_whitespace()
    };
    values("target:").eq(["ACCEPT"])
        || values("services:").any(|service| service_has(service, port))
        || values("ports:").any(|listed| ports::include(listed, port))
        || zone.lines().any(|rule| rich_rule_opens(rule, family, port))
}

fn service_has(service: &str, port: u16) -> bool {
    matches!((service, port), ("https", 443) | ("http", 80))
}

fn rich_rule_opens(rule: &str, family: IpFamily, port: u16) -> bool {
    let value = |key: &str| rule.split_once(key)?.1.split('"').next();
    let family = if family == IpFamily::V6 { "ipv6" } else { "ipv4" };
    if rule.contains(" source ") || value(" family=\"").is_some_and(|named| named != family) {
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
