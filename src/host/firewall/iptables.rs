//! Follows the first packet of a connection from the internet through the output of `iptables-save`.
//! Pure.

use super::ports;

/// The most jumps from chain to chain that are followed.
const JUMPS_MAX: usize = 16;

/// Returns `true` if the table `filter` refuses a connection to `port` on the interface `uplink`.
pub(super) fn closes(saved: &str, uplink: Option<&str>, port: u16) -> bool {
    let table = saved.lines().skip_while(|line| *line != "*filter");
    let table: Vec<_> = table.take_while(|line| *line != "COMMIT").collect();

    let packet = FirstPacket { uplink, port };
    packet
        .is_dropped_by(&table, "INPUT", JUMPS_MAX)
        .unwrap_or_else(|| table.iter().any(|line| line.starts_with(":INPUT DROP")))
}

struct FirstPacket<'a> {
    uplink: Option<&'a str>,
    port: u16,
}

impl FirstPacket<'_> {
    /// Returns `None` if no rule of `chain` decides.
    fn is_dropped_by(&self, table: &[&str], chain: &str, jumps_left: usize) -> Option<bool> {
        let jumps_left = jumps_left.checked_sub(1)?;
        let prefix = format!("-A {chain} ");
        for rule in table.iter().filter_map(|line| line.strip_prefix(&prefix)) {
            let verdict = match self.target(rule) {
                None => None,
                Some("ACCEPT") => Some(false),
                Some("DROP" | "REJECT") => Some(true),
                Some("RETURN") => return None,
                Some(other_chain) => self.is_dropped_by(table, other_chain, jumps_left),
            };
            if verdict.is_some() {
                return verdict;
            }
        }
        None
    }

    /// Returns the target of `rule`, if the rule matches this packet.
    fn target<'r>(&self, rule: &'r str) -> Option<&'r str> {
        // Only comments and the prefixes for the log are quoted.
        let mut words = rule.split('"').step_by(2).flat_map(str::split_whitespace);
        let mut is_negated = false;
        let mut is_certain = true;

        while let Some(word) = words.next() {
            let matches = match word {
                "-j" | "-g" => {
                    // A condition such as a rate limit lets the usual packet pass.
                    let target = words.next()?;
                    let drops = matches!(target, "DROP" | "REJECT");
                    return (is_certain || !drops).then_some(target);
                }
                "-p" => Some(words.next()? == "tcp"),
                "-i" => Some(self.arrives_on(words.next()?)),
                "-d" => Some(!matches!(words.next()?, "127.0.0.0/8" | "::1/128")),
                "-s" | "--src-range" | "--match-set" | "--sport" | "--sports" => Some(false),
                "--dport" | "--dports" => Some(ports::include(words.next()?, self.port)),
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

    fn arrives_on(&self, interface: &str) -> bool {
        match (self.uplink, interface.strip_suffix('+')) {
            (None, _) => !["lo", "tun", "tap"].iter().any(|inner| interface.starts_with(inner)),
            (Some(uplink), Some(prefix)) => uplink.starts_with(prefix),
            (Some(uplink), None) => uplink == interface,
        }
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
            ("DROP", "-A INPUT -s 10.0.0.0/8 -p tcp -m tcp --dport 443 -j ACCEPT", true),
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
            assert_eq!(closes(&saved, Some("eth0"), 443), is_closed, "{policy} {rules}");
        }
    }
}
