//! Warns if the VPN server would refuse the profiles of new links.

use std::path::PathBuf;

use jeton_core::problem::Problem;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{NewUserName, ProfileKind, UnixSeconds};
use jeton_openvpn::findings::{Examination, FindingName, Sampling, Stops};
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ProfilesConfig};
use jeton_service::node::vpn_watch::examine;

use crate::cli::global::Global;
use crate::cli::terminal::output;

/// The most users whose profiles are compared with the servers.
const USERS_MAX: usize = 16;

/// Warns if the links of `users`, or of a table if `users` is empty, deliver no profile for now.
/// The links are minted anyway, because they work as soon as the cause is fixed. Returns `true`
/// if it has warned of that.
pub(super) fn warn(
    users: &[NewUserName],
    kind: ProfileKind,
    global: &Global,
    now: UnixSeconds,
) -> bool {
    let Ok(config) = global.loaded() else { return false };
    if users.is_empty() && !config.openvpn.config.is_empty() {
        let Examination { stops, .. } = examine(config, Sampling::First(USERS_MAX), now);
        if let Some(cause) = stops.cause_for_all(kind) {
            warn_of_stop("the profile", cause);
            return true;
        }
    }

    let mut has_warned = false;
    for user in users.iter().take(USERS_MAX).map(NewUserName::name) {
        let Examination { stops, findings, .. } = examine(config, Sampling::Only(user), now);
        if let Some(cause) = stops.cause_for_all(kind) {
            warn_of_stop("the profile", cause);
            return true;
        }

        let not_admitted =
            findings.iter().find(|finding| finding.name == FindingName::UserNotAdmitted);
        if let Some(cause) = stops.cause_for(user, kind) {
            warn_of_stop(&format!("the profile of {user}"), cause);
            has_warned = true;
        } else if let Some(finding) = not_admitted {
            output::warn(one_line(&format!("{user} cannot connect for now: {finding}")));
        }
    }
    has_warned
}

/// Returns the stops of this machine's servers, if a new device could bypass a rule there.
pub(super) fn stops_for_rules(config: &Config, now: UnixSeconds) -> Option<Stops> {
    let has_own_names =
        matches!(config.profiles, Some(ProfilesConfig::Issue { plain_names: false, .. }));
    // Most servers have no such directory, and a second examination would only slow `mint` down.
    let may_have_files = |file: &PathBuf| {
        !VpnServer::read(file).is_ok_and(|server| server.client_config_dir.is_none())
    };
    (has_own_names && config.openvpn.config.iter().any(may_have_files))
        .then(|| examine(config, Sampling::First(1), now).stops)
}

fn warn_of_stop(profile: &str, cause: &Problem) {
    output::warn(one_line(&format!(
        "{profile} would not connect, so the link delivers nothing and keeps its uses until you fix \
         this: {cause}"
    )));
}
