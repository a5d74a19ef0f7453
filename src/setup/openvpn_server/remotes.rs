//! Where the profiles of a template connect, and how to lead them to a server.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::path::Path;

use super::template::ClientTemplate;
use crate::profile::server::syntax::{ConfigOption, parse_options};
use crate::vpn::server::{IpFamily, VpnListener, VpnProtocol, VpnServer, port_number};

/// One `remote` of a template, with the defaults that apply to it.
#[derive(Clone)]
pub(super) struct TemplateRemote {
    host: String,
    port: u16,
    protocol: VpnProtocol,
    /// Its line; `None` in a `<connection>`.
    line: Option<usize>,
}

impl TemplateRemote {
    fn reaches(&self, listener: &VpnListener) -> bool {
        (self.port, self.protocol) == (listener.port, listener.protocol)
    }
}

/// Writes the line.
impl fmt::Display for TemplateRemote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "remote {} {} {}", self.host, self.port, self.protocol)
    }
}

pub(super) fn of_template(template: &ClientTemplate) -> Vec<TemplateRemote> {
    let general = template.all(&["port", "rport", "proto"]);
    let mut remotes: Vec<_> =
        template.all(&["remote"]).into_iter().map(|one| remote(one, &general, true)).collect();
    for block in template.all(&["connection"]) {
        let own = parse_options(block.value().as_bytes(), Path::new("")).unwrap_or_default();
        let before = general.iter().copied().filter(|one| one.place.line < block.place.line);
        let defaults: Vec<_> = before.chain(&own).collect();
        let last = own.iter().rfind(|one| one.name() == "remote");
        remotes.extend(last.map(|one| remote(one, &defaults, false)));
    }
    remotes
}

fn remote(option: &ConfigOption, defaults: &[&ConfigOption], is_outside: bool) -> TemplateRemote {
    let default = |names: &[&str]| {
        defaults.iter().rfind(|one| names.contains(&one.name())).map(|one| one.value())
    };
    let port = option.arg(1).or_else(|| default(&["port", "rport"])).and_then(port_number);
    let protocol = option.arg(2).or_else(|| default(&["proto"])).and_then(VpnProtocol::parse);
    TemplateRemote {
        host: option.value().to_owned(),
        port: port.unwrap_or(1194),
        protocol: protocol.map_or(VpnProtocol::Udp, |(protocol, _)| protocol),
        line: is_outside.then_some(option.place.line),
    }
}

pub(super) fn reach(remotes: &[TemplateRemote], server: &VpnServer) -> bool {
    remotes.iter().any(|remote| server.listeners.iter().any(|listener| remote.reaches(listener)))
}

/// Returns the host by which clients reach `listener`: that of the links, unless the server listens
/// on another address only. A private one is presumably forwarded to.
pub(super) fn host(listener: &VpnListener, of_links: &str) -> String {
    let local = listener.local.as_ref().and_then(|local| local.parse::<IpAddr>().ok());
    let address = of_links.parse::<IpAddr>().ok();
    let is_trial = is_loopback(of_links);
    let is_public = |local: &IpAddr| match local {
        IpAddr::V4(local) => !(local.is_private() || local.is_loopback()),
        IpAddr::V6(local) => !(local.is_unique_local() || local.is_loopback()),
    };
    let local = local.filter(|local| !local.is_unspecified());
    let local = local.filter(|local| is_trial || address.is_some() && is_public(local));
    let is_ipv6_only = listener.is_ipv6_only && listener.family == Some(IpFamily::V6);
    let local = local.or_else(|| (is_trial && is_ipv6_only).then_some(Ipv6Addr::LOCALHOST.into()));
    local.map_or_else(|| of_links.to_owned(), |local| local.to_string())
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Returns the first host that the template names.
pub(super) fn first_host(template: &ClientTemplate) -> Option<String> {
    of_template(template).into_iter().map(|remote| remote.host).find(|host| !is_placeholder(host))
}

/// Returns `true` for what samples have in place of a host.
fn is_placeholder(host: &str) -> bool {
    let is_upper_case = host.contains('_') && !host.contains(|c: char| c.is_ascii_lowercase());
    is_upper_case || host.starts_with("my-server-") || host.contains(['<', '{', '$'])
}

/// Leads the template to each of `servers`. Another port than theirs may be forwarded, so it stays,
/// unless it is that of one of the `others`.
pub(super) fn fit(
    template: &mut ClientTemplate,
    (servers, others): (&[&VpnServer], &[VpnServer]),
    of_links: &str,
    remarks: &mut Vec<String>,
) {
    let listeners: Vec<_> = servers.iter().flat_map(|server| &server.listeners).collect();
    let Some(first) = listeners.first() else { return };
    let mut remotes = of_template(template);
    let is_reached = servers.iter().any(|server| reach(&remotes, server));
    let is_for_another = others.iter().any(|server| reach(&remotes, server));
    let may_be_forwarded = !is_for_another
        && remotes.iter().any(|remote| listeners.iter().any(|one| one.protocol == remote.protocol));
    for remote in &mut remotes {
        let Some(line) = remote.line else { continue };
        let (before, is_sample) = (remote.to_string(), is_placeholder(&remote.host));
        // Only a container has a port on this machine's loopback address forwarded to it.
        let is_direct =
            is_loopback(&remote.host) && servers.iter().all(|server| server.mounted_at.is_none());
        if !is_reached && (is_sample || is_direct || !may_be_forwarded) {
            (remote.port, remote.protocol) = (first.port, first.protocol);
        }
        let reached = listeners.iter().find(|listener| remote.reaches(listener));
        if is_sample {
            remote.host = host(reached.unwrap_or(first), of_links);
        } else if let Some(listener) = reached.filter(|_| is_direct && remote.host != "localhost") {
            remote.host = host(listener, &remote.host);
        }
        if remote.to_string() != before {
            let why = if is_sample { "it named no host" } else { "the server listens there" };
            template.replace(line, remote.to_string(), why);
        }
    }
    let is_reached = servers.iter().any(|server| reach(&remotes, server));
    if !is_reached && !remotes.is_empty() {
        remarks.push(format!(
            "The server listens on {} {}, which no `remote` of the template names. Profiles connect \
             only if their port is forwarded to it.",
            first.protocol, first.port
        ));
        return;
    }
    let has_blocks = remotes.iter().any(|remote| remote.line.is_none());
    for server in servers.iter().filter(|_| !has_blocks) {
        if let Some(listener) = server.listeners.first().filter(|_| !reach(&remotes, server)) {
            let known = remotes.first().map_or(of_links, |remote| &remote.host);
            let (host, port, protocol) = (host(listener, known), listener.port, listener.protocol);
            let remote = TemplateRemote { host, port, protocol, line: None };
            template.add(remote.to_string().into(), &format!("{} listens there", server.name()));
            remotes.push(remote);
        }
    }
}
