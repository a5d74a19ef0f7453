//! Reads the output of `nft list ruleset`. Pure.

use jeton_openvpn::server::IpFamily;

use super::ports;

/// Returns the family, table and name of a chain that drops incoming packets, unless a rule of its
/// table accepts `port`.
pub(super) fn closing_chain(ruleset: &str, family: IpFamily, port: u16) -> Option<String> {
    let family = if family == IpFamily::V6 { "ip6 " } else { "ip " };
    for table in format!("\n{ruleset}").split("\ntable ").skip(1) {
        let applies = table.starts_with(family) || table.starts_with("inet ");
        if !applies || table.lines().any(|rule| accepts(rule, port)) {
            continue;
        }

        for chain in table.split("\tchain ").skip(1) {
            let drops = chain.contains("policy drop") || chain.lines().any(drops_everything);
            if drops && chain.contains("hook input") {
                return Some(format!("{} {}", heading(table), heading(chain)));
            }
        }
    }
    None
}

fn heading(block: &str) -> &str {
    block.split(" {").next().unwrap_or_default()
}

fn accepts(rule: &str, port: u16) -> bool {
    let Some((before, after)) = rule.split_once(" dport ") else { return false };
    let listed = match after.strip_prefix('{') {
        Some(set) => set.split('}').next().unwrap_or_default().replace(' ', ""),
        None => after.split(' ').next().unwrap_or_default().to_owned(),
    };
    !before.ends_with("udp") && rule.contains(" accept") && ports::include(&listed, port)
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

    #[test]
    fn names_the_chain_that_closes_a_port() {
        assert_eq!(closing_chain(RULES, V4, 443).as_deref(), Some("inet filter input"));
        assert_eq!(closing_chain(RULES, V4, 80), None);
        assert_eq!(closing_chain(&RULES.replace("counter", "tcp dport 25 counter"), V4, 443), None);
    }

    #[test]
    fn a_table_closes_only_its_family() {
        let rules = RULES.replace("inet", "ip6");
        assert_eq!(closing_chain(&rules, V4, 443), None);
        assert_eq!(closing_chain(&rules, V6, 443).as_deref(), Some("ip6 filter input"));
    }
}
