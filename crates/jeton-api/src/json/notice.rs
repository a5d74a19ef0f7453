//! What everyday commands pass on.

use jeton_core::text::plain_fields::plain;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::people::ProblemInfo;

/// What an administrator should learn without asking.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ServiceNotice {
    /// The public URL with which the service was started.
    #[serde(deserialize_with = "plain")]
    pub public_url: Option<String>,
    /// The worst error, an address that has stopped answering, or an expiry within 14 days; missing if
    /// there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = ProblemInfo, required = false)]
    pub problem: Option<ProblemInfo>,
}
