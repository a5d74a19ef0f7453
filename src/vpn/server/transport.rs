//! How clients reach a server: its sockets, its device, and what both sides negotiate.

use std::path::Path;

use super::argument::{last_parsed, located, number, text};
use super::value::{
    Compression, DeviceType, IpFamily, Located, Negotiation, VpnListener, VpnProtocol,
};
use crate::os::input;
use crate::profile::server::option_list::OptionList;
use crate::profile::server::syntax::{ConfigOption, RefusedLine};

/// The default port.
const PORT: u16 = 1194;

/// Returns the sockets. 2.7 opens one for each `local`, and 2.6 takes the last.
pub(super) fn listeners(list: &OptionList) -> Result<Vec<VpnListener>, RefusedLine> {
    let (port_option, proto) = (list.last(&["port", "lport"]), list.last(&["proto"]));
    let general = last_parsed(list, &["proto"], |option| protocol(option, 0))?;
    let (general, family) = general.unwrap_or((VpnProtocol::Udp, None));
    let listener = |local: Option<&ConfigOption>| {
        let with = |index| local.filter(|local| local.arg(index).is_some());
        let protocol = with(2).map_or(Ok(general), |local| protocol(local, 2).map(|own| own.0))?;
        let port_at = with(1).map(|local| (local, 1)).or_else(|| Some((port_option?, 0)));
        Ok(VpnListener {
            local: local.map(ConfigOption::value).filter(|host| *host != "*").map(str::to_owned),
            port: port_at.map_or(Ok(PORT), |(option, index)| port(option, index))?,
            protocol,
            family,
            is_ipv6_only: list.all(&["bind"]).any(|bind| bind.value() == "ipv6only"),
            port_place: port_at.map(|(option, _)| option.place.clone()),
            protocol_place: with(2).or(proto).map(|option| option.place.clone()),
        })
    };
    let mut locals: Vec<_> = list.all(&["local"]).map(Some).collect();
    if locals.is_empty() {
        locals.push(None);
    } else if locals.iter().flatten().all(|local| local.arg(1).is_none()) {
        // Both versions take this configuration, and both listen on the last.
        locals.rotate_right(1);
    }
    locals.into_iter().map(listener).collect()
}

fn protocol(
    option: &ConfigOption,
    index: usize,
) -> Result<(VpnProtocol, Option<IpFamily>), RefusedLine> {
    let parsed = VpnProtocol::parse(option.arg(index).unwrap_or_default());
    parsed.ok_or_else(|| option.refused("has an unknown protocol; expected udp or tcp"))
}

/// Returns argument `index` of `option`, which is a number or a name in `/etc/services`.
pub(super) fn port(option: &ConfigOption, index: usize) -> Result<u16, RefusedLine> {
    let port = port_number(option.arg(index).unwrap_or_default());
    port.ok_or_else(|| option.refused("has no port; expected a number up to 65535"))
}

/// Returns the port that a number or a name in `/etc/services` stands for.
pub(crate) fn port_number(name: &str) -> Option<u16> {
    name.parse().ok().or_else(|| {
        let services = input::bytes(Path::new("/etc/services"), input::LIST_MAX).ok()?;
        String::from_utf8_lossy(&services).lines().find_map(|line| {
            let mut words = line.split('#').next()?.split_whitespace();
            let (first, number) = (words.next()?, words.next()?.split('/').next()?);
            (first == name || words.any(|alias| alias == name)).then(|| number.parse().ok())?
        })
    })
}

pub(super) fn device(list: &OptionList) -> Result<Option<Located<DeviceType>>, RefusedLine> {
    let Some(device) = list.last(&["dev"]) else { return Ok(None) };
    let option = list.last(&["dev-type"]).unwrap_or(device);
    let kind = DeviceType::of_name(option.value())
        .filter(|kind| option.name() == "dev" || kind.to_string() == option.value())
        .ok_or_else(|| {
            option.refused("is neither tun nor tap; expected `dev-type tun` or `tap`")
        })?;
    Ok(Some(located(option, kind)))
}

/// Returns `true` if `comp-lzo` or `compress` with `argument` does more than frame packets. Since
/// 2.6, a client takes such a line from the server only if it has one, or `allow-compression`.
pub(crate) fn compresses(option: &str, argument: Option<&str>) -> bool {
    match option {
        "comp-lzo" => argument != Some("no"),
        _ => matches!(argument, Some("lzo" | "lz4" | "lz4-v2")),
    }
}

impl Negotiation {
    /// Returns the line that the server pushes, if it [`compresses`].
    pub(crate) fn pushed_algorithm(&self) -> Option<&str> {
        let line = self.pushed_compression.as_deref()?;
        let mut words = line.split_whitespace();
        compresses(words.next()?, words.next()).then_some(line)
    }
}

pub(super) fn negotiation(list: &OptionList) -> Result<Negotiation, RefusedLine> {
    let names = |options: &[&str]| {
        let option = list.last(options)?;
        let names = option.value().split(':').filter(|name| !name.is_empty());
        Some(located(option, names.map(str::to_owned).collect::<Vec<_>>()))
    };
    let compression = list.last(&["comp-lzo", "compress"]).map(|option| {
        let argument = option.arg(0).map(str::to_owned);
        let compression = match (option.name(), option.value()) {
            ("comp-lzo", _) => Compression::CompLzo(argument),
            (_, "migrate") => Compression::Migrate,
            _ => Compression::Compress(argument),
        };
        located(option, compression)
    });
    let is_compression =
        |line: &&str| matches!(line.split_whitespace().next(), Some("comp-lzo" | "compress"));
    let pushed = list.all(&["push"]).map(ConfigOption::value);
    Ok(Negotiation {
        data_ciphers: names(&["data-ciphers", "ncp-ciphers"]),
        fallback_cipher: text(list, "data-ciphers-fallback"),
        cipher: text(list, "cipher"),
        compat_mode: last_parsed(list, &["compat-mode"], compat_mode)?,
        auth: text(list, "auth"),
        groups: names(&["tls-groups"]),
        tls_min: last_parsed(list, &["tls-version-min"], tls_version)?,
        tls_max: last_parsed(list, &["tls-version-max"], tls_version)?,
        tls_ciphers: names(&["tls-cipher"]),
        tls_suites: names(&["tls-ciphersuites"]),
        cert_profile: text(list, "tls-cert-profile"),
        compression,
        pushed_compression: pushed.rev().find(is_compression).map(str::to_owned),
        verifies_options: list.last(&["opt-verify"]).is_some(),
        fragment: number(list, "fragment").filter(|size| size.value > 0),
        tun_mtu: number(list, "tun-mtu"),
    })
}

fn compat_mode(option: &ConfigOption) -> Result<(u32, u32), RefusedLine> {
    let mut parts = option.value().split('.').map(|part| part.parse().ok());
    let version = parts.next().flatten().zip(parts.next().flatten());
    version.ok_or_else(|| option.refused("has no version; expected one such as 2.4.0"))
}

fn tls_version(option: &ConfigOption) -> Result<Located<u8>, RefusedLine> {
    let minor = match (option.value(), option.arg(1)) {
        ("1.0", _) => 0,
        ("1.1", _) => 1,
        ("1.2", _) => 2,
        ("1.3", _) | (_, Some("or-highest")) => 3,
        _ => return Err(option.refused("has no version; expected 1.0 to 1.3")),
    };
    Ok(located(option, minor))
}
