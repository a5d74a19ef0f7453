//! Notices a firewall of this machine that closes a TCP port. jeton can open a port in ufw and in
//! firewalld. For nftables and iptables it prints the command, because it cannot save their rules.

mod access;
mod firewalld;
mod iptables;
mod nftables;
pub(crate) mod opened;
mod ports;
mod rule;
#[cfg(test)]
mod tests;
mod ufw;

use std::net::IpAddr;

use access::ClientSources;
pub(crate) use access::{PortAccess, PortClients};
use jeton_core::problem::ProblemName;
use jeton_openvpn::server::IpFamily;
use nftables::ClosingChain;
pub(crate) use rule::FirewallRule;

use super::network;
use super::program::output;
use crate::host::plan::{Due, PlanStep, TaskKind};

const NOT_SAVED: &str = "That lasts until the rules are loaded again: add it to their file, too.";

/// A port that ufw or firewalld does not open to everyone.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct OpenablePort {
    pub(crate) firewall: &'static str,
    pub(crate) access: PortAccess,
}

/// The rules of one firewall, as its program prints them.
enum FirewallListing {
    Ufw(String),
    /// The zone of the uplink with its rules, and the rules of each zone that is bound to sources.
    Firewalld {
        zone: String,
        rules: String,
        by_source: Vec<String>,
    },
    Nftables(String),
    Iptables {
        program: String,
        saved: String,
    },
}

/// The firewalls for one address family.
struct FamilyFirewalls {
    family: IpFamily,
    uplink: Option<String>,
    tunnels: Vec<IpAddr>,
    listings: Vec<FirewallListing>,
    /// The program that manages iptables' tables in nftables, and what it saves.
    iptables_on_nft: Option<(String, String)>,
    /// The port to which [`PortClients::KnownMachines`] connect.
    known_machines_port: Option<u16>,
}

/// The firewalls between the internet and this machine's listeners.
#[derive(Default)]
pub(crate) struct Firewalls(Vec<FamilyFirewalls>);

/// A firewall that closes a port.
#[derive(Eq, PartialEq)]
struct ClosedPort {
    firewall: &'static str,
    remedy: String,
}

/// Returns what to do about each firewall that keeps the `clients` from `port` of `host`.
pub(crate) fn remedies(host: &str, port: u16, clients: PortClients) -> Vec<String> {
    Firewalls::read(host).expecting(clients, port).remedies(port)
}

/// Returns the task to open `port` of `host` before a plan is carried out, if a firewall closes it.
pub(crate) fn preparation(host: &str, port: u16, clients: PortClients) -> Option<PlanStep> {
    Some(Firewalls::read(host).expecting(clients, port).task(port)?.due(Due::Before))
}

impl Firewalls {
    /// Reads the rules for the address families that `host` may have.
    pub(crate) fn read(host: &str) -> Self {
        let (ipv4, ipv6) = network::uplinks();
        let address = host.parse::<IpAddr>().ok();
        let mut families = Vec::new();
        if address.is_none_or(|address| address.is_ipv4()) {
            families.push(FamilyFirewalls::read(IpFamily::V4, ipv4));
        }
        if address.map_or_else(|| ipv6.is_some(), |address| address.is_ipv6()) {
            families.push(FamilyFirewalls::read(IpFamily::V6, ipv6));
        }
        Self(families)
    }

    /// Judges `port` for these `clients`. All other ports are for recipients.
    pub(crate) fn expecting(mut self, clients: PortClients, port: u16) -> Self {
        for firewalls in &mut self.0 {
            firewalls.known_machines_port = (clients == PortClients::KnownMachines).then_some(port);
        }
        self
    }

    pub(crate) fn remedies(&self, port: u16) -> Vec<String> {
        let mut seen = Vec::new();
        let mut paragraphs = Vec::new();
        for firewalls in &self.0 {
            let scope = if firewalls.family == IpFamily::V6 { "For IPv6, " } else { "" };
            let effect = if firewalls.access(port) == PortAccess::Nobody {
                format!("closes TCP port {port}")
            } else {
                format!("allows TCP port {port} only from certain networks. To allow everyone")
            };
            for closed in firewalls.closing(port) {
                if !seen.contains(&closed) {
                    let ClosedPort { firewall, remedy } = &closed;
                    paragraphs.push(format!("{scope}{firewall} {effect}: {remedy}"));
                    seen.push(closed);
                }
            }
        }
        paragraphs
    }

    /// Returns the task to open `port`, unless it is open to everyone. The task is optional if some
    /// networks can reach the port, because all recipients may be there.
    pub(crate) fn task(&self, port: u16) -> Option<PlanStep> {
        let remedies = self.remedies(port);
        let is_limited =
            self.0.first()?.access(port) != PortAccess::Nobody && self.rule_for(port).is_some();
        let task = PlanStep::new(TaskKind::OpenFirewall, remedies.join("\n")).about(port);
        let task = task.due(if is_limited { Due::Later } else { Due::Now });
        (!remedies.is_empty()).then(|| task.fixing(ProblemName::LinksPortClosed))
    }

    /// Returns `true` if no client can reach `port` over the first address family.
    pub(crate) fn is_closed(&self, port: u16) -> bool {
        let first = self.0.first();
        first
            .is_some_and(|it| !it.closing(port).is_empty() && it.access(port) == PortAccess::Nobody)
    }

    /// Returns the rule with which jeton would open `port`. There is none for a port that is closed
    /// only for IPv6, because removing that rule would also remove the administrator's rule for IPv4.
    pub(crate) fn rule_for(&self, port: u16) -> Option<FirewallRule> {
        self.0.first()?.rule_for(port)
    }

    pub(crate) fn openable(&self, port: u16) -> Option<OpenablePort> {
        let firewall = self.rule_for(port)?.firewall();
        Some(OpenablePort { firewall, access: self.0.first()?.access(port) })
    }
}

impl FamilyFirewalls {
    fn read(family: IpFamily, uplink: Option<String>) -> Self {
        let mut listings = Vec::new();
        let mut iptables_on_nft = None;
        if let Some(status) = output("ufw", &["status", "verbose"])
            && status.contains("Status: active")
        {
            listings.push(FirewallListing::Ufw(status));
        } else if output("firewall-cmd", &["--state"]).is_some() {
            if let Some((zone, rules)) = firewalld::read_zone(uplink.as_deref()) {
                let by_source = firewalld::read_source_zones();
                listings.push(FirewallListing::Firewalld { zone, rules, by_source });
            }
        } else {
            // The kernel applies the rules of both, and neither program shows the rules of the other.
            let rules = output("nft", &["--numeric-protocol", "list", "ruleset"]);
            let plain = if family == IpFamily::V6 { "ip6tables" } else { "iptables" };
            let has_nftables = rules.is_some();
            listings.extend(rules.map(FirewallListing::Nftables));
            for program in [format!("{plain}-legacy"), plain.to_owned()] {
                let saved = output(&format!("{program}-save"), &[]);
                listings.extend(saved.map(|saved| FirewallListing::Iptables { program, saved }));
            }
            if has_nftables {
                iptables_on_nft = find_iptables_on_nft(plain, &listings);
            }
        }
        let tunnels = network::tunnel_networks();
        Self { family, uplink, tunnels, listings, iptables_on_nft, known_machines_port: None }
    }

    fn clients(&self, port: u16) -> PortClients {
        if self.known_machines_port == Some(port) {
            PortClients::KnownMachines
        } else {
            PortClients::Recipients
        }
    }

    fn rule_for(&self, port: u16) -> Option<FirewallRule> {
        match self.listings.first()? {
            FirewallListing::Ufw(status) => {
                ufw::opening_rule(status, self.family, self.uplink.as_deref(), port)
            }
            FirewallListing::Firewalld { zone, rules, .. } => {
                firewalld::opening_rule(zone, rules, self.family, port)
            }
            FirewallListing::Nftables(_) | FirewallListing::Iptables { .. } => None,
        }
    }

    /// Returns who can reach `port` if it is not open to everyone. With nftables and iptables, a port that
    /// some clients may reach counts as open.
    fn access(&self, port: u16) -> PortAccess {
        let sources = ClientSources {
            clients: self.clients(port),
            family: self.family,
            tunnels: &self.tunnels,
        };
        match self.listings.first() {
            Some(FirewallListing::Ufw(status)) => {
                ufw::access(status, sources, self.uplink.as_deref(), port)
            }
            Some(FirewallListing::Firewalld { rules, by_source, .. }) => {
                firewalld::access(rules, by_source, sources, port)
            }
            Some(FirewallListing::Nftables(_) | FirewallListing::Iptables { .. }) | None => {
                PortAccess::Nobody
            }
        }
    }

    fn closing(&self, port: u16) -> Vec<ClosedPort> {
        if let Some(rule) = self.rule_for(port) {
            return vec![ClosedPort { firewall: rule.firewall(), remedy: rule.opening_command() }];
        }

        let (uplink, clients) = (self.uplink.as_deref(), self.clients(port));
        let mut found = Vec::new();
        for listing in &self.listings {
            if let FirewallListing::Nftables(rules) = listing
                && let Some(chain) =
                    nftables::closing_chain(rules, self.family, uplink, port, clients)
            {
                found.push(self.closed_by(&chain, port));
            }
            // The plain name is the legacy program on older systems, and shows the rules of nftables
            // on newer ones, so it may repeat what was already found.
            if let FirewallListing::Iptables { program, saved } = listing
                && (found.is_empty() || program.ends_with("-legacy"))
                && iptables::closes(saved, uplink, port, clients)
            {
                found.push(ClosedPort::by_iptables(program, "filter", port));
            }
        }
        found
    }

    /// Returns the command for the program that manages `chain`. An `nft` command in one of iptables'
    /// chains would be dangerous: iptables 1.8.7 saves that rule without its port, as "accept all TCP".
    fn closed_by(&self, chain: &ClosingChain, port: u16) -> ClosedPort {
        if let Some(table) = &chain.iptables_table
            && let Some((program, saved)) = &self.iptables_on_nft
            && iptables::has_table(saved, table)
        {
            return ClosedPort::by_iptables(program, table, port);
        }
        let remedy = format!("nft insert rule {} tcp dport {port} accept\n{NOT_SAVED}", chain.path);
        ClosedPort { firewall: "nftables", remedy }
    }
}

impl ClosedPort {
    fn by_iptables(program: &str, table: &str, port: u16) -> Self {
        let table = if table == "filter" { String::new() } else { format!(" -t {table}") };
        let command = format!("{program}{table} -I INPUT -p tcp --dport {port} -j ACCEPT");
        Self { firewall: "iptables", remedy: format!("{command}\n{NOT_SAVED}") }
    }
}

/// Returns the variant of the `plain` program that works on nftables, and the rules that it saves.
/// Usually that is `plain` itself, whose rules are among the `listings`.
fn find_iptables_on_nft(plain: &str, listings: &[FirewallListing]) -> Option<(String, String)> {
    if output(plain, &["--version"]).is_some_and(|version| version.contains("(legacy)")) {
        let program = format!("{plain}-nft");
        let saved = output(&format!("{program}-save"), &[])?;
        return Some((program, saved));
    }
    listings.iter().find_map(|listing| {
        let FirewallListing::Iptables { program, saved } = listing else { return None };
        (program == plain).then(|| (program.clone(), saved.clone()))
    })
}
