//! How clients reach a server: its sockets, its device, and what both sides negotiate.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigOption, RefusedLine};

use super::argument::{last_parsed, line, located, number, text};
use super::value::{
    Compression, DeviceType, IpFamily, Located, Negotiation, VpnListener, VpnProtocol, VpnServer,
};

/// The default of `port`.
pub(crate) const DEFAULT_PORT: u16 = 1194;

/// The default of `tun-mtu`.
pub const DEFAULT_MTU: u32 = 1500;

/// The default of `data-ciphers`.
const DEFAULT_CIPHERS: [&str; 3] = ["AES-256-GCM", "AES-128-GCM", "CHACHA20-POLY1305"];

/// Returns the sockets. 2.7 opens a socket for each `local`, and 2.6 only for the last.
pub(super) fn listeners(list: &OptionList) -> Result<Vec<VpnListener>, RefusedLine> {
    let mut locals: Vec<_> = list.all(&["local"]).collect();
    if locals.is_empty() {
        return Ok(vec![listener(list, None)?]);
    }

    if locals.iter().all(|local| local.arg(1).is_none()) {
        // Both versions accept this configuration, and both listen on the last address.
        locals.rotate_right(1);
    }
    locals.into_iter().map(|local| listener(list, Some(local))).collect()
}

/// Returns the socket of a `local` line, whose own port and protocol override the general ones.
fn listener(list: &OptionList, local: Option<&ConfigOption>) -> Result<VpnListener, RefusedLine> {
    let general = last_parsed(list, &["proto"], |option| protocol(option, 0))?;
    let (general_protocol, family) = general.unwrap_or((VpnProtocol::Udp, None));
    let mut listener = VpnListener {
        local: local.map(ConfigOption::value).filter(|host| *host != "*").map(str::to_owned),
        port: DEFAULT_PORT,
        published_port: None,
        protocol: general_protocol,
        family,
        is_ipv6_only: list.all(&["bind"]).any(|bind| bind.value() == "ipv6only"),
        port_place: None,
        protocol_place: line(list, "proto"),
    };

    if let Some(local) = local.filter(|local| local.arg(2).is_some()) {
        listener.protocol = protocol(local, 2)?.0;
        listener.protocol_place = Some(local.place.clone());
    }
    if let Some(local) = local.filter(|local| local.arg(1).is_some()) {
        listener.port = port(local, 1)?;
        listener.port_place = Some(local.place.clone());
    } else if let Some(option) = list.last(&["port", "lport"]) {
        listener.port = port(option, 0)?;
        listener.port_place = Some(option.place.clone());
    }
    Ok(listener)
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
pub fn port_number(name: &str) -> Option<u16> {
    if let Ok(number) = name.parse() {
        return Some(number);
    }

    let services = input::bytes(Path::new("/etc/services"), input::LIST_MAX).ok()?;
    String::from_utf8_lossy(&services).lines().find_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let service = words.next()?;
        let number = words.next()?.split('/').next()?.parse().ok()?;
        (service == name || words.any(|alias| alias == name)).then_some(number)
    })
}

pub(super) fn device(list: &OptionList) -> Result<Option<Located<DeviceType>>, RefusedLine> {
    let Some(device) = list.last(&["dev"]) else { return Ok(None) };
    let option = list.last(&["dev-type"]).unwrap_or(device);
    let kind = DeviceType::from_name(option.value())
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

/// Returns the ciphers that a client or a server offers for the data channel, in upper case. The
/// arguments are the values of its options.
pub(crate) fn offered_ciphers(
    data_ciphers: Option<&str>,
    cipher: Option<&str>,
    compat_mode: Option<(u32, u32)>,
) -> Vec<String> {
    let mut ciphers = Vec::new();
    for name in data_ciphers.unwrap_or("DEFAULT").split(':') {
        match name.trim_start_matches('?') {
            "" => {}
            "DEFAULT" => ciphers.extend(DEFAULT_CIPHERS.map(str::to_owned)),
            name => ciphers.push(name.to_ascii_uppercase()),
        }
    }

    // Since 2.6, `cipher` counts only in the mode for peers older than 2.5.
    if compat_mode.is_some_and(|version| version < (2, 5)) {
        ciphers.extend(cipher.map(str::to_ascii_uppercase));
    }
    ciphers
}

impl VpnServer {
    /// Returns the ciphers that the server offers for the data channel; see [`offered_ciphers`].
    pub fn data_ciphers(&self) -> Vec<String> {
        let Negotiation { data_ciphers, cipher, compat_mode, .. } = &self.negotiation;
        let listed = data_ciphers.as_ref().map(|list| list.value.join(":"));
        let cipher = cipher.as_ref().map(|cipher| cipher.value.as_str());
        offered_ciphers(listed.as_deref(), cipher, *compat_mode)
    }
}

impl Compression {
    /// Returns the option and the argument with which a client frames packets in this way; `None`
    /// if any framing will do.
    pub(crate) fn words(&self) -> Option<(&str, Option<&str>)> {
        match self {
            Self::CompLzo(argument) => Some(("comp-lzo", argument.as_deref())),
            Self::Compress(argument) => Some(("compress", argument.as_deref())),
            Self::Migrate => None,
        }
    }
}

impl Negotiation {
    /// Returns the line with which a client frames packets as the server does.
    pub fn compression_line(&self) -> Option<String> {
        Some(match self.compression.as_ref()?.value.words()? {
            (option, Some(argument)) => format!("{option} {argument}"),
            (option, None) => option.to_owned(),
        })
    }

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

/// Returns the major and the minor number of an OpenVPN version such as `2.4.0`.
pub(crate) fn parse_version(text: &str) -> Option<(u32, u32)> {
    let mut parts = text.split('.');
    let major = parts.next()?.parse().ok()?;
    let minor = parts.next()?.parse().ok()?;
    Some((major, minor))
}

fn compat_mode(option: &ConfigOption) -> Result<(u32, u32), RefusedLine> {
    let version = parse_version(option.value());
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
