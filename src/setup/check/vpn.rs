//! The findings about the VPN servers, for a command on their machine.

use std::path::PathBuf;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use rustix::process::geteuid;

use crate::api::node::NodeFindings;
use crate::client::AdminClient;
use crate::config::Config;
use crate::keyring::SigningKeys;
use crate::mint::signing::passphrase::PassphraseArgs;
use crate::node::vpn_watch::examine;
use crate::setup::grant::{Lack, lacks};
use crate::token::UnixSeconds;
use crate::vpn::findings::{FindingLevel, FindingName, Sampling, VpnFinding, published_path};

/// The profiles of how many users are compared with the servers.
const USERS_MAX: usize = 2_000;

/// How long to wait for the node. One that hangs must not hold up the check of its files.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// What `config check` says of a configuration that names no VPN server.
pub(crate) const NO_SERVER: &str = "no VPN server is named, so nothing shows that profiles connect \
    or that ended ones are refused: add `[openvpn] config = [\"/etc/openvpn/server/server.conf\"]`";

/// Returns all findings, the faults first: those of the files, and those that only the running node
/// can have.
pub(crate) fn findings(config: &Config, now: UnixSeconds) -> Vec<VpnFinding> {
    let mut found = examine(config, Sampling::First(USERS_MAX), now).findings;
    let is_known = found.iter().any(|finding| finding.name == FindingName::ProfilesUnreadable);
    let of_node = of_node(config).unwrap_or_default().into_iter();
    found.extend(of_node.filter(|finding| {
        finding.name == FindingName::RevokedUserHasDownloads
            || finding.name == FindingName::ProfilesUnreadable && !is_known
    }));
    if geteuid().is_root()
        && found.iter().all(|finding| finding.name != FindingName::ProfilesUnreadable)
    {
        found.extend(access(config).filter(|finding| !finding.is_among(&config.openvpn.ignore)));
    }
    found.sort_by_key(|finding| finding.level);
    found
}

/// Returns the findings of the node that runs here, if it can be asked without a passphrase.
pub(crate) fn of_node(config: &Config) -> Option<Vec<VpnFinding>> {
    let has_socket = config.admin.socket.exists();
    SigningKeys::load(config.keys.signing.as_deref().filter(|_| has_socket)?, None).ok()?;
    let node = AdminClient::open(config, None, &PassphraseArgs::default()).ok()?;
    let (answer, answered) = mpsc::channel();
    thread::Builder::new()
        .spawn(move || answer.send(node.get::<NodeFindings>("status").ok()).is_ok())
        .ok()?;
    let NodeFindings { findings } = answered.recv_timeout(ANSWER_WITHIN).ok()??;
    let known = findings.into_iter().filter_map(|finding| {
        Some(VpnFinding {
            name: FindingName::of(&finding.name)?,
            level: if finding.level == "fault" {
                FindingLevel::Fault
            } else {
                FindingLevel::Warning
            },
            server: finding.server.map(PathBuf::from),
            cause: finding.cause,
            remedy: finding.remedy,
            stops: finding.stops_downloads,
        })
    });
    Some(known.collect())
}

/// Returns what the node's user cannot read. What the service grants at its first start is no
/// finding.
fn access(config: &Config) -> Option<VpnFinding> {
    let was_granted = config.file.as_deref().is_some_and(|file| published_path(file).exists());
    let all = lacks(config).into_iter().filter(|lack| was_granted || lack.refusal.is_some());
    let Lack { path, is_of_user, refusal } =
        all.min_by_key(|lack| (lack.refusal.is_none(), lack.is_of_user))?;
    let level =
        if refusal.is_some() && !is_of_user { FindingLevel::Fault } else { FindingLevel::Warning };
    let cause = format!("the node's user cannot read {}", path.display());
    let remedy = refusal.unwrap_or_else(|| "run `jeton config grant`".to_owned());
    Some(VpnFinding {
        level,
        ..VpnFinding::warning(FindingName::ProfilesUnreadable, cause, remedy)
    })
}
