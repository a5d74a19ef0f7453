//! Whether packets of a client reach the server, and are understood: address, port, protocol,
//! device and framing. Pure.

use std::net::IpAddr;

use super::finding::{FindingName, VpnFinding};
use super::pair::{ClientSide, Pairing};
use crate::profile::ClientRemote;
use crate::vpn::server::{
    Compression, DeviceType, IpFamily, VpnListener, VpnProtocol, VpnServer, compresses,
};

/// How well the remotes of a profile fit a server; the best is last.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Fit {
    None,
    Protocol,
    Port,
}

fn fit_of(remote: &ClientRemote, listener: &VpnListener) -> Fit {
    if remote.is_tcp() != (listener.protocol == VpnProtocol::Tcp) {
        Fit::None
    } else if remote.port.is_none_or(|port| port == listener.port) {
        Fit::Port
    } else {
        Fit::Protocol
    }
}

fn routes<'a>(
    client: &'a ClientSide<'_>,
    server: &'a VpnServer,
) -> impl Iterator<Item = (&'a ClientRemote, &'a VpnListener)> {
    client.remotes.iter().flat_map(|remote| server.listeners.iter().map(move |one| (remote, one)))
}

pub(super) fn fit(client: &ClientSide<'_>, server: &VpnServer) -> Fit {
    routes(client, server).map(|(remote, one)| fit_of(remote, one)).max().unwrap_or(Fit::None)
}

/// Returns `Some(true)` if no client can resolve `host`, and `Some(false)` if it looks like the
/// example of a manual.
fn is_no_host(host: &str) -> Option<bool> {
    let address = host.split_once('%').map_or(host, |(address, _zone)| address);
    if let Ok(address) = address.parse::<IpAddr>() {
        return address.is_unspecified().then_some(false);
    }
    let name = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    let is_allowed = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
    let is_malformed =
        name.split('.').any(|label| label.is_empty() || !label.chars().all(is_allowed));
    let is_masked = name.contains('.')
        && name.split('.').next_back().is_some_and(|last| last.bytes().all(|b| b == b'x'))
        && name.split('.').count() == 4;
    let words: Vec<_> = name.split(['-', '_', '.']).collect();
    let is_word = |word: &&str| {
        [
            "your", "my", "the", "server", "vpn", "public", "external", "remote", "ip", "host",
            "hostname", "address", "domain", "name", "here", "changeme", "1", "2",
        ]
        .contains(word)
    };
    let is_phrase = words.iter().all(is_word) && (words.len() > 1 || name == "changeme");
    // A name of one label may resolve in a local network, but hardly one with an underscore.
    let is_variable = !name.contains('.') && name.contains('_');
    if is_malformed || is_masked || is_variable && (is_phrase || !host.contains(char::is_lowercase))
    {
        return Some(true);
    }
    (is_variable || is_phrase && !name.contains('.')).then_some(false)
}

/// Returns the finding of a profile whose `remote` is no host.
pub(super) fn hosts(client: &ClientSide<'_>) -> Option<VpnFinding> {
    let remedy =
        format!("write the name or the address of the VPN server there, in {}", client.origin);
    let Some(first) = client.remotes.iter().find(|remote| is_no_host(&remote.host).is_some())
    else {
        let none = || {
            VpnFinding::stop(
                FindingName::RemoteNoHost,
                "the profile has no `remote`",
                client.write("remote HOST PORT"),
            )
        };
        return client.remotes.is_empty().then(none);
    };
    let host = &first.host;
    Some(if client.remotes.iter().all(|remote| is_no_host(&remote.host) == Some(true)) {
        VpnFinding::stop(
            FindingName::RemoteNoHost,
            format!("`remote {host}` names no host"),
            remedy,
        )
    } else {
        let cause = format!("`remote {host}` looks like a placeholder");
        VpnFinding::warning(FindingName::RemoteNoHost, cause, remedy)
    })
}

pub(super) fn findings(pair: &Pairing<'_>) -> impl Iterator<Item = VpnFinding> {
    [route(pair), address(pair), device(pair), fragment(pair), mtu(pair), compression(pair)]
        .into_iter()
        .flatten()
}

fn route(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (remote, listener) =
        routes(pair.client, pair.server).max_by_key(|(remote, one)| fit_of(remote, one))?;
    let VpnListener { port, protocol, .. } = listener;
    let own_port = remote.port.map(|port| format!(" port {port}")).unwrap_or_default();
    let own = if remote.is_tcp() { "tcp" } else { "udp" };
    let cause = format!(
        "the server listens on {protocol} port {port}, but profiles connect to {own}{own_port}"
    );
    let remedy = pair.client.write(&format!("remote {} {port} {protocol}", remote.host));
    match fit_of(remote, listener) {
        Fit::None => Some(VpnFinding::stop(FindingName::ProtocolDiffers, cause, remedy)),
        Fit::Protocol => {
            let remedy = format!(
                "{remedy}; if a router forwards that port, add \"port-differs\" to `openvpn.ignore`"
            );
            Some(VpnFinding::warning(FindingName::PortDiffers, cause, remedy))
        }
        Fit::Port => None,
    }
}

/// Returns `true` for an address that a router may translate to or from another one.
fn is_private(address: IpAddr) -> bool {
    match address {
        // With the shared space of RFC 6598.
        IpAddr::V4(v4) => v4.is_private() || matches!(v4.octets(), [100, 64..=127, ..]),
        IpAddr::V6(v6) => v6.is_unique_local(),
    }
}

/// Returns why `listener` does not get what is sent to `remote`, unless something forwards it.
fn misses(remote: &ClientRemote, listener: &VpnListener) -> Option<String> {
    let target = remote.host.parse::<IpAddr>().ok();
    let local = listener.local.as_ref().and_then(|local| local.parse::<IpAddr>().ok());
    let is_v6 = target
        .map(|target| target.is_ipv6())
        .or_else(|| remote.protocol.contains(['4', '6']).then(|| remote.protocol.contains('6')));
    let only_v4 =
        listener.family == Some(IpFamily::V4) || local.is_some_and(|local| local.is_ipv4());
    let local = local.filter(|local| !local.is_unspecified());
    let only_v6 = listener.is_ipv6_only || local.is_some_and(|local| local.is_ipv6());
    match is_v6 {
        Some(true) if only_v4 => return Some("IPv4".to_owned()),
        Some(false) if only_v6 => return Some("IPv6".to_owned()),
        Some(_) | None => {}
    }
    let local = local?;
    let differs = match target {
        Some(target) => {
            target != local && (!is_private(local) || is_private(target) || target.is_loopback())
        }
        None => local.is_loopback() && remote.host != "localhost",
    };
    differs.then(|| local.to_string())
}

fn address(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let usable =
        routes(pair.client, pair.server).filter(|(remote, one)| fit_of(remote, one) > Fit::None);
    let missed: Option<Vec<_>> =
        usable.map(|(remote, one)| Some((remote, misses(remote, one)?))).collect();
    let missed = missed?;
    // No router forwards these. Over TCP, a program on the client's machine may, as stunnel does.
    let is_lost = missed.iter().all(|(remote, _)| {
        !remote.is_tcp() && remote.host.parse::<IpAddr>().is_ok_and(|host| host.is_loopback())
    });
    let (remote, local) = missed.first()?;
    let finding = VpnFinding::stop(
        FindingName::AddressDiffers,
        format!(
            "the server listens only on {local}, but profiles connect to {} by {}",
            remote.host, remote.protocol
        ),
        format!("correct `remote` in {}, or `local` and `proto` of the server", pair.client.origin),
    );
    Some(if is_lost { finding } else { finding.into_warning() })
}

fn device(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let wanted = pair
        .server
        .device
        .as_ref()
        .map(|device| device.value)
        .filter(|one| *one != DeviceType::Null)?;
    let options = &pair.client.options;
    let is_typed = options.has("dev-type");
    let own = options.value(&["dev-type"]).or_else(|| options.value(&["dev"]))?;
    let line = format!("{} {wanted}", if is_typed { "dev-type" } else { "dev" });
    (!own.starts_with(&wanted.to_string()) && own != "null").then(|| {
        let cause = format!(
            "the server has a {wanted} device, but profiles have `{own}`, so no packet arrives"
        );
        VpnFinding::stop(FindingName::DeviceDiffers, cause, pair.client.write(&line))
    })
}

fn fragment(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let client = pair.client;
    if client.options.varies(&["fragment"]) {
        return None;
    }
    let has_own = client.options.value(&["fragment"]).is_some_and(|size| size != "0");
    let (cause, remedy) =
        match pair.server.negotiation.fragment.as_ref().filter(|size| size.value > 0) {
            Some(size) if !has_own => {
                ("the server", client.write(&format!("fragment {}", size.value)))
            }
            None if has_own => ("the profile", client.remove("fragment")),
            Some(_) | None => return None,
        };
    let cause = format!("only {cause} has `fragment`, so no packet arrives");
    Some(VpnFinding::stop(FindingName::FramingDiffers, cause, remedy))
}

/// What comes before a packet that is not compressed. Source: OpenVPN 2.6, `compstub.c`.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Framing {
    Nothing,
    Byte,
    SwappedByte,
}

fn framing(option: &str, argument: Option<&str>) -> Framing {
    match (option, argument) {
        ("comp-lzo", _) | (_, Some("lzo")) => Framing::Byte,
        (_, None | Some("stub" | "lz4")) => Framing::SwappedByte,
        (_, Some(_)) => Framing::Nothing,
    }
}

fn pushed_compression(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (options, line) = (&pair.client.options, pair.server.negotiation.pushed_algorithm()?);
    let own = options.all(&["comp-lzo", "compress"]).pop();
    let is_taken = own.is_some_and(|(option, args)| compresses(option, args.first().copied()))
        || options.value(&["allow-compression"]).is_some_and(|word| word != "no")
        || options.has("compat-mode");
    (!is_taken).then(|| {
        let cause = format!("the server pushes `{line}`, which these profiles do not allow");
        VpnFinding::stop(FindingName::FramingDiffers, cause, pair.client.write(line))
    })
}

fn mtu(pair: &Pairing<'_>) -> Option<VpnFinding> {
    const DEFAULT: u32 = 1_500;
    let (options, negotiation) = (&pair.client.options, &pair.server.negotiation);
    let wanted = negotiation.tun_mtu.as_ref().map_or(DEFAULT, |mtu| mtu.value);
    let own = options.value(&["tun-mtu"]).map_or(Some(DEFAULT), |mtu| mtu.parse().ok())?;
    (negotiation.verifies_options && own != wanted && !options.varies(&["tun-mtu"])).then(|| {
        let cause = format!("the server has `opt-verify` and an MTU of {wanted}, profiles {own}");
        let remedy = pair.client.write(&format!("tun-mtu {wanted}"));
        VpnFinding::stop(FindingName::FramingDiffers, cause, remedy)
    })
}

fn compression(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (client, negotiation) = (pair.client, &pair.server.negotiation);
    let wanted = match negotiation.compression.as_ref().map(|line| &line.value) {
        _ if negotiation.pushed_compression.is_some() => return pushed_compression(pair),
        Some(Compression::Migrate) => return None,
        Some(Compression::CompLzo(argument)) => Some(("comp-lzo", argument.as_deref())),
        Some(Compression::Compress(argument)) => Some(("compress", argument.as_deref())),
        None => None,
    };
    let own = client.options.all(&["comp-lzo", "compress"]).pop();
    let own = own.map(|(option, args)| (option, args.first().copied()));
    let of = |line: Option<(&str, Option<&str>)>| {
        line.map_or(Framing::Nothing, |(option, argument)| framing(option, argument))
    };
    if of(wanted) == of(own) {
        return None;
    }
    let remedy = match (wanted, own) {
        (Some((option, Some(argument))), _) => client.write(&format!("{option} {argument}")),
        (Some((option, None)), _) => client.write(option),
        (None, own) => client.remove(own?.0),
    };
    let cause = "the server and the profiles frame packets for compression differently, so no \
                 packet arrives";
    let finding = VpnFinding::stop(FindingName::FramingDiffers, cause, remedy);
    // These may set the compression of each client.
    let sets = ["client-config-dir", "client-connect", "plugin"];
    let may_be_set = pair.server.name_rules.iter().any(|rule| sets.contains(&rule.option.as_str()));
    Some(if may_be_set { finding.into_warning() } else { finding })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_placeholders_from_hosts() {
        for host in [
            "YOUR_SERVER_IP",
            "<server>",
            "{{host}}",
            "$HOST",
            "x.x.x.x",
            "1.2.3.xxx",
            "h:1194",
            "your_server_ip",
        ] {
            assert_eq!(is_no_host(host), Some(true), "{host}");
        }
        for host in ["my-server-1", "0.0.0.0", "your-server-ip", "office_gw"] {
            assert_eq!(is_no_host(host), Some(false), "{host}");
        }
        for host in [
            "vpn",
            "vpn.example.com.",
            "my-vpn.host",
            "a_b.example.org",
            "fe80::1%eth0",
            "10.0.0.1",
        ] {
            assert_eq!(is_no_host(host), None, "{host}");
        }
    }
}
