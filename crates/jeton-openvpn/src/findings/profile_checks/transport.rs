//! Whether the packets of a client reach the server, and are understood: address, port, protocol,
//! device, routes and framing.

use std::net::IpAddr;

pub(in crate::findings) use crate::client::Fit;
use crate::client::is_private;
use crate::client::routes::{DEFAULT_ROUTE, has_route, is_generated};
use crate::client::{ClientRemote, HostKind, data_channel};
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{ClientSide, Pairing};
use crate::findings::reading::inspection::ServerInspection;
use crate::server::{IpFamily, VpnListener, VpnProtocol, VpnServer};

/// The options through which a server can set the compression of each client.
const PER_CLIENT_OPTIONS: [&str; 3] = ["client-config-dir", "client-connect", "plugin"];

pub(in crate::findings) fn findings(pair: &Pairing<'_>) -> impl Iterator<Item = VpnFinding> {
    let found = [
        port_and_protocol(pair),
        address(pair),
        pair.check(data_channel::device, FindingName::DeviceDiffers),
        pair.check(data_channel::fragment, FindingName::FramingDiffers),
        pair.check(data_channel::mtu, FindingName::FramingDiffers),
        compression(pair),
        missing_route(pair),
    ];
    found.into_iter().flatten()
}

/// Returns the best fit of a remote of `client` with `server`.
pub(in crate::findings) fn fit(client: &ClientSide<'_>, server: &VpnServer) -> Fit {
    client.remotes.iter().map(|remote| remote.best_fit(server)).max().unwrap_or(Fit::None)
}

/// Returns each remote of the client with each listener of the server.
fn routes<'a>(pair: &Pairing<'a>) -> impl Iterator<Item = (&'a ClientRemote, &'a VpnListener)> {
    let listeners = &pair.server.listeners;
    let remotes = pair.client.remotes.iter();
    remotes.flat_map(|remote| listeners.iter().map(move |listener| (remote, listener)))
}

/// Reports a profile whose `remote` is missing, or is not a host.
pub(in crate::findings) fn hosts(client: &ClientSide<'_>) -> Option<VpnFinding> {
    let name = FindingName::RemoteNoHost;
    if client.remotes.is_empty() {
        return Some(no_remote(client));
    }

    let kind = |remote: &ClientRemote| HostKind::classify(&remote.host);
    let host = &client.remotes.iter().find(|remote| kind(remote) != HostKind::Plausible)?.host;
    let remedy =
        format!("write the name or the address of the VPN server there, in {}", client.origin);
    Some(if client.remotes.iter().all(|remote| kind(remote).is_unresolvable()) {
        VpnFinding::refusal(name, format!("`remote {host}` names no host"), remedy)
    } else {
        VpnFinding::warning(name, format!("`remote {host}` looks like a placeholder"), remedy)
    })
}

fn no_remote(client: &ClientSide<'_>) -> VpnFinding {
    let name = FindingName::RemoteNoHost;
    if client.options.has("proto-force") {
        let cause = "no `remote` of the profile has the protocol that `proto-force` demands";
        return VpnFinding::refusal(name, cause, client.remove("proto-force"));
    }

    let cause = if client.options.has("connection") {
        "the `<connection>` blocks of the profile have no `remote`"
    } else {
        "the profile has no `remote`"
    };
    VpnFinding::refusal(name, cause, client.write("remote HOST PORT"))
}

fn port_and_protocol(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (remote, listener) = routes(pair).max_by_key(|(remote, listener)| remote.fit(listener))?;
    let fit = remote.fit(listener);
    // A container's port may be published under any number.
    let is_port_unknown = pair.server.has_own_network && listener.published_port.is_none();
    if fit == Fit::Port || (fit == Fit::Protocol && is_port_unknown) {
        return None;
    }

    let port = listener.public_port();
    let protocol = listener.protocol;
    let own_port = remote.port.map(|port| format!(" port {port}")).unwrap_or_default();
    let mut cause = format!(
        "the server listens on {protocol} port {port}, but profiles connect to {}{own_port}",
        remote.protocol
    );
    if remote.block_index().is_some() && pair.client.options.has("remote") {
        cause.push_str(" (OpenVPN 2 ignores each `remote` outside of the `<connection>` blocks)");
    }

    let remedy = pair.client.remedy(&remote.redirect(&remote.host, port, protocol));
    if fit == Fit::None {
        return Some(VpnFinding::refusal(FindingName::ProtocolDiffers, cause, remedy));
    }
    let remedy = format!(
        "{remedy}; if a router forwards that port, add \"port-differs\" to `openvpn.ignore`"
    );
    Some(VpnFinding::warning(FindingName::PortDiffers, cause, remedy))
}

/// Returns the address or the family to which `listener` is limited, if that limit excludes the
/// packets that a client sends to `remote`.
fn excluding_limit(remote: &ClientRemote, listener: &VpnListener) -> Option<String> {
    let target = remote.host.parse::<IpAddr>().ok();
    let family = match target {
        Some(IpAddr::V4(_)) => Some(IpFamily::V4),
        Some(IpAddr::V6(_)) => Some(IpFamily::V6),
        None => remote.family,
    };

    let local = listener.local_address();
    let only_v4 = listener.family == Some(IpFamily::V4) || matches!(local, Some(IpAddr::V4(_)));
    if only_v4 && family == Some(IpFamily::V6) {
        return Some("IPv4".to_owned());
    }

    // A socket on `::` also accepts IPv4.
    let local = local.filter(|local| !local.is_unspecified());
    let only_v6 = listener.is_ipv6_only || matches!(local, Some(IpAddr::V6(_)));
    if only_v6 && family == Some(IpFamily::V4) {
        return Some("IPv6".to_owned());
    }

    let local = local?;
    let differs = match target {
        Some(target) => {
            let is_translated = is_private(local) && !is_private(target) && !target.is_loopback();
            target != local && !is_translated
        }
        None => local.is_loopback() && remote.host != "localhost",
    };
    differs.then(|| local.to_string())
}

fn address(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let mut excluded = Vec::new();
    for (remote, listener) in routes(pair) {
        if remote.protocol == listener.protocol {
            // One route that reaches the server is enough.
            excluded.push((remote, excluding_limit(remote, listener)?));
        }
    }

    let (remote, limit) = excluded.first()?;
    let family = match remote.family {
        Some(IpFamily::V4) => "4",
        Some(IpFamily::V6) => "6",
        None => "",
    };
    let cause = format!(
        "the server listens only on {limit}, but profiles connect to {} by {}{family}",
        remote.host, remote.protocol
    );
    let remedy =
        format!("correct `remote` in {}, or `local` and `proto` of the server", pair.client.origin);
    Some(if excluded.iter().any(|(remote, _)| may_be_forwarded(remote)) {
        VpnFinding::warning(FindingName::AddressDiffers, cause, remedy)
    } else {
        VpnFinding::refusal(FindingName::AddressDiffers, cause, remedy)
    })
}

/// Returns `false` for UDP to a loopback address, which no router forwards. A program on the
/// client's machine may forward TCP, as stunnel does.
fn may_be_forwarded(remote: &ClientRemote) -> bool {
    let is_loopback = remote.host.parse::<IpAddr>().is_ok_and(|host| host.is_loopback());
    remote.protocol == VpnProtocol::Tcp || !is_loopback
}

fn compression(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let finding = pair.check(data_channel::compression, FindingName::FramingDiffers)?;
    let mut rules = pair.server.name_rules.iter();
    let may_differ_by_client = pair.server.negotiation.pushed_compression.is_none()
        && rules.any(|rule| PER_CLIENT_OPTIONS.contains(&rule.option.as_str()));
    Some(if may_differ_by_client { finding.into_warning() } else { finding })
}

/// Warns about a generated template that sends nothing through the tunnel. In the administrator's own
/// template, that is a choice.
fn missing_route(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let options = &pair.client.options;
    if !is_generated(options) || has_route(options) || !pair.side.inspection.gives_no_route() {
        return None;
    }
    Some(route_missing(&pair.client.origin))
}

/// Returns the warning that neither the server nor `template` gives clients a route.
pub fn route_missing(template: &str) -> VpnFinding {
    let cause = "neither the server nor the profiles set a route, so all traffic bypasses the VPN, \
                 except that to its own addresses";
    let remedy = format!(
        "to send all traffic through it, write `{DEFAULT_ROUTE}` in {template}, and give existing \
         devices new profiles with `jeton device renew --all`. If this is intended, add \
         \"route-missing\" to `openvpn.ignore`"
    );
    VpnFinding::warning(FindingName::RouteMissing, cause, remedy)
}

impl ServerInspection {
    /// Returns `true` if the server certainly gives its clients no route.
    pub fn gives_no_route(&self) -> bool {
        let has_default_file =
            self.client_files.as_ref().is_some_and(|files| files.contains_key("DEFAULT"));
        let may_differ_by_client = has_default_file
            || self.user_files.has_rules
            || self.user_files.is_incomplete
            || self.server.login.unknown_plugin.is_some();
        self.server.pushes_no_route && !may_differ_by_client
    }
}
