//! Follows the first packet of a connection from the internet through the output of `iptables-save`.
//! Pure.

use super::access::{PortClients, is_one_address, is_uplink};
use super::ports;

/// The most jumps from chain to chain that are followed.
const JUMPS_MAX: usize = 16;

/// Returns `true` if the table `filter` certainly refuses connections to `port` on the interface
/// `uplink`.
pub(super) fn closes(saved: &str, uplink: Option<&str>, port: u16, clients: PortClients) -> bool {
    let table = saved.lines().skip_while(|line| *line != "*filter");
    let table: Vec<_> = table.take_while(|line| *line != "COMMIT").collect();
    let packet = FirstPacket { uplink, port, clients };
    packet
        .is_dropped_by(&table, "INPUT", RuleScope::default(), JUMPS_MAX)
        .unwrap_or_else(|| table.iter().any(|line| line.starts_with(":INPUT DROP")))
}

/// Returns `true` if iptables can show the `table`. It refuses one with rules that only `nft` knows.
pub(super) fn has_table(saved: &str, table: &str) -> bool {
    saved.lines().any(|line| line.strip_prefix('*') == Some(table))
}

struct FirstPacket<'a> {
    uplink: Option<&'a str>,
    port: u16,
    clients: PortClients,
}

/// What a rule is limited to, together with the rules that jump to its chain.
#[derive(Clone, Copy, Default)]
struct RuleScope {
    has_one_source: bool,
    names_port: bool,
}

impl FirstPacket<'_> {
    /// Returns `Some(false)` if `chain` may let the packet in, and `None` if it leaves that to its caller.
    fn is_dropped_by(
        &self,
        table: &[&str],
        chain: &str,
        outer: RuleScope,
        jumps_left: usize,
    ) -> Option<bool> {
        let Some(jumps_left) = jumps_left.checked_sub(1) else { return Some(false) };
        let prefix = format!("-A {chain} ");
        for rule in table.iter().filter_map(|line| line.strip_prefix(&prefix)) {
            let mut scope = outer;
            let Some((target, is_certain)) = self.target(rule, &mut scope) else { continue };
            // Recipients do not come from the one address that may reach all ports.
            let is_for_others = self.clients == PortClients::Recipients
                && scope.has_one_source
                && !scope.names_port;
            let is_dropped = match target {
                "RETURN" if is_certain => return None,
                "ACCEPT" | "RETURN" if is_for_others => None,
                // A program decides about a queued packet. After an uncertain return, either way may lead in.
                "ACCEPT" | "NFQUEUE" | "QUEUE" | "RETURN" => Some(false),
                "DROP" | "REJECT" => Some(true),
                other_chain => self.is_dropped_by(table, other_chain, scope, jumps_left),
            };
            // A condition such as a rate limit drops only some packets, and the others go on.
            if is_dropped == Some(false) || is_dropped == Some(true) && is_certain {
                return is_dropped;
            }
        }
        None
    }

    /// Returns the target of `rule` if the rule may match this packet, and whether it certainly does.
    /// Adds the limits of the rule to `scope`.
    fn target<'r>(&self, rule: &'r str, scope: &mut RuleScope) -> Option<(&'r str, bool)> {
        // Only comments and the prefixes for the log are quoted.
        let mut words = rule.split('"').step_by(2).flat_map(str::split_whitespace);
        let mut is_negated = false;
        let mut is_certain = true;

        while let Some(word) = words.next() {
            let matches = match word {
                "-j" | "-g" => return Some((words.next()?, is_certain)),
                "-p" => Some(words.next()? == "tcp"),
                "-i" => Some(is_uplink(words.next()?, '+', self.uplink)),
                // A rule for other addresses may be meant for this machine, a proxy or a country.
                "-d" | "-s" => {
                    let network = words.next()?;
                    scope.has_one_source |= word == "-s" && !is_negated && is_one_address(network);
                    let is_loopback = matches!(network, "127.0.0.0/8" | "127.0.0.1/32" | "::1/128");
                    is_certain &= is_loopback;
                    is_loopback.then_some(false)
                }
                "--dport" | "--dports" => {
                    let listed = words.next()?;
                    scope.names_port |= !ports::are_all(listed);
                    Some(ports::include(listed, self.port))
                }
                "--state" | "--ctstate" => Some(words.next()?.contains("NEW")),
                "-m" | "--comment" => None,
                other => {
                    is_certain &= !other.starts_with('-');
                    None
                }
            };
            if matches == Some(is_negated) {
                return None;
            }
            is_negated = word == "!";
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_matching_rule_decides_or_else_the_policy() {
        for (policy, rules, is_closed) in [
            ("ACCEPT", "", false),
            ("DROP", "-A INPUT -i lo -j ACCEPT", true),
            ("DROP", "-A INPUT -i eth+ -j ACCEPT", false),
            ("DROP", "-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT", true),
            ("DROP", "-A INPUT -p udp -m udp --dport 443 -j ACCEPT", true),
            ("DROP", "-A INPUT -s 10.0.0.0/8 -p tcp -m tcp --dport 443 -j ACCEPT", false),
            ("DROP", "-A INPUT -s 10.0.0.0/8 -p tcp -m tcp --dport 22 -j ACCEPT", true),
            ("DROP", "-A INPUT -s 10.0.0.0/8 -j ACCEPT", false),
            ("DROP", "-A INPUT -s 203.0.113.7/32 -j ACCEPT", true),
            ("DROP", "-A INPUT -s 203.0.113.7/32 -j ADMIN\n-A ADMIN -j ACCEPT", true),
            ("DROP", "-A INPUT ! -s 203.0.113.7/32 -j ACCEPT", false),
            ("DROP", "-A INPUT -d 203.0.113.7/32 -j ACCEPT", false),
            ("DROP", "-A INPUT -s 203.0.113.7/32 -p tcp --dport 443 -j ACCEPT", false),
            (
                "DROP",
                "-A INPUT -p tcp --dport 443 -j WEB\n-A WEB -s 203.0.113.7/32 -j ACCEPT",
                false,
            ),
            ("DROP", "-A INPUT -s 127.0.0.0/8 -j ACCEPT", true),
            ("DROP", "-A INPUT -m set --match-set allowed src -j ACCEPT", false),
            ("DROP", "-A INPUT -j NFQUEUE --queue-num 0", false),
            ("ACCEPT", "-A INPUT -s 192.0.2.1/32 -j BAN\n-A BAN -j DROP", false),
            ("ACCEPT", "-A INPUT -d 192.0.2.1/32 -j DROP", false),
            ("ACCEPT", "-A INPUT -m limit --limit 9/sec -j RETURN\n-A INPUT -j DROP", false),
            ("DROP", "-A INPUT -p tcp -m multiport --dports 80,443 -j ACCEPT", false),
            ("DROP", "-A INPUT -m comment --comment \"was -j DROP\" -j ACCEPT", false),
            ("DROP", "-A INPUT -j LOG\n-A INPUT -j WEB\n-A WEB -p tcp -j ACCEPT", false),
            ("DROP", "-A INPUT -j WEB\n-A WEB -j RETURN\n-A WEB -j ACCEPT", true),
            ("ACCEPT", "-A INPUT -j REJECT\n-A INPUT -p tcp --dport 443 -j ACCEPT", true),
            ("ACCEPT", "-A INPUT -p tcp -m tcp ! --dport 22 -j DROP", true),
            ("ACCEPT", "-A INPUT -d 127.0.0.0/8 ! -i lo -j REJECT", false),
            ("ACCEPT", "-A INPUT -p tcp -m connlimit --connlimit-above 9 -j DROP", false),
        ] {
            let nat = "*nat\n-A INPUT -j ACCEPT\nCOMMIT";
            let saved = format!("{nat}\n*filter\n:INPUT {policy} [0:0]\n{rules}\nCOMMIT\n");
            assert_eq!(
                closes(&saved, Some("eth0"), 443, PortClients::Recipients),
                is_closed,
                "{policy} {rules}"
            );
        }
    }
}
