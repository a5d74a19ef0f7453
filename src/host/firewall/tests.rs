//! What each firewall's rules mean for recipients, and for known machines.

use IpFamily::{V4, V6};
use PortClients::{KnownMachines, Recipients};

use super::*;

const PORT: u16 = 7443;

fn firewalls(family: IpFamily, listing: FirewallListing) -> FamilyFirewalls {
    FamilyFirewalls {
        family,
        uplink: Some("eth0".to_owned()),
        tunnels: Vec::new(),
        listings: vec![listing],
        iptables_on_nft: None,
        known_machines_port: None,
    }
}

fn ufw(rule: &str) -> FirewallListing {
    FirewallListing::Ufw(format!("Status: active\nDefault: deny (incoming)\n{rule}"))
}

fn firewalld(rich_rule: &str) -> FirewallListing {
    let rules = format!("rule source {rich_rule}").replace('\'', "\"");
    FirewallListing::Firewalld { zone: "public".to_owned(), rules, by_source: Vec::new() }
}

fn firewalld_zone(zone: &str) -> FirewallListing {
    let by_source = vec![zone.to_owned()];
    FirewallListing::Firewalld { zone: "public".to_owned(), rules: String::new(), by_source }
}

fn iptables(rule: &str) -> FirewallListing {
    let saved = format!("*filter\n:INPUT DROP [0:0]\n-A INPUT {rule}\nCOMMIT\n");
    FirewallListing::Iptables { program: "iptables".to_owned(), saved }
}

fn nft_chain(table: &str, chain: &str, rules: &[&str]) -> FirewallListing {
    let hook = "type filter hook input priority filter; policy drop;";
    let lines = [&[hook], rules].concat().join("\n\t\t");
    FirewallListing::Nftables(format!(
        "table {table} {{\n\tchain {chain} {{\n\t\t{lines}\n\t}}\n}}\n"
    ))
}

fn nftables(rule: &str) -> FirewallListing {
    nft_chain("inet filter", "input", &[rule])
}

/// Returns who can reach the port; `None` if jeton says nothing about it.
fn access(firewalls: FamilyFirewalls, clients: PortClients, at: u16) -> Option<PortAccess> {
    let firewalls = Firewalls(vec![firewalls]).expecting(clients, at);
    let remedy = firewalls.remedies(PORT).pop()?;
    assert!(["7443/tcp", "dport 7443"].iter().any(|rule| remedy.contains(rule)), "{remedy}");
    let access = firewalls.0[0].access(PORT);
    assert_eq!(remedy.contains("closes TCP port"), access == PortAccess::Nobody, "{remedy}");
    Some(access)
}

#[test]
fn a_rule_for_one_address_or_a_private_interface_counts_only_for_known_machines() {
    const CLOSED: Option<PortAccess> = Some(PortAccess::Nobody);
    const TRUSTED: Option<PortAccess> = Some(PortAccess::TrustedNetworks);
    const CHOSEN: Option<PortAccess> = Some(PortAccess::ChosenNetworks);
    type Listing = fn(&str) -> FirewallListing;
    // The last column is for known machines. For recipients, the port is closed in each row.
    let rows: [(Listing, &str, Option<PortAccess>); 17] = [
        (ufw, "Anywhere  ALLOW IN  PEER", TRUSTED),
        (ufw, "Anywhere on eth1  ALLOW IN  PEER", TRUSTED),
        (ufw, "1:65535/tcp  ALLOW IN  PEER", CHOSEN),
        (ufw, "22/tcp  ALLOW IN  PEER", CLOSED),
        (ufw, "Anywhere  DENY IN  PEER", CLOSED),
        (firewalld, "address='PEER' accept", TRUSTED),
        (firewalld, "address='PEER' port port='1-65535' protocol='tcp' accept", CHOSEN),
        (firewalld, "address='PEER' service name='ssh' accept", CLOSED),
        (firewalld_zone, "target: ACCEPT\nsources: PEER", TRUSTED),
        (firewalld_zone, "target: default\nsources: PEER", CLOSED),
        (iptables, "-s PEER -j ACCEPT", None),
        (iptables, "-s PEER -p tcp --dport 22 -j ACCEPT", CLOSED),
        (iptables, "-i tun0 -j ACCEPT", CLOSED),
        (nftables, "IP saddr PEER accept", None),
        (nftables, "iifname \"eth1\" accept", None),
        (nftables, "IP saddr PEER tcp dport 22 accept", CLOSED),
        (nftables, "iifname \"lo\" accept", CLOSED),
    ];
    for (family, ip, peer) in [(V4, "ip", "192.0.2.7"), (V6, "ip6", "2001:db8::7")] {
        for (listing, rule, expected) in rows {
            let rule = rule.replace("PEER", peer).replace("IP", ip);
            let read = || firewalls(family, listing(&rule));
            assert_eq!(access(read(), KnownMachines, PORT), expected, "{rule}");
            assert_eq!(access(read(), Recipients, PORT), CLOSED, "{rule}");
            assert_eq!(access(read(), KnownMachines, 443), CLOSED, "{rule}");
        }
    }
}

#[test]
fn the_program_that_manages_a_chain_gets_the_command() {
    const COUNTED: &str = "iifname \"tun0\" counter packets 0 bytes 0 accept";
    const PLAIN: &str = "tcp dport 22 accept";
    const REFUSED: &str = "# Table `filter' is incompatible, use 'nft' tool.";
    for (table, chain, rules, saved, command) in [
        ("IP filter", "INPUT", &[COUNTED][..], Some("*filter"), "TABLES -I INPUT -p tcp"),
        ("IP filter", "INPUT", &[PLAIN, COUNTED], Some("*filter"), "TABLES -I INPUT -p tcp"),
        ("IP filter", "INPUT", &[], Some("*filter"), "TABLES -I INPUT -p tcp"),
        ("IP mangle", "INPUT", &[], Some("*mangle"), "TABLES -t mangle -I INPUT -p tcp"),
        ("IP filter", "INPUT", &[PLAIN], Some("*filter"), "nft insert rule IP filter INPUT"),
        ("IP filter", "INPUT", &[COUNTED], Some(REFUSED), "nft insert rule IP filter INPUT"),
        ("IP filter", "INPUT", &[COUNTED], None, "nft insert rule IP filter INPUT"),
        ("IP filter", "input", &[COUNTED], Some("*filter"), "nft insert rule IP filter input"),
        ("inet filter", "INPUT", &[COUNTED], Some("*filter"), "nft insert rule inet filter INPUT"),
    ] {
        for (family, ip, program) in [(V4, "ip", "iptables"), (V6, "ip6", "ip6tables")] {
            let firewalls = FamilyFirewalls {
                iptables_on_nft: saved.map(|saved| (program.to_owned(), saved.to_owned())),
                ..firewalls(family, nft_chain(&table.replace("IP", ip), chain, rules))
            };
            let [closed] = &firewalls.closing(PORT)[..] else { panic!("{table} {rules:?}") };
            let expected = command.replace("IP", ip).replace("TABLES", program);
            assert!(closed.remedy.starts_with(&expected), "{expected}: {}", closed.remedy);
        }
    }
}

#[test]
fn a_rule_of_ufw_for_all_ports_counts_for_recipients_only_on_the_uplink() {
    for (interface, expected) in
        [("eth0", PortAccess::TrustedNetworks), ("eth1", PortAccess::Nobody)]
    {
        let rule = ufw(&format!("Anywhere on {interface}  ALLOW IN  192.0.2.0/24"));
        assert_eq!(access(firewalls(V4, rule), Recipients, PORT), Some(expected), "{interface}");
    }
}
