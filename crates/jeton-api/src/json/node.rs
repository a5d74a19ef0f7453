//! What a node says of itself.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{AdminRole, KeyId, KeyPurpose, UnixSeconds, UserName};
use jeton_ledger::NodeId;
use jeton_openvpn::findings::VpnFinding;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::people::ProblemInfo;

/// The admin token that a request is made with, and what the node can do.
#[derive(Serialize, ToSchema)]
pub struct SessionInfo {
    /// The name in the admin token.
    pub user: UserName,
    pub role: AdminRole,
    /// When the admin token expires.
    pub expires_at: UnixSeconds,
    /// Whether this node mints.
    pub can_mint: bool,
    /// The version of jeton.
    pub version: &'static str,
}

/// The state of a node and its ledger.
#[derive(Serialize, ToSchema)]
pub struct StatusReport {
    /// The version of jeton.
    pub version: &'static str,
    /// Whether the node could grant a use now.
    pub ready: bool,
    /// Why it could not; `null` if it could.
    #[schema(required = true)]
    pub trouble: Option<String>,
    /// Whether this node has not heard from a majority for so long that it delivers nothing. Then
    /// all of this may be out of date, and so may be what the node knows of revoked admin tokens.
    pub is_stale: bool,
    /// When this node last heard from a majority; `null` if it has not since its start.
    #[schema(required = true)]
    pub last_heard: Option<UnixSeconds>,
    /// The id of this node.
    pub node_id: NodeId,
    /// The current leader; `null` if this node knows none.
    #[schema(required = true)]
    pub leader: Option<NodeId>,
    /// The Raft term: the number of elections, won or not, that this node knows of.
    pub term: u64,
    /// When this ledger began to count.
    pub born_at: UnixSeconds,
    /// The greatest timestamp in the log.
    pub log_time: UnixSeconds,
    /// The last log entry that this node applied.
    pub applied: u64,
    /// The keys whose tokens this node accepts.
    pub keys: Vec<KeyInfo>,
    /// When the certificate of the public listener expires; `null` if it has none.
    #[schema(required = true)]
    pub certificate_expires_at: Option<UnixSeconds>,
    /// When the next certificate is ordered; `null` without `[acme]`.
    #[schema(required = true)]
    pub acme_next_attempt: Option<UnixSeconds>,
    /// Why the last order of a certificate has failed; `null` if it has not.
    #[schema(required = true)]
    pub acme_last_error: Option<String>,
    /// Whether this node mints.
    pub can_mint: bool,
    /// The time by which this node judges tokens.
    pub now: UnixSeconds,
    /// How the profiles and the VPN servers of this machine disagree, the errors first.
    pub findings: Vec<FindingInfo>,
    /// All problems, the errors first. Those of users and disks may be some seconds old, and the
    /// sign-in provider is not asked.
    pub problems: Vec<ProblemInfo>,
}

/// One way in which profiles and a VPN server disagree, or will.
#[derive(Deserialize, Serialize, ToSchema)]
#[schema(as = Finding)]
pub struct FindingInfo {
    /// Such as `crl-expired`. The manual lists all names.
    pub name: String,
    /// `fault` or `warning`.
    #[schema(pattern = "^(fault|warning)$")]
    pub level: String,
    /// The configuration file of the server; `null` if it is about none.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub server: Option<String>,
    /// What is wrong.
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// The command or the line that fixes it.
    #[serde(deserialize_with = "plain")]
    pub remedy: String,
    /// Whether links answer 503 because of it.
    pub(crate) stops_downloads: bool,
}

/// A key whose tokens are accepted.
#[derive(Serialize, ToSchema)]
#[schema(as = Key)]
pub struct KeyInfo {
    pub key_id: KeyId,
    pub purpose: KeyPurpose,
}

/// The route that returns [`LoadedKeys`]. Only the local socket has it, and it needs no admin key.
pub const KEYS_PATH: &str = "/nodes/v1/keys";

/// What the running service knows about signing keys.
#[derive(Debug, Deserialize, Serialize)]
pub struct LoadedKeys {
    /// The SHA-256 of each public key that it has loaded, in hex.
    pub trusted: Vec<String>,
    pub revoked: Vec<KeyId>,
}

/// The request to trust the clock of a node. It has no fields.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewClockTrust {}

/// The request to acknowledge what the ledger has lost. It has no fields.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLossAcknowledgment {}

/// What was acknowledged.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct AcknowledgedLoss {
    /// Whether the ledger had adopted revocations from a VPN server.
    pub set_back: bool,
    /// Whether a restore may have lost certificates, or the bindings of accounts.
    pub restored: bool,
}

/// A clock that is trusted.
#[derive(Deserialize, Serialize, ToSchema)]
pub struct TrustedClock {
    /// What it shows.
    pub now: UnixSeconds,
    /// The greatest timestamp in the log before. If it was later than `now`, the ledger's time was
    /// set back.
    pub log_time_before: UnixSeconds,
}

/// The hash of the state that a node has counted.
#[derive(Deserialize, Serialize, ToSchema)]
#[schema(as = StateName)]
pub struct StateHash {
    /// The last log entry in it.
    pub applied: u64,
    /// The SHA-256 of all uses, revocations and permissions, in hex.
    #[serde(deserialize_with = "plain")]
    #[schema(pattern = "^[0-9a-f]{64}$")]
    pub hash: String,
}

impl From<&VpnFinding> for FindingInfo {
    fn from(finding: &VpnFinding) -> Self {
        Self {
            name: finding.name.as_str().to_owned(),
            level: finding.level.as_str().to_owned(),
            server: finding.server.as_ref().map(|file| file.display().to_string()),
            cause: finding.cause.clone(),
            remedy: finding.remedy.clone(),
            stops_downloads: finding.stops_downloads,
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_openvpn::findings::FindingName;

    use super::*;

    #[test]
    fn a_finding_keeps_its_fields_through_the_api() {
        let mut finding = VpnFinding::fault(FindingName::CrlExpired, "old", "renew");
        finding.server = Some("/s.conf".into());
        finding.stops_downloads = true;
        let json = serde_json::json!({
            "name": "crl-expired", "level": "fault", "server": "/s.conf",
            "cause": "old", "remedy": "renew", "stops_downloads": true,
        });
        assert_eq!(serde_json::to_value(FindingInfo::from(&finding)).unwrap(), json);
        assert_eq!(finding.to_string(), "crl-expired: /s.conf: old: renew");
    }
}
