//! Whether a user or a device is out.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{AdminRole, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::revocations::NewRevocation;
use super::servers::ServerConfirmation;
use super::ways_in::{UserAccess, Verdict, WayIn};

/// Whether a user, a device, or the devices of a revocation can still connect.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
pub struct AccessVerdict {
    pub verdict: Verdict,
    /// The verdict for people, in one line without a final period.
    #[serde(deserialize_with = "plain")]
    #[schema(example = "alice is out: 2 devices revoked, 1 connection closed")]
    pub summary: String,
    pub open_ways: Vec<WayIn>,
    /// What jeton could not check, and why a tunnel may be left.
    #[serde(deserialize_with = "plain")]
    pub doubts: Vec<String>,
    /// Why a tunnel that is up may last; `null` if no tunnel is left.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub tunnels_left: Option<String>,
    /// For a user: whether the PKI has a valid certificate; `null` if that is not known.
    #[schema(required = true)]
    pub pki_certificate: Option<bool>,
    /// The commands in `open_ways` and `doubts` that this API can carry out, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<VerdictStep>,
}

/// A command that a verdict recommends.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
pub struct VerdictStep {
    pub action: StepAction,
    /// The name of the device or of the user; `null` for `assign`.
    #[schema(required = true)]
    pub target: Option<String>,
    /// The command as the texts have it.
    #[serde(deserialize_with = "plain")]
    pub command: String,
    /// The lowest role that may take the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = AdminRole, required = false)]
    pub role: Option<AdminRole>,
    /// The index of the entry of `open_ways` that recommends the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u32, required = false)]
    pub open_way: Option<usize>,
    /// The index of the entry of `doubts` that recommends the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u32, required = false)]
    pub doubt: Option<usize>,
    /// The remedy of that way, or that doubt, in words without the command.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub text: Option<String>,
}

/// `close_elsewhere` sets `closed_elsewhere`, and `assign` gives older certificates their owners.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StepAction {
    RevokeDevice,
    Block,
    Unblock,
    CloseElsewhere,
    Assign,
}

impl UserAccess {
    pub fn judged(user: UserName, judged: AccessVerdict) -> Self {
        let AccessVerdict { verdict, summary, open_ways, doubts, pki_certificate, .. } = judged;
        let (verdict, summary) = (Some(verdict), Some(summary));
        Self { user, open_ways, doubts, pki_certificate, verdict, summary }
    }
}

/// What to judge. Each list may be missing.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct VerdictQuery {
    /// Users who are blocked, or past their last day.
    #[schema(max_items = 60, required = false)]
    pub users: Vec<UserName>,
    /// A revoked device: its listed name or its serial number.
    #[schema(example = "alice.4f3c2a10")]
    pub device: Option<String>,
    /// Revocations with their devices, as they were sent.
    #[schema(min_items = 1, max_items = 60, required = false)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub revocations: Vec<NewRevocation>,
    /// The `since` in the answer to the revocation, to count the tunnels that it has closed.
    #[schema(maximum = 9_007_199_254_740_991_u64)]
    pub since: Option<u64>,
    /// How many seconds to wait for what jeton is about to close or to check; the default is 5.
    #[schema(value_type = Option<u32>, minimum = 0, maximum = 30)]
    pub wait: u32,
}

/// Verdicts, and what the VPN servers have confirmed.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct VerdictList {
    /// For the users, the device and the revocations, in the order of the request.
    pub verdicts: Vec<AccessVerdict>,
    pub confirmation: ServerConfirmation,
    /// Whether waiting will revoke no further access.
    pub is_settled: bool,
}
