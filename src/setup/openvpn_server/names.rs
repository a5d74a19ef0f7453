//! The common name in the certificates of devices, and what follows from it.

use std::fs;

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_openvpn::findings::is_user_file;
use jeton_openvpn::server::{ConfigLine, NameRule, VpnServer};
use jeton_service::node::config::{Config, ProfilesConfig};

use super::template_choice::PIVPN_TEMPLATE;

const ONE_DEVICE: &str = "A user can connect only one device at a time";

/// How many devices of a user can be connected at a time.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum DevicesAtOnce {
    One,
    Several,
}

/// Returns the lines of `[profiles]` that choose the common name for `servers`, and says why.
/// Without a wish, devices keep their user's name if anything may depend on it.
pub(super) fn choose(
    servers: &[&VpnServer],
    wanted: Option<DevicesAtOnce>,
    remarks: &mut Vec<String>,
) -> Result<String, Failure> {
    check_possible(servers, wanted, true)?;
    let Some(server) = servers.iter().find(|server| server.duplicate_cn.is_none()) else {
        remarks.push(
            "A user can connect several devices at once, because the server has `duplicate-cn`."
                .to_owned(),
        );
        return Ok("common_name = \"user\"\nduplicate_cn = true".to_owned());
    };

    let rule = servers.iter().find_map(|server| name_rule(server));
    let has_no_rule = rule.is_none() && servers.iter().all(|server| server.duplicate_cn.is_none());
    if wanted.map_or(has_no_rule, |wanted| wanted == DevicesAtOnce::Several) {
        if wanted.is_none() {
            remarks.push(
                "A user can connect several devices at once. Each device has its own name in \
                 OpenVPN's log, such as alice.4f3c2a10."
                    .to_owned(),
            );
        }
        return Ok("common_name = \"per-download\"".to_owned());
    }

    remarks.push(match rule {
        _ if wanted.is_none() && is_open_choice(servers) => format!(
            "warning: {ONE_DEVICE}. `client-config-dir` is empty, so `jeton setup --several-devices` \
             can allow more."
        ),
        Some(option) => {
            format!("{} Devices keep their user's name for `{option}`.", one_device(Some(server)))
        }
        None => one_device(Some(server)),
    });
    Ok("common_name = \"user\"".to_owned())
}

/// Fails if `servers` cannot do what is `wanted`. Only a node that `issues` chooses common names.
pub(super) fn check_possible(
    servers: &[&VpnServer],
    wanted: Option<DevicesAtOnce>,
    issues: bool,
) -> Result<(), Failure> {
    const SEVERAL: &str = "for several devices at once, add `duplicate-cn` to the server instead";
    let strict = servers.iter().find(|server| server.duplicate_cn.is_none());
    let rule = servers.iter().find_map(|server| rule_in_use(server));
    let (what, hint) = match (wanted, strict, rule) {
        (Some(DevicesAtOnce::One), None, _) => (
            "--one-device contradicts `duplicate-cn` of the server".to_owned(),
            "remove that line, or leave out --one-device",
        ),
        (Some(DevicesAtOnce::Several), Some(_), _) if !issues => {
            ("--several-devices needs a certificate for each device".to_owned(), SEVERAL)
        }
        (Some(DevicesAtOnce::Several), Some(_), Some(NameRule { option, place, .. })) => {
            (format!("--several-devices would bypass `{option}` at {place}"), SEVERAL)
        }
        _ => return Ok(()),
    };
    Err(Failure::say(what, hint))
}

/// Returns `true` if only an empty `client-config-dir` speaks for keeping the user's name.
pub(super) fn is_open_choice(servers: &[&VpnServer]) -> bool {
    let is_free = |server: &&VpnServer| {
        server.duplicate_cn.is_none() && rule_in_use(server).is_none() && !is_of_pivpn(server)
    };
    servers.iter().all(is_free) && servers.iter().any(|server| server.client_config_dir.is_some())
}

/// Returns `true` for a server of PiVPN. Its command `pivpn add` gives each user a file in
/// `client-config-dir`, with the lowest address that no such file has.
pub(crate) fn is_of_pivpn(server: &VpnServer) -> bool {
    let ca = server.ca.as_ref().and_then(|ca| ca.value.file());
    server.client_config_dir.is_some()
        && ca.is_some_and(|ca| ca.with_file_name(PIVPN_TEMPLATE).is_file())
}

/// Returns the first rule for names, apart from a `client-config-dir` without a file for any user.
fn rule_in_use(server: &VpnServer) -> Option<&NameRule> {
    let is_empty = server.client_config_dir.as_ref().is_some_and(|dir| {
        let Ok(files) = fs::read_dir(&dir.value) else {
            return matches!(dir.value.try_exists(), Ok(false));
        };
        !files.flatten().any(|file| is_user_file(&file.file_name().to_string_lossy()))
    });
    server.name_rules.iter().find(|rule| !is_empty || rule.option != "client-config-dir")
}

/// Returns the first option that may look a user up by the common name.
fn name_rule(server: &VpnServer) -> Option<&str> {
    if let Some(rule) = server.name_rules.first() {
        return Some(&rule.option);
    }

    // The installers always name this file. It matters once it holds an address for a user.
    let pool = server.pool_file.as_ref()?;
    let has_address = pool.value.is_file()
        && input::bytes(&pool.value, input::LIST_MAX).is_ok_and(|text| text.contains(&b','));
    has_address.then_some("ifconfig-pool-persist")
}

/// Returns the text with which `server` wants each common name to begin.
pub(super) fn prefix(server: &VpnServer) -> Option<(&str, &ConfigLine)> {
    let check = server.peer.x509_name.as_ref()?;
    let (prefix, part) = &check.value;
    (part == "name-prefix").then_some((prefix.as_str(), &check.place))
}

/// Returns the remark for a link with several uses, if only one of its devices can be connected
/// at a time.
pub(crate) fn one_device_remark(config: &Config) -> Option<String> {
    let Some(ProfilesConfig::Issue { plain_names: true, duplicate_cn, .. }) = &config.profiles
    else {
        return None;
    };
    let servers: Vec<_> =
        config.openvpn.config.iter().flat_map(|file| VpnServer::read(file)).collect();
    if servers.is_empty() {
        return (!duplicate_cn).then(|| one_device(None));
    }
    let server = servers.iter().find(|server| server.duplicate_cn.is_none())?;
    Some(one_device(Some(server)))
}

fn one_device(server: Option<&VpnServer>) -> String {
    match server {
        Some(server) => format!(
            "{ONE_DEVICE}. For more, add `duplicate-cn` to {} and restart OpenVPN.",
            server.file.display()
        ),
        None => format!("{ONE_DEVICE}, unless the VPN server has the line `duplicate-cn`."),
    }
}
