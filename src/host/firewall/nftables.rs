//! Reads the output of `nft list ruleset`. Pure.
//!
//! The language is too large to evaluate. A port counts as closed only if every rule that could let
//! a packet in is plainly for something else.

use jeton_openvpn::server::IpFamily;

use super::access::{PortClients, is_one_address, is_uplink};
use super::ports;

/// The words with which a rule may let a packet in, directly or through other rules.
const ADMITTING: [&str; 6] = ["accept", "goto", "jump", "queue", "return", "vmap"];

/// The conditions that no TCP connection from another machine meets. `--numeric-protocol` prints ICMP
/// as 1, and ICMPv6 as 58.
const OTHER_TRAFFIC: [&str; 9] = [
    "iif \"lo\"",
    "iifname \"lo\"",
    "udp dport",
    "icmp type",
    "icmpv6 type",
    "ip protocol 1",
    "ip6 nexthdr 58",
    "meta l4proto 1",
    "meta l4proto 58",
];

/// A chain that closes a port.
pub(super) struct ClosingChain {
    /// The family, table and name, as `nft` expects them.
    pub(super) path: String,
    /// The name of the table, if the chain looks like one that iptables has created.
    pub(super) iptables_table: Option<String>,
}

/// Returns a chain that certainly drops new connections to `port`.
pub(super) fn closing_chain(
    ruleset: &str,
    family: IpFamily,
    uplink: Option<&str>,
    port: u16,
    clients: PortClients,
) -> Option<ClosingChain> {
    let family = if family == IpFamily::V6 { "ip6 " } else { "ip " };
    for table in format!("\n{ruleset}").split("\ntable ").skip(1) {
        let applies = table.starts_with(family) || table.starts_with("inet ");
        if !applies || table.contains("flags dormant") {
            continue;
        }
        if let Some(chain) =
            table.split("\tchain ").skip(1).find(|chain| closes(chain, uplink, port, clients))
        {
            // iptables has no tables of the family `inet`.
            let name = heading(table).strip_prefix(family).filter(|_| may_be_of_iptables(chain));
            return Some(ClosingChain {
                path: format!("{} {}", heading(table), heading(chain)),
                iptables_table: name.map(str::to_owned),
            });
        }
    }
    None
}

fn heading(block: &str) -> &str {
    block.split(" {").next().unwrap_or_default()
}

fn lines_of(chain: &str) -> impl Iterator<Item = &str> {
    chain.lines().take_while(|line| *line != "\t}")
}

/// Returns `true` if `chain` has iptables' name and counters. iptables gives each of its rules a
/// counter, but the chain may also have a rule that someone has added with `nft`.
fn may_be_of_iptables(chain: &str) -> bool {
    let after_hook = lines_of(chain).skip_while(|line| !line.contains(" hook input ")).skip(1);
    let rules: Vec<_> = after_hook.collect();
    heading(chain) == "INPUT"
        && (rules.is_empty() || rules.iter().any(|rule| rule.contains("counter packets ")))
}

fn closes(chain: &str, uplink: Option<&str>, port: u16, clients: PortClients) -> bool {
    let mut lines = lines_of(chain);
    let Some(hook) = lines.find(|line| line.contains(" hook input ")) else { return false };
    for rule in lines {
        if drops_everything(rule) {
            return true;
        }
        let may_admit = rule.split_whitespace().any(|word| ADMITTING.contains(&word));
        if may_admit && !is_for_something_else(rule, uplink, port, clients) {
            return false;
        }
    }
    hook.contains("policy drop")
}

fn is_for_something_else(
    rule: &str,
    uplink: Option<&str>,
    port: u16,
    clients: PortClients,
) -> bool {
    // A comment can contain any words.
    let rule = format!(" {} ", rule.split(" comment \"").next().unwrap_or_default().trim());
    let is_for_old_connections =
        rule.contains(" ct state ") && rule.contains("established") && !rule.contains("new");
    let is_for_other_traffic =
        OTHER_TRAFFIC.iter().any(|words| rule.contains(&format!(" {words} ")));
    !rule.contains(" != ")
        && (is_for_old_connections
            || is_for_other_traffic
            || has_only_other_ports(&rule, port)
            || (clients == PortClients::Recipients && opens_all_ports_to_others(&rule, uplink)))
}

/// Returns `true` if `rule` opens every port, but only to one address or on another interface than the
/// `uplink`.
fn opens_all_ports_to_others(rule: &str, uplink: Option<&str>) -> bool {
    let value = |key: &str| rule.split_once(key)?.1.split(' ').next();
    let interface = value(" iifname ").or_else(|| value(" iif "));
    // A name without quotes is a set or an index.
    let interface = interface.and_then(|name| name.strip_circumfix('"', '"'));
    rule.ends_with(" accept ")
        && value(" dport ").is_none_or(ports::are_all)
        && (value(" saddr ").is_some_and(is_one_address)
            || interface.is_some_and(|name| !is_uplink(name, '*', uplink)))
}

/// Returns `true` if `rule` has a list of port numbers, and `port` is not among them.
fn has_only_other_ports(rule: &str, port: u16) -> bool {
    let Some((_, after)) = rule.split_once(" dport ") else { return false };
    let listed = match after.strip_prefix('{') {
        Some(set) => set.split('}').next().unwrap_or_default().replace(' ', ""),
        None => after.split(' ').next().unwrap_or_default().to_owned(),
    };
    listed.split([',', '-']).all(|number| number.parse::<u16>().is_ok())
        && !ports::include(&listed, port)
}

fn drops_everything(rule: &str) -> bool {
    let is_counter =
        |word: &str| matches!(word, "counter" | "packets" | "bytes") || word.parse::<u64>().is_ok();
    matches!(rule.split_whitespace().find(|word| !is_counter(word)), Some("drop" | "reject"))
}

#[cfg(test)]
mod tests {
    use IpFamily::{V4, V6};

    use super::*;

    const RULES: &str = "table inet filter {\n\tchain input {\n\t\ttype filter hook input priority \
         filter; policy accept;\n\t\ttcp dport { 22, 80 } accept\n\t\tudp dport 443 accept\n\t\t\
         counter packets 1 bytes 60 reject with icmpx port-unreachable\n\t}\n}\n";

    fn closing(rules: &str, family: IpFamily, port: u16) -> Option<String> {
        Some(closing_chain(rules, family, Some("eth0"), port, PortClients::Recipients)?.path)
    }

    #[test]
    fn names_the_chain_that_closes_a_port() {
        assert_eq!(closing(RULES, V4, 443).as_deref(), Some("inet filter input"));
        assert_eq!(closing(RULES, V4, 80), None);
        assert_eq!(closing(&RULES.replace("counter", "tcp dport 25 counter"), V4, 443), None);
    }

    #[test]
    fn a_rule_that_is_not_plainly_for_something_else_may_open_the_port() {
        for (rule, is_closed) in [
            ("iif \"lo\" accept", true),
            ("ct state established,related accept", true),
            ("ct state vmap { invalid : drop, established : accept, related : accept }", true),
            ("meta l4proto 58 accept", true),
            ("icmp type echo-request limit rate 5/second accept", true),
            ("udp dport @vpn accept", true),
            ("tcp dport { 22, 8000-9000 } ct state new jump limits", true),
            ("tcp dport 443 counter packets 0 bytes 0", true),
            ("tcp dport 400-500 accept", false),
            ("tcp dport @open accept", false),
            ("tcp dport 443 jump web", false),
            ("tcp dport vmap { 22 : accept, 443 : accept }", false),
            ("tcp dport != 25 accept", false),
            ("tcp dport > 100 accept", false),
            ("meta l4proto . th dport { 6 . 443 } accept", false),
            ("iifname \"eth0\" accept", false),
            ("iifname \"eth*\" accept", false),
            ("iifname { \"eth0\", \"eth1\" } accept", false),
            ("iifname \"tun0\" accept", true),
            ("iif \"eth1\" ip saddr 192.168.1.0/24 accept", true),
            ("iifname \"eth1\" tcp dport 443 accept", false),
            ("ip saddr 203.0.113.7 counter packets 0 bytes 0 accept comment \"admin\"", true),
            ("ip saddr 203.0.113.7 tcp dport 443 accept", false),
            ("ip saddr 203.0.113.7 jump admin", false),
            ("ip saddr != 203.0.113.7 accept", false),
            ("ip saddr @offices accept", false),
            ("iifname != \"lo\" accept", false),
            ("ip saddr 203.0.113.0/24 accept comment \"not udp dport 53\"", false),
            ("ct state established,related,new accept", false),
            ("ct mark 0x00000001 accept", false),
            ("queue to 0", false),
            ("goto zones", false),
        ] {
            let hook = "type filter hook input priority filter; policy drop;";
            let rules =
                format!("table inet f {{\n\tchain in {{\n\t\t{hook}\n\t\t{rule}\n\t}}\n}}\n");
            assert_eq!(closing(&rules, V4, 443).is_some(), is_closed, "{rule}");
        }
    }

    #[test]
    fn a_table_closes_only_its_family() {
        let rules = RULES.replace("inet", "ip6");
        assert_eq!(closing(&rules, V4, 443), None);
        assert_eq!(closing(&rules, V6, 443).as_deref(), Some("ip6 filter input"));
    }
}
