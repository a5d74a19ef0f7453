//! The common name in the certificates of downloads, and what follows from it.

use crate::config::{Config, ProfilesConfig};
use crate::os::input;
use crate::vpn::server::{ConfigLine, VpnServer};

/// Returns the lines of `[profiles]` that choose the common name for `servers`, and says why.
pub(super) fn choose(servers: &[&VpnServer], remarks: &mut Vec<String>) -> String {
    let single = servers.iter().find(|server| server.duplicate_cn.is_none());
    let rule = servers.iter().find_map(|server| rule(server));
    let duplicate = servers.iter().find_map(|server| server.duplicate_cn.as_ref());
    let why = match (rule, duplicate) {
        (Some((option, place)), _) => format!("`{option}` ({place}) may key on that name"),
        (None, Some(place)) => format!("`duplicate-cn` ({place}) lets devices share it"),
        (None, None) => {
            remarks.push(
                "Each download has a common name of its own, such as alice.4f3c2a10, because no \
                 option of the server keys on the name. So a user can connect several devices at once."
                    .to_owned(),
            );
            return "common_name = \"per-download\"".to_owned();
        }
    };
    remarks.push(format!("The common name of each download is the user's name, because {why}."));
    remarks.extend(single.map(|server| one_device(Some(*server))));
    let duplicate_cn = if single.is_none() { "\nduplicate_cn = true" } else { "" };
    format!("common_name = \"user\"{duplicate_cn}")
}

/// Returns the first option that may key on the common name.
fn rule(server: &VpnServer) -> Option<(&str, &ConfigLine)> {
    let named = server.name_rules.first().map(|rule| (rule.option.as_str(), &rule.place));
    // The installers always have this file. It matters once it has kept an address for a user.
    let pool = server.pool_file.as_ref().filter(|file| {
        file.value.is_file()
            && input::bytes(&file.value, input::LIST_MAX).is_ok_and(|text| text.contains(&b','))
    });
    named.or_else(|| pool.map(|file| ("ifconfig-pool-persist", &file.place)))
}

/// Returns the text with which `server` wants each common name to begin.
pub(super) fn prefix(server: &VpnServer) -> Option<(&str, &ConfigLine)> {
    let check = server.peer.x509_name.as_ref()?;
    let (prefix, part) = &check.value;
    (part == "name-prefix").then_some((prefix.as_str(), &check.place))
}

/// Returns the remark for a link with several uses, if only one of its downloads can be connected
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
    servers.iter().find(|server| server.duplicate_cn.is_none()).map(|one| one_device(Some(one)))
}

fn one_device(server: Option<&VpnServer>) -> String {
    let remedy = server.map_or_else(
        || "unless the VPN server has the line `duplicate-cn`.".to_owned(),
        |server| {
            format!(
                "until you add the line `duplicate-cn` to {} and restart that server.",
                server.file.display()
            )
        },
    );
    format!("A user has one device connected at a time, {remedy}")
}
