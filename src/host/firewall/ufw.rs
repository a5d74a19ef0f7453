//! Reads the output of `ufw status verbose`. Pure.

use jeton_openvpn::server::IpFamily;

use super::access::{ClientSources, PortAccess, PortClients, is_one_address};
use super::ports;
use super::rule::{FirewallRule, UfwPlace};

/// A rule for incoming packets.
struct UfwRule<'a> {
    /// An address, ports, or both.
    destination: &'a str,
    interface: Option<&'a str>,
    family: IpFamily,
    action: &'a str,
    /// The network from which packets must come; `None` for any.
    source: Option<&'a str>,
}

impl<'a> UfwRule<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let without_comment = line.split('#').next()?;
        let (rule, source) = without_comment.split_once(" IN ")?;
        let (to, action) = rule.trim_end().rsplit_once(' ')?;

        // Remarks such as `(v6)`, `(log)` and the name of an application stand in parentheses.
        let before_remarks = |text: &'a str| text.split(" (").next().unwrap_or_default().trim();
        let (destination, interface) = match to.split_once(" on ") {
            Some((destination, interface)) => (destination, Some(interface.trim())),
            None => (to, None),
        };
        Some(Self {
            destination: before_remarks(destination),
            interface,
            family: if source.contains("(v6)") { IpFamily::V6 } else { IpFamily::V4 },
            action,
            source: Some(before_remarks(source)).filter(|source| *source != "Anywhere"),
        })
    }

    fn allows(&self) -> bool {
        matches!(self.action, "ALLOW" | "LIMIT")
    }

    fn applies(&self, uplink: Option<&str>, port: u16) -> bool {
        let mut words = self.destination.split_whitespace();
        let has_port = words.any(|word| word == "Anywhere" || ports::include(word, port));
        has_port && (self.interface.is_none() || uplink.is_none() || self.interface == uplink)
    }

    fn is_for_all_ports(&self) -> bool {
        self.destination == "Anywhere" || self.destination.split_whitespace().any(ports::are_all)
    }
}

/// Returns which of the `sources` the rules for certain networks let reach `port`.
pub(super) fn access(
    status: &str,
    sources: ClientSources<'_>,
    uplink: Option<&str>,
    port: u16,
) -> PortAccess {
    let mut access = PortAccess::Nobody;
    for rule in status.lines().filter_map(UfwRule::parse).filter(UfwRule::allows) {
        let Some(source) = rule.source.filter(|source| sources.may_be_in(source)) else { continue };
        if sources.clients == PortClients::Recipients && rule.is_for_all_ports() {
            if rule.applies(uplink, port) && is_network_for_tcp(source) {
                access = PortAccess::TrustedNetworks;
            }
        } else if rule.destination == "Anywhere" {
            access = PortAccess::TrustedNetworks;
        } else if rule.applies(None, port) {
            return PortAccess::ChosenNetworks;
        }
    }
    access
}

/// Returns `true` if `source` admits TCP from several addresses. A rule without ports shows its
/// protocol there, as in `10.0.0.0/8/udp`.
fn is_network_for_tcp(source: &str) -> bool {
    let network = source.strip_suffix("/tcp").unwrap_or(source);
    let has_other_protocol =
        network.rsplit_once('/').is_some_and(|(_, end)| end.starts_with(char::is_alphabetic));
    !has_other_protocol && !is_one_address(network)
}

/// Returns the rule that opens `port` on the interface `uplink`, if ufw closes it. The first rule
/// for the port decides, or else the default.
pub(super) fn opening_rule(
    status: &str,
    family: IpFamily,
    uplink: Option<&str>,
    port: u16,
) -> Option<FirewallRule> {
    let mut rules = status.lines().filter_map(UfwRule::parse).filter(|rule| rule.source.is_none());
    let place = match rules.find(|rule| rule.family == family && rule.applies(uplink, port)) {
        Some(rule) if rule.allows() => return None,
        None if status.contains("allow (incoming)") => return None,
        None => UfwPlace::Last,
        Some(rule) if rule.destination != format!("{port}/tcp") || rule.interface.is_some() => {
            UfwPlace::First
        }
        Some(rule) if rule.action == "REJECT" => UfwPlace::ReplacesReject,
        Some(_) => UfwPlace::ReplacesDeny,
    };
    Some(FirewallRule::Ufw { port, place })
}

#[cfg(test)]
mod tests {
    use IpFamily::{V4, V6};

    use super::*;

    #[test]
    fn the_first_rule_for_the_port_decides() {
        let allow = Some("ufw allow 443/tcp");
        let prepend = Some("ufw prepend allow 443/tcp");
        for (rules, family, expected) in [
            ("443/tcp  LIMIT IN  Anywhere", V4, None),
            ("80,443/tcp (Nginx Full)  ALLOW IN  Anywhere", V4, None),
            ("443/tcp  ALLOW IN  Anywhere   (log)", V4, None),
            ("443/tcp  ALLOW IN  Anywhere   (log-all) # links", V4, None),
            ("443/tcp (v6) on wan  ALLOW IN  Anywhere (v6)  (log)", V6, None),
            ("443/tcp  ALLOW IN  Anywhere", V6, allow),
            ("443/tcp (v6)  ALLOW IN  Anywhere (v6)", V4, allow),
            ("443/udp  ALLOW IN  Anywhere", V4, allow),
            ("443  ALLOW IN  10.0.0.0/8", V4, allow),
            ("443/tcp on tun0  ALLOW IN  Anywhere", V4, allow),
            ("443/tcp  DENY IN  Anywhere", V4, allow),
            ("443/tcp on wan  DENY IN  Anywhere", V4, prepend),
            ("400:500/tcp  DENY IN  Anywhere  (log)\n443  ALLOW IN  Anywhere", V4, prepend),
            ("Default: allow (incoming)", V4, None),
            ("Default: allow (incoming)\n443  REJECT IN  Anywhere", V4, prepend),
        ] {
            let command =
                opening_rule(rules, family, Some("wan"), 443).map(|it| it.opening_command());
            assert_eq!(command.as_deref(), expected, "{rules}");
        }
    }

    #[test]
    fn a_network_that_recipients_can_be_in_keeps_a_port_from_being_closed() {
        use PortAccess::{ChosenNetworks, Nobody, TrustedNetworks};
        let sources = ClientSources {
            clients: PortClients::Recipients,
            family: V4,
            tunnels: &[[10, 8, 0, 0].into()],
        };
        for (rules, expected) in [
            ("22/tcp  ALLOW IN  Anywhere", Nobody),
            ("22/tcp  ALLOW IN  192.168.1.0/24", Nobody),
            ("Anywhere  DENY IN  192.168.1.0/24", Nobody),
            ("Anywhere  ALLOW IN  10.8.0.0/24", Nobody),
            ("Anywhere (v6)  ALLOW IN  2001:db8::/32", Nobody),
            ("Anywhere  ALLOW IN  192.168.1.0/24", TrustedNetworks),
            ("Anywhere  ALLOW IN  192.168.1.8/31   # office", TrustedNetworks),
            ("Anywhere  ALLOW IN  192.168.1.0/24/tcp", TrustedNetworks),
            ("Anywhere on wan  ALLOW IN  192.168.1.0/24", TrustedNetworks),
            ("Anywhere on lan  ALLOW IN  192.168.1.0/24", Nobody),
            ("Anywhere  ALLOW IN  192.168.1.0/24/udp", Nobody),
            ("Anywhere  ALLOW IN  192.168.1.9   # laptop", Nobody),
            ("Anywhere  ALLOW IN  192.168.1.9/tcp", Nobody),
            ("1:65535/tcp  ALLOW IN  192.168.1.9", Nobody),
            ("443/tcp  ALLOW IN  192.168.1.9", ChosenNetworks),
            ("443/tcp on lan  ALLOW IN  192.168.1.0/24", ChosenNetworks),
            ("443/tcp  ALLOW IN  10.0.0.0/8\nAnywhere  ALLOW IN  192.168.1.0/24", ChosenNetworks),
        ] {
            assert_eq!(access(rules, sources, Some("wan"), 443), expected, "{rules}");
        }
    }
}
