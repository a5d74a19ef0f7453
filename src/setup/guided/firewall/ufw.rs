//! Reads the output of `ufw status verbose`. Pure.

use jeton_openvpn::server::IpFamily;

use super::ports;

/// A rule for incoming packets from anywhere.
struct UfwRule<'a> {
    /// An address, ports, or both.
    destination: &'a str,
    interface: Option<&'a str>,
    family: IpFamily,
    allows: bool,
}

impl<'a> UfwRule<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let without_comment = line.split('#').next()?;
        let (rule, source) = without_comment.split_once(" IN ")?;
        let (to, action) = rule.trim_end().rsplit_once(' ')?;

        // Remarks such as `(v6)`, `(log)` and the name of an application stand in parentheses.
        let before_remarks = |text: &'a str| text.split(" (").next().unwrap_or_default().trim();
        if before_remarks(source) != "Anywhere" {
            return None;
        }

        let (destination, interface) = match to.split_once(" on ") {
            Some((destination, interface)) => (destination, Some(interface.trim())),
            None => (to, None),
        };
        Some(Self {
            destination: before_remarks(destination),
            interface,
            family: if source.contains("(v6)") { IpFamily::V6 } else { IpFamily::V4 },
            allows: matches!(action, "ALLOW" | "LIMIT"),
        })
    }

    fn applies(&self, uplink: Option<&str>, port: u16) -> bool {
        let mut words = self.destination.split_whitespace();
        let has_port = words.any(|word| word == "Anywhere" || ports::include(word, port));
        has_port && (self.interface.is_none() || uplink.is_none() || self.interface == uplink)
    }
}

/// Returns the command that opens `port` on the interface `uplink`, if ufw closes it. The first rule
/// for the port decides, or else the default.
pub(super) fn opening_command(
    status: &str,
    family: IpFamily,
    uplink: Option<&str>,
    port: u16,
) -> Option<String> {
    let mut rules = status.lines().filter_map(UfwRule::parse);
    let wanted = format!("{port}/tcp");
    match rules.find(|rule| rule.family == family && rule.applies(uplink, port)) {
        Some(rule) if rule.allows => None,
        None if status.contains("allow (incoming)") => None,
        // A new rule comes last, unless it replaces a rule for just this port.
        Some(rule) if rule.destination != wanted || rule.interface.is_some() => {
            Some(format!("ufw prepend allow {wanted}"))
        }
        Some(_) | None => Some(format!("ufw allow {wanted}")),
    }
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
            let command = opening_command(rules, family, Some("wan"), 443);
            assert_eq!(command.as_deref(), expected, "{rules}");
        }
    }
}
