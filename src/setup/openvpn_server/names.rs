//! The common name in the certificates of devices, and what follows from it.

use jeton_core::os::input;
use jeton_openvpn::server::{ConfigLine, VpnServer};
use jeton_service::node::config::{Config, ProfilesConfig};

/// Returns the lines of `[profiles]` that choose the common name for `servers`, and says why.
pub(super) fn choose(servers: &[&VpnServer], remarks: &mut Vec<String>) -> String {
    let rule = servers.iter().find_map(|server| name_rule(server));
    if rule.is_none() && servers.iter().all(|server| server.duplicate_cn.is_none()) {
        remarks.push(
            "A user can connect several devices at once. Each device has its own name in OpenVPN's \
             log, such as alice.4f3c2a10."
                .to_owned(),
        );
        return "common_name = \"per-download\"".to_owned();
    }

    let Some(server) = servers.iter().find(|server| server.duplicate_cn.is_none()) else {
        remarks.push(
            "A user can connect several devices at once, because the server has `duplicate-cn`."
                .to_owned(),
        );
        return "common_name = \"user\"\nduplicate_cn = true".to_owned();
    };

    let mut remark = one_device(Some(server));
    if let Some(option) = rule {
        remark = format!("{remark} Devices keep their user's name for `{option}`.");
    }
    remarks.push(remark);
    "common_name = \"user\"".to_owned()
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
    const LIMIT: &str = "A user can connect only one device at a time";
    match server {
        Some(server) => format!(
            "{LIMIT}. For more, add `duplicate-cn` to {} and restart OpenVPN.",
            server.file.display()
        ),
        None => format!("{LIMIT}, unless the VPN server has the line `duplicate-cn`."),
    }
}
