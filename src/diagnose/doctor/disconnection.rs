//! Notices a server whose clients a block cannot disconnect.
//!
//! A tool such as Puppet may take the line that `setup` has added out again. Without this check, the
//! first sign of that is a blocked user whose tunnel stays up.

use jeton_core::problem::ProblemName;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ProfilesConfig};

use super::check::{CheckResult, DoctorCheck};
use crate::server_edit::additions::needs_socket;

/// Warns if jeton can revoke devices of `server`, which has no management interface of any kind.
pub(super) fn check(config: &Config, server: &VpnServer) -> Option<DoctorCheck> {
    let openvpn = &config.openvpn;
    let issues = matches!(config.profiles, Some(ProfilesConfig::Issue { .. }));
    let server = openvpn.management.apply_to(server.clone());
    let name = ProblemName::ManagementSocketUnusable;
    if openvpn.ignores(name) || !needs_socket(&server, issues || openvpn.revoke_in_pki) {
        return None;
    }

    let detail =
        format!("{} has no management interface, so a block disconnects nobody", server.name());
    let hint = format!(
        "run `jeton setup`, and if a tool such as Puppet writes that file, give it the same lines; \
         to accept this, add \"{name}\" to `openvpn.ignore`"
    );
    Some(DoctorCheck::new(CheckResult::Warning, name.as_str(), detail).hint(hint))
}
