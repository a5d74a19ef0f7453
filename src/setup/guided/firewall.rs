//! Notices a firewall of this machine that closes a TCP port. It changes none.

use super::systemd::output;

/// Returns the firewall that closes `port`, and the command that opens it.
pub(super) fn closing(port: u16) -> Option<(&'static str, String)> {
    if let Some(status) =
        output("ufw", &["status", "verbose"]).filter(|it| it.contains("Status: active"))
    {
        return ufw_closes(&status, port).then(|| ("ufw", format!("ufw allow {port}/tcp")));
    }
    if let Some(zone) = output("firewall-cmd", &["--list-all"]) {
        let command =
            format!("firewall-cmd --permanent --add-port={port}/tcp && firewall-cmd --reload");
        return firewalld_closes(&zone, port).then_some(("firewalld", command));
    }
    let chain = closing_chain(&output("nft", &["--numeric-protocol", "list", "ruleset"])?, port)?;
    Some(("nftables", format!("nft insert rule {chain} tcp dport {port} accept")))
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

/// The first rule for the port decides, or else the default.
fn ufw_closes(status: &str, port: u16) -> bool {
    let is_for_port = |line: &&str| {
        let is_incoming = line.contains(" IN ") && line.contains("Anywhere");
        is_incoming && line.split_whitespace().next().is_some_and(|word| covers_tcp(word, port))
    };
    let rule = status.lines().find(is_for_port);
    rule.map_or_else(
        || !status.contains("allow (incoming)"),
        |rule| !rule.contains("ALLOW") && !rule.contains("LIMIT"),
    )
}

fn firewalld_closes(zone: &str, port: u16) -> bool {
    let words = |name| {
        let line = zone.lines().find_map(move |line| line.trim().strip_prefix(name));
        line.unwrap_or_default().split_whitespace()
    };
    let is_open = words("target:").eq(["ACCEPT"])
        || words("services:").any(|name| [("https", 443), ("http", 80)].contains(&(name, port)))
        || words("ports:").any(|word| covers_tcp(word, port));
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
        let closed =
            |status: &str| [22, 443, 1194, 8443, 9001].map(|port| ufw_closes(status, port));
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
