//! The findings about the VPN servers, for a command on their machine.

use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::{FindingName, Sampling, VpnFinding, published_path};
use jeton_service::api::node::FindingInfo;
use jeton_service::node::config::Config;
use jeton_service::node::vpn_watch::examine;
use rustix::process::geteuid;

use super::running;
use crate::grant::{Lack, lacks};

/// What `config check` says of a configuration that names no VPN server.
pub(crate) const NO_SERVER: &str = "no VPN server is named, so jeton cannot check that profiles \
    connect or that revoked devices are refused: add \
    `[openvpn] config = [\"/etc/openvpn/server/server.conf\"]`";

/// Examines the files, and adds what only the running node knows. The faults come first.
pub(crate) fn findings(config: &Config, now: UnixSeconds) -> Vec<VpnFinding> {
    let from_node = running::ask(config).map(|node| node.findings).unwrap_or_default();
    file_findings(
        config,
        from_node.into_iter().filter_map(FindingInfo::into_finding).collect(),
        now,
    )
}

/// Examines the files, and adds those findings `from_node` that no file shows. The faults come first.
pub(crate) fn file_findings(
    config: &Config,
    mut from_node: Vec<VpnFinding>,
    now: UnixSeconds,
) -> Vec<VpnFinding> {
    let mut found = examine(config, Sampling::HEALTH, now).findings;
    from_node.retain(|finding| needs_node(finding.name) && !has(&found, finding.name));
    found.extend(from_node);
    if !has(&found, FindingName::ProfilesUnreadable) {
        found.extend(missing_access(config));
    }
    found.sort_by_key(|finding| finding.level);
    found
}

/// Returns `true` if a command cannot see the finding by itself, because it depends on the ledger
/// or on the node's access to files.
fn needs_node(name: FindingName) -> bool {
    name.is_about_people() || name == FindingName::ProfilesUnreadable
}

fn has(findings: &[VpnFinding], name: FindingName) -> bool {
    findings.iter().any(|finding| finding.name == name)
}

/// Reports to root the most important file that the service cannot read. Access that the service
/// gets at its first start is not missing.
pub(super) fn missing_access(config: &Config) -> Option<VpnFinding> {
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
