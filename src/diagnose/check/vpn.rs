//! What a command adds to the findings about the VPN servers.

use jeton_openvpn::findings::{FindingName, VpnFinding, published_path};
use jeton_service::node::config::Config;
use rustix::process::geteuid;

use crate::grant::{Lack, lacks};

/// What `config check` says of a configuration that names no VPN server.
pub(crate) const NO_SERVER: &str = "no VPN server is named, so jeton cannot check that profiles \
    connect or that revoked devices are refused: add \
    `[openvpn] config = [\"/etc/openvpn/server/server.conf\"]`";

/// Reports to root the most important file that the service cannot read. Access that the service
/// gets at its first start is not missing.
pub(crate) fn missing_access(config: &Config) -> Option<VpnFinding> {
    let name = FindingName::ProfilesUnreadable;
    if !geteuid().is_root() || name.is_among(&config.openvpn.ignore) {
        return None;
    }

    let was_granted = config.file.as_deref().is_some_and(|file| published_path(file).exists());
    let Lack { path, is_of_user, refusal } = lacks(config)
        .into_iter()
        .filter(|lack| was_granted || lack.refusal.is_some())
        .min_by_key(|lack| (lack.refusal.is_none(), lack.is_of_user))?;

    let cause = format!("the service's user cannot read {}", path.display());
    Some(match refusal {
        None => VpnFinding::warning(name, cause, "run `jeton config grant`"),
        Some(remedy) if is_of_user => VpnFinding::warning(name, cause, remedy),
        Some(remedy) => VpnFinding::fault(name, cause, remedy),
    })
}
