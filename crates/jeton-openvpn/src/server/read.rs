//! Reads the configuration of a server into its value.

use std::io;
use std::path::{Path, PathBuf};

use jeton_core::os::input;
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigOption, RefusedLine, key_direction};
use jeton_core::x509::KeySearch;
use zeroize::Zeroizing;

use super::argument::{last_parsed, line, located, map_last, number, text};
use super::key_digest::key_digest;
use super::paths::{PathMapping, ServerPaths, UnitFiles};
use super::pool::AddressPool;
use super::value::{
    ControlChannelKey, ControlChannelKind, CrlVerify, DeviceType, Located, ManagementAddress,
    ManagementInterface, ManagementPassword, PemSource, StatusOutput, VpnServer,
};
use crate::server::{client_checks, key_check, transport};

/// The default of `reneg-sec` and of `tran-window`, in seconds.
const HOUR: u32 = 3600;

/// The default of `hand-window`, in seconds.
const HANDSHAKE: u32 = 60;

/// The options that add a route at a client.
pub(crate) const ROUTE_OPTIONS: [&str; 3] = ["redirect-gateway", "route", "route-ipv6"];

/// With these options the server needs its management interface for another program, or a
/// connection to that interface signals it.
const RESERVING: [&str; 6] = [
    "management-client-auth",
    "management-external-cert",
    "management-external-key",
    "management-hold",
    "management-query-passwords",
    "management-signal",
];

impl VpnServer {
    /// Returns the `reneg-sec` line for clients, unless the server has the default. The side with the
    /// shorter time renegotiates, which repeats the login.
    pub fn reneg_line(&self) -> Option<String> {
        (self.reneg_seconds != HOUR).then(|| format!("reneg-sec {}", self.reneg_seconds))
    }

    /// Reads the password of the management interface; `None` if it has none. OpenVPN takes it only
    /// from a file or from the terminal, never from its configuration.
    pub(crate) fn management_password(&self) -> io::Result<Option<Zeroizing<String>>> {
        match self.management.as_ref().and_then(|management| management.value.password.as_ref()) {
            None => Ok(None),
            Some(ManagementPassword::Typed) => {
                Err(io::Error::other("it was typed when the server started, and is in no file"))
            }
            Some(ManagementPassword::File(path)) => {
                let bytes = input::bytes(path, input::KEY_MAX)?;
                let first = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
                let text = Zeroizing::new(String::from_utf8_lossy(first).into_owned());
                Ok(Some(Zeroizing::new(text.trim_end_matches('\r').to_owned())))
            }
        }
    }
}

/// Returns what the options mean that `known::sift` has kept.
pub(super) fn interpret(
    list: &OptionList,
    mapping: PathMapping<'_>,
) -> Result<VpnServer, RefusedLine> {
    let paths = ServerPaths::new(list, mapping)?;
    let file = list.files.first().cloned().unwrap_or_default();
    let unit = UnitFiles::for_config(&file);
    let pem = |name: &str| map_last(list, name, |option| pem_source(option, &paths));
    let seconds = |name: &str, default: u32| number(list, name).map_or(default, |line| line.value);

    let status = match paths.last_at_start("status")? {
        Some(status) => Some(StatusOutput { file: status.value, place: Some(status.place) }),
        None => unit.status.map(|file| StatusOutput { file, place: None }),
    };

    let listeners = transport::listeners(list)?;
    let device = transport::device(list)?;
    let is_tap = device.as_ref().is_some_and(|device| device.value == DeviceType::Tap);

    Ok(VpnServer {
        file,
        files: list.files.clone(),
        directory: list.directory.clone(),
        listeners,
        has_tcp_proto: text(list, "proto").is_some_and(|proto| proto.value.starts_with("tcp")),
        device,
        negotiation: transport::negotiation(list)?,
        control_keys: control_keys(list, &paths)?,
        ca: pem("ca")?,
        ca_directory: paths.last_while_running("capath")?,
        cert: pem("cert")?,
        extra_certs: pem("extra-certs")?,
        pkcs12: line(list, "pkcs12"),
        crl: map_last(list, "crl-verify", |option| crl(option, list, &paths))?,
        overridden_crls: overridden_crls(list, &paths),
        crl_is_relative: list
            .last(&["crl-verify"])
            .is_some_and(|line| !line.is_inline && Path::new(line.value()).is_relative()),
        secret_files: secret_files(list, &paths)?,
        user: text(list, "user"),
        group: text(list, "group"),
        chroot: paths.last_at_start("chroot")?,
        tmp_dir: paths.last_while_running("tmp-dir")?,
        management: map_last(list, "management", |line| management(line, list, &paths))?,
        gate: key_check::read(list),
        login: client_checks::login(list)?,
        peer: client_checks::peer(list)?,
        name_rules: client_checks::name_rules(list),
        duplicate_cn: line(list, "duplicate-cn"),
        client_config_dir: paths.last_while_running("client-config-dir")?,
        ccd_exclusive: line(list, "ccd-exclusive"),
        pool: AddressPool::read(list, is_tap),
        pushes_no_route: !is_tap && !may_push_a_route(list),
        pool_file: paths.last_at_start("ifconfig-pool-persist")?,
        status,
        port_share: port_share(list),
        port_share_dir: port_share_dir(list, &paths)?,
        pid_file: paths.last_at_start("writepid")?.map(|file| file.value).or(unit.pid_file),
        reneg_seconds: seconds("reneg-sec", HOUR),
        transition_seconds: seconds("tran-window", HOUR),
        handshake_seconds: seconds("hand-window", HANDSHAKE),
        max_clients: number(list, "max-clients"),
        is_multi_client: list.last(&["server", "server-ipv6", "server-bridge"]).is_some()
            || list.last(&["mode"]).is_some_and(|mode| mode.value() == "server"),
        ..VpnServer::default()
    })
}

fn may_push_a_route(list: &OptionList) -> bool {
    let mut pushed = list.all(&["push"]).filter_map(|line| line.value().split_whitespace().next());
    pushed.any(|name| ROUTE_OPTIONS.contains(&name))
        || list.last(&["client-connect", "management-client-auth"]).is_some()
}

/// Returns the host and the port of `port-share`.
fn port_share(list: &OptionList) -> Option<Located<(String, String)>> {
    let option = list.last(&["port-share"])?;
    let host = option.value().to_owned();
    let port = option.arg(1).unwrap_or_default().to_owned();
    Some(located(option, (host, port)))
}

fn port_share_dir(
    list: &OptionList,
    paths: &ServerPaths<'_>,
) -> Result<Option<PathBuf>, RefusedLine> {
    match list.last(&["port-share"]) {
        Some(option) if option.arg(2).is_some() => {
            paths.argument_while_running(option, 2).map(Some)
        }
        Some(_) | None => Ok(None),
    }
}

fn overridden_crls(list: &OptionList, paths: &ServerPaths<'_>) -> Vec<Located<CrlVerify>> {
    let mut lines = list.all(&["crl-verify"]);
    lines.next_back();
    lines.filter_map(|option| crl(option, list, paths).ok()).collect()
}

fn secret_files(list: &OptionList, paths: &ServerPaths<'_>) -> Result<Vec<PathBuf>, RefusedLine> {
    let mut files = Vec::new();
    for option in &list.options {
        let index = match option.name() {
            "key" | "pkcs12" | "askpass" | "auth-gen-token-secret" | "secret" => 0,
            "management" => 2,
            _ if option.is_inline
                && KeySearch::Anywhere.finds_private_key(option.value().as_bytes()) =>
            {
                0
            }
            _ => continue,
        };
        if option.is_inline {
            files.push(option.place.file.clone());
        } else if option.arg(index).is_some_and(|file| file != "stdin") {
            files.push(paths.at_start(option, index)?);
        }
    }
    files.sort();
    files.dedup();
    Ok(files)
}

fn pem_source(
    option: &ConfigOption,
    paths: &ServerPaths<'_>,
) -> Result<Located<PemSource>, RefusedLine> {
    let source = if option.is_inline {
        PemSource::Inline(option.public_blocks())
    } else {
        PemSource::File(paths.at_start(option, 0)?)
    };
    Ok(located(option, source))
}

fn crl(
    option: &ConfigOption,
    list: &OptionList,
    paths: &ServerPaths<'_>,
) -> Result<Located<CrlVerify>, RefusedLine> {
    if option.arg(1).is_some_and(|flag| flag != "dir") {
        return Err(option.refused("takes only `dir` after the path"));
    }
    // A later line without `dir` leaves that flag set.
    let is_directory = list.all(&["crl-verify"]).any(|line| line.arg(1).is_some());
    let crl = match (option.is_inline, is_directory) {
        (true, _) => CrlVerify::Inline(option.public_blocks()),
        (false, true) => CrlVerify::Directory(paths.while_running(option)?),
        (false, false) => CrlVerify::File(paths.while_running(option)?),
    };
    Ok(located(option, crl))
}

fn control_keys(
    list: &OptionList,
    paths: &ServerPaths<'_>,
) -> Result<Vec<ControlChannelKey>, RefusedLine> {
    last_parsed(list, &["key-direction", "tls-auth"], |option| {
        match option.arg(usize::from(option.name() == "tls-auth")) {
            None | Some("0" | "1") => Ok(()),
            Some(_) => Err(option.refused("has a direction other than 0 and 1")),
        }
    })?;
    let direction = key_direction(&list.options).map(|direction| u8::from(direction == "1"));
    if let (Some(_), Some(crypt)) = (list.last(&["tls-auth"]), list.last(&["tls-crypt"])) {
        return Err(crypt.refused("cannot be combined with `tls-auth`"));
    }
    let mut keys = Vec::new();
    for kind in ControlChannelKind::ALL {
        let Some(option) = list.last(&[kind.option()]) else { continue };
        let (file, inline_digest) = if option.is_inline {
            let digest = key_digest(option.value()).ok_or_else(|| option.refused("has no key"))?;
            (option.place.file.clone(), Some(digest))
        } else {
            (paths.at_start(option, 0)?, None)
        };
        let direction = if kind == ControlChannelKind::Auth { direction } else { None };
        let place = option.place.clone();
        keys.push(ControlChannelKey { kind, direction, file, inline_digest, place });
    }
    Ok(keys)
}

fn management(
    option: &ConfigOption,
    list: &OptionList,
    paths: &ServerPaths<'_>,
) -> Result<Located<ManagementInterface>, RefusedLine> {
    // `unix` and a password stay in effect even if a later line lacks them.
    let address = if list.all(&["management"]).any(|line| line.arg(1) == Some("unix")) {
        ManagementAddress::Unix(paths.at_start(option, 0)?)
    } else {
        ManagementAddress::Tcp {
            host: option.value().to_owned(),
            port: transport::port(option, 1)?,
        }
    };
    let password = match list.all(&["management"]).rfind(|line| line.arg(2).is_some()) {
        None => None,
        Some(line) if line.arg(2) == Some("stdin") => Some(ManagementPassword::Typed),
        Some(line) => Some(ManagementPassword::File(paths.at_start(line, 2)?)),
    };
    let interface = ManagementInterface {
        address,
        password,
        connects_out: list.last(&["management-client"]).is_some(),
        is_from_settings: false,
        is_reserved: list.last(&RESERVING).is_some(),
        client_user: text(list, "management-client-user").map(|user| user.value),
        client_group: text(list, "management-client-group").map(|group| group.value),
    };
    Ok(located(option, interface))
}
