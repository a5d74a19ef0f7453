//! Leads the `remote` lines of a template to the servers.

use std::net::{IpAddr, Ipv6Addr};

use jeton_openvpn::client::{ClientRemote, Fit, HostKind, VpnAddress};
use jeton_openvpn::probe::is_loopback_host;
use jeton_openvpn::server::{IpFamily, VpnListener, VpnProtocol, VpnServer};

use super::template::ClientTemplate;
use crate::host::plan::{NoteKind, PlanStep, RunPlan};

/// Maximum length of a host name in bytes. Source: RFC 1035, section 2.3.4.
const HOST_LEN_MAX: usize = 253;

/// Returns `text` as the host of a `remote` line, or else what is wrong with it.
pub(crate) fn parse_vpn_host(text: &str) -> Result<String, &'static str> {
    let bare = text.strip_circumfix('[', ']').unwrap_or(text);
    let host = match bare.parse::<IpAddr>() {
        Ok(ip) => (!ip.is_unspecified() && !ip.is_multicast()).then(|| ip.to_string()),
        Err(_) => is_host_name(text).then(|| text.to_ascii_lowercase()),
    };
    host.ok_or("expected a host name such as vpn.example.com, or an IP address, without a port")
}

fn is_host_name(text: &str) -> bool {
    text.len() <= HOST_LEN_MAX
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.contains(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        && matches!(HostKind::classify(text), HostKind::Plausible | HostKind::Doubtful)
}

/// Replaces the host of the first `remote` in all `remote` lines. Other hosts are other machines.
pub(super) fn change_host(template: &mut ClientTemplate, new: &str) {
    let remotes = template.remotes();
    let Some(old) = remotes.first().map(|first| &first.host).filter(|old| *old != new) else {
        return;
    };
    for remote in remotes.iter().filter(|remote| remote.host == *old) {
        if let Some((start, rest)) =
            template.line(remote.line).and_then(|line| line.split_once("remote"))
        {
            let line = format!("{start}remote{}", rest.replacen(old, new, 1));
            template.replace(remote.line, &line, "you chose this host");
        }
    }
}

pub(super) fn line_for(VpnAddress { host, port, protocol }: &VpnAddress) -> String {
    format!("remote {host} {port} {protocol}")
}

/// Returns `true` if one of `remotes` has the port and the protocol of `server`.
pub(super) fn reach(remotes: &[ClientRemote], server: &VpnServer) -> bool {
    remotes.iter().any(|remote| remote.port.is_some() && remote.best_fit(server) == Fit::Port)
}

/// Returns `remote` as one line, with the defaults that apply to it.
pub(super) fn line(remote: &ClientRemote) -> String {
    let port = remote.port.map_or_else(|| "?".to_owned(), |port| port.to_string());
    format!("remote {} {port} {}", remote.host, remote.protocol)
}

/// Returns the first real host that the template connects to.
pub(super) fn first_host(template: &ClientTemplate) -> Option<String> {
    let mut hosts = template.remotes().into_iter().map(|remote| remote.host);
    hosts.find(|host| !HostKind::classify(host).is_to_be_replaced())
}

/// Returns the host by which clients reach `listener`. That is `known_host`, unless the server
/// listens only on another address. A router presumably forwards to a private address.
pub(super) fn host(listener: &VpnListener, known_host: &str) -> String {
    let is_local_trial = is_loopback_host(known_host);
    let is_address = known_host.parse::<IpAddr>().is_ok();
    if let Some(local) = listener.local_address()
        && !local.is_unspecified()
        && (is_local_trial || (is_address && is_public(local)))
    {
        return local.to_string();
    }

    if is_local_trial && listener.is_ipv6_only && listener.family == Some(IpFamily::V6) {
        return Ipv6Addr::LOCALHOST.to_string();
    }
    known_host.to_owned()
}

/// Returns the first UDP socket of `server` that other machines can reach.
pub(super) fn udp_listener(server: &VpnServer) -> Option<&VpnListener> {
    let mut reachable = server.listeners.iter().filter(|listener| !is_internal(listener, server));
    reachable.find(|listener| listener.protocol == VpnProtocol::Udp)
}

const fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => !(address.is_private() || address.is_loopback()),
        IpAddr::V6(address) => !(address.is_unique_local() || address.is_loopback()),
    }
}

/// Where the profiles of a template should connect.
pub(super) struct RemoteTargets<'a> {
    pub(super) servers: &'a [&'a VpnServer],
    /// The instances on this machine that the profiles are not for.
    pub(super) others: &'a [VpnServer],
    /// The host of the links.
    pub(super) link_host: &'a str,
    /// Whether the administrator has named the port, which then overrides the template.
    pub(super) is_port_named: bool,
}

impl RemoteTargets<'_> {
    /// Leads the template to each of the servers. A port on which no instance listens stays,
    /// because a router may forward it.
    pub(super) fn fit(&self, template: &mut ClientTemplate, remarks: &mut RunPlan) {
        let Some(first) = self.listeners().next() else { return };
        self.correct(template, first);

        let remotes = template.remotes();
        if !remotes.is_empty() && !self.are_reached_by(&remotes) {
            remarks.add(PlanStep::new(NoteKind::PortNotInTemplate, format!(
                "The server listens on {} {}, which no `remote` of the template names. Profiles \
                 connect only if their port is forwarded to it.",
                first.protocol,
                first.public_port()
            )));
        } else if !template.has("connection") {
            self.add_missing(template);
        }

        if template.has("connection") && template.has("remote") {
            remarks.add(PlanStep::new(NoteKind::ConnectionBlocks, "The template has `<connection>` blocks, so OpenVPN 2 ignores each `remote` outside \
                 of them."));
        }
    }

    fn listeners(&self) -> impl Iterator<Item = &VpnListener> {
        self.servers.iter().flat_map(|server| &server.listeners)
    }

    fn are_reached_by(&self, remotes: &[ClientRemote]) -> bool {
        self.servers.iter().any(|server| reach(remotes, server))
    }

    /// Returns `true` if a router could forward the port of one of `remotes` to a server.
    fn may_be_forwarded(&self, remotes: &[ClientRemote]) -> bool {
        let has_protocol = |remote: &ClientRemote| {
            self.listeners().any(|listener| listener.protocol == remote.protocol)
        };
        remotes.iter().any(has_protocol) && !self.others.iter().any(|other| reach(remotes, other))
    }

    /// Corrects the remotes that cannot lead to a server. `first` is the default target.
    fn correct(&self, template: &mut ClientTemplate, first: &VpnListener) {
        let remotes = template.remotes();
        let is_reached = self.are_reached_by(&remotes);
        let may_be_forwarded = !self.is_port_named && self.may_be_forwarded(&remotes);
        // Only a container has a port on this machine's loopback address forwarded to it.
        let has_container = self.servers.iter().any(|server| server.mounted_at.is_some());

        for old in &remotes {
            let is_sample = HostKind::classify(&old.host).is_to_be_replaced();
            let is_direct = is_loopback_host(&old.host) && !has_container;
            let has_wrong_port = !is_reached && (is_sample || is_direct || !may_be_forwarded);

            let mut new = old.clone();
            if has_wrong_port || (is_sample && old.port.is_none()) {
                new.port = Some(first.public_port());
                new.protocol = first.protocol;
            }
            let Some(port) = new.port else { continue };

            let listener = self.listeners().find(|listener| new.fit(listener) == Fit::Port);
            if is_sample {
                new.host = host(listener.unwrap_or(first), self.link_host);
            } else if let Some(listener) = listener
                && is_direct
                && old.host != "localhost"
            {
                new.host = host(listener, &old.host);
            }
            if line(&new) == line(old) {
                continue;
            }

            let why =
                if is_sample { "the host was a placeholder" } else { "the server listens there" };
            if old.block_index().is_some() {
                template.apply(&old.redirect(&new.host, port, new.protocol), why);
            } else {
                // The other `remote` lines stay.
                template.replace(old.line, &line(&new), why);
            }
        }
    }

    /// Adds a `remote` for each socket that the template does not reach, UDP first.
    fn add_missing(&self, template: &mut ClientTemplate) {
        let mut sockets = Vec::new();
        for server in self.servers {
            sockets.extend(server.listeners.iter().map(|listener| (*server, listener)));
        }
        sockets.sort_by_key(|(_, listener)| listener.protocol != VpnProtocol::Udp);

        for (server, listener) in sockets {
            let remotes = template.remotes();
            let is_reached =
                remotes.iter().any(|to| to.port.is_some() && to.fit(listener) == Fit::Port);
            if is_reached || (is_internal(listener, server) && reach(&remotes, server)) {
                continue;
            }
            let known_host = remotes.first().map_or(self.link_host, |remote| &remote.host);
            let host = host(listener, known_host);
            let line = format!("remote {host} {} {}", listener.public_port(), listener.protocol);
            template.add(&line, &format!("{} listens there", server.name()));
        }
    }
}

/// Returns `true` for a socket that other machines are not known to reach.
fn is_internal(listener: &VpnListener, server: &VpnServer) -> bool {
    let is_local = listener.local.as_deref().is_some_and(is_loopback_host);
    let is_unpublished = server.has_own_network && listener.published_port.is_none();
    is_local || is_unpublished || listener.port == 0
}
