//! The findings about the VPN servers, for a command on their machine.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use jeton_core::keyring::SigningKeys;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::{FindingName, Sampling, VpnFinding, published_path};
use jeton_service::base::api::node::NodeFindings;
use jeton_service::mint::signing::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;
use jeton_service::node::vpn_watch::examine;
use rustix::process::geteuid;

use crate::client::AdminClient;
use crate::setup::grant::{Lack, lacks};

/// How long to wait for the node. A node that hangs must not hold up the check of its files.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// What `config check` says of a configuration that names no VPN server.
pub(crate) const NO_SERVER: &str = "no VPN server is named, so jeton cannot check that profiles \
    connect or that revoked devices are refused: add \
    `[openvpn] config = [\"/etc/openvpn/server/server.conf\"]`";

/// Examines the files, and adds what only the running node knows. The faults come first.
pub(crate) fn findings(config: &Config, now: UnixSeconds) -> Vec<VpnFinding> {
    let mut found = examine(config, Sampling::HEALTH, now).findings;
    let mut from_node = ask_node(config).unwrap_or_default();
    from_node.retain(|finding| needs_node(finding.name) && !has(&found, finding.name));
    found.extend(from_node);
    with_missing_access(config, found)
}

/// Returns the same findings for a command that runs often. The node has examined the same users,
/// so the files are examined only if the node cannot be asked.
pub(crate) fn latest_findings(
    config: &Config,
    is_node_up: bool,
    now: UnixSeconds,
) -> Vec<VpnFinding> {
    let from_node = if is_node_up { ask_node(config) } else { None };
    let found = from_node.unwrap_or_else(|| examine(config, Sampling::HEALTH, now).findings);
    with_missing_access(config, found)
}

/// Returns `true` if a command cannot see the finding by itself, because it depends on the ledger
/// or on the node's access to files.
fn needs_node(name: FindingName) -> bool {
    name.is_about_people() || name == FindingName::ProfilesUnreadable
}

fn has(findings: &[VpnFinding], name: FindingName) -> bool {
    findings.iter().any(|finding| finding.name == name)
}

/// Returns the findings of the node that runs here, if it can be asked without a passphrase.
fn ask_node(config: &Config) -> Option<Vec<VpnFinding>> {
    if !config.admin.socket.exists() {
        return None;
    }
    SigningKeys::load(config.keys.signing.as_deref()?, None).ok()?;
    let node = AdminClient::open(config, None, &PassphraseArgs::default()).ok()?;

    let (sender, receiver) = mpsc::channel();
    thread::Builder::new()
        .spawn(move || sender.send(node.get::<NodeFindings>("status").ok()).is_ok())
        .ok()?;
    let answer = receiver.recv_timeout(ANSWER_WITHIN).ok()??;
    Some(
        answer
            .findings
            .into_iter()
            .filter_map(jeton_service::base::api::node::FindingInfo::into_finding)
            .collect(),
    )
}

/// Adds what root can read and the service cannot, and puts the faults first.
fn with_missing_access(config: &Config, mut found: Vec<VpnFinding>) -> Vec<VpnFinding> {
    let name = FindingName::ProfilesUnreadable;
    if geteuid().is_root() && !has(&found, name) && !name.is_among(&config.openvpn.ignore) {
        found.extend(missing_access(config));
    }
    found.sort_by_key(|finding| finding.level);
    found
}

/// Reports the most important file that the service cannot read. Access that the service gets at
/// its first start is not missing.
fn missing_access(config: &Config) -> Option<VpnFinding> {
    let was_granted = config.file.as_deref().is_some_and(|file| published_path(file).exists());
    let Lack { path, is_of_user, refusal } = lacks(config)
        .into_iter()
        .filter(|lack| was_granted || lack.refusal.is_some())
        .min_by_key(|lack| (lack.refusal.is_none(), lack.is_of_user))?;

    let name = FindingName::ProfilesUnreadable;
    let cause = format!("the service's user cannot read {}", path.display());
    Some(match refusal {
        None => VpnFinding::warning(name, cause, "run `jeton config grant`"),
        Some(remedy) if is_of_user => VpnFinding::warning(name, cause, remedy),
        Some(remedy) => VpnFinding::fault(name, cause, remedy),
    })
}
