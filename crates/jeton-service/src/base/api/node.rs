//! What a node says of itself.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{AdminRole, KeyId, KeyPurpose, UnixSeconds, UserName};
use jeton_ledger::NodeId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The admin token that a request is made with, and what the node can do.
#[derive(Serialize, ToSchema)]
pub(crate) struct SessionInfo {
    /// The name in the admin token.
    pub(crate) user: UserName,
    pub(crate) role: AdminRole,
    /// When the admin token expires.
    pub(crate) expires_at: UnixSeconds,
    /// Whether this node mints.
    pub(crate) can_mint: bool,
    /// The version of jeton.
    pub(crate) version: &'static str,
}

/// The state of a node and its ledger.
#[derive(Serialize, ToSchema)]
pub(crate) struct StatusReport {
    /// The version of jeton.
    pub(crate) version: &'static str,
    /// Whether the node could grant a use now.
    pub(crate) ready: bool,
    /// Why it could not; `null` if it could.
    #[schema(required = true)]
    pub(crate) trouble: Option<String>,
    /// Whether this node has not heard from a majority for so long that it delivers nothing. Then
    /// all of this may be out of date, and so may be what the node knows of revoked admin tokens.
    pub(crate) is_stale: bool,
    /// When this node last heard from a majority; `null` if it has not since its start.
    #[schema(required = true)]
    pub(crate) last_heard: Option<UnixSeconds>,
    /// The id of this node.
    pub(crate) node_id: NodeId,
    /// The current leader; `null` if this node knows none.
    #[schema(required = true)]
    pub(crate) leader: Option<NodeId>,
    /// The Raft term: the number of elections, won or not, that this node knows of.
    pub(crate) term: u64,
    /// When this ledger began to count.
    pub(crate) born_at: UnixSeconds,
    /// The greatest timestamp in the log.
    pub(crate) log_time: UnixSeconds,
    /// The last log entry that this node applied.
    pub(crate) applied: u64,
    /// The keys whose tokens this node accepts.
    pub(crate) keys: Vec<KeyInfo>,
    /// When the certificate of the public listener expires; `null` if it has none.
    #[schema(required = true)]
    pub(crate) certificate_expires_at: Option<UnixSeconds>,
    /// When the next certificate is ordered; `null` without `[acme]`.
    #[schema(required = true)]
    pub(crate) acme_next_attempt: Option<UnixSeconds>,
    /// Why the last order of a certificate has failed; `null` if it has not.
    #[schema(required = true)]
    pub(crate) acme_last_error: Option<String>,
    /// Whether this node mints.
    pub(crate) can_mint: bool,
    /// The time by which this node judges tokens.
    pub(crate) now: UnixSeconds,
    /// How the profiles and the VPN servers of this machine disagree, the faults first.
    pub(crate) findings: Vec<FindingInfo>,
}

/// The findings of a [`StatusReport`], as a client reads them.
#[derive(Deserialize)]
pub(crate) struct NodeFindings {
    pub(crate) findings: Vec<FindingInfo>,
}

/// One way in which profiles and a VPN server disagree, or will.
#[derive(Deserialize, Serialize, ToSchema)]
#[schema(as = Finding)]
pub(crate) struct FindingInfo {
    /// Such as `crl-expired`. The troubleshooting guide lists all names.
    pub(crate) name: String,
    /// `fault` or `warning`.
    #[schema(pattern = "^(fault|warning)$")]
    pub(crate) level: String,
    /// The configuration file of the server; `null` if it is about none.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub(crate) server: Option<String>,
    /// What is wrong.
    #[serde(deserialize_with = "plain")]
    pub(crate) cause: String,
    /// The command or the line that mends it.
    #[serde(deserialize_with = "plain")]
    pub(crate) remedy: String,
    /// Whether links answer 503 because of it.
    pub(crate) stops_downloads: bool,
}

/// A key whose tokens are accepted.
#[derive(Serialize, ToSchema)]
#[schema(as = Key)]
pub(crate) struct KeyInfo {
    pub(crate) key_id: KeyId,
    pub(crate) purpose: KeyPurpose,
}

/// The request to trust the clock of a node. It has no fields.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewClockTrust {}

/// The request to acknowledge what the ledger has lost. It has no fields.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewLossAcknowledgment {}

/// What was acknowledged.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(crate) struct AcknowledgedLoss {
    /// Whether the ledger had adopted revocations from a VPN server.
    pub(crate) set_back: bool,
    /// Whether a restore may have lost certificates, or the bindings of accounts.
    pub(crate) restored: bool,
}

/// A clock that is trusted.
#[derive(Deserialize, Serialize, ToSchema)]
pub(crate) struct TrustedClock {
    /// What it shows.
    pub(crate) now: UnixSeconds,
    /// The greatest timestamp in the log before. If it was later than `now`, the ledger's time was
    /// set back.
    pub(crate) log_time_before: UnixSeconds,
}

/// The hash of the state that a node has counted.
#[derive(Deserialize, Serialize, ToSchema)]
#[schema(as = StateName)]
pub(crate) struct StateHash {
    /// The last log entry in it.
    pub(crate) applied: u64,
    /// The SHA-256 of all uses, revocations and permissions, in hex.
    #[serde(deserialize_with = "plain")]
    #[schema(pattern = "^[0-9a-f]{64}$")]
    pub(crate) hash: String,
}
