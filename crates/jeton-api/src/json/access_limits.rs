//! The users whose links are refused, now or from a date on.

use std::collections::BTreeSet;

use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a program should know before it mints links.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct AccessLimits {
    /// The blocked users.
    pub blocked: Vec<UserName>,
    /// The users who have a last day of access.
    pub last_days: Vec<AccessEnd>,
    /// The users whose exported profile contains the key of a revoked device; missing if there are none.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub lost_keys: BTreeSet<UserName>,
    /// Whether a block or a last day ends only links, because the profiles are exports that jeton
    /// cannot revoke; missing if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_only_links: bool,
    /// Whether the ledger is rolled back, so that no link that is minted now can ever work; missing if
    /// not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rolled_back: bool,
    /// When the ledger began. It refuses all links that were minted earlier.
    pub born_at: UnixSeconds,
}

/// The end of a user's access.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct AccessEnd {
    pub user: UserName,
    /// The first second without access.
    pub until: UnixSeconds,
    /// Whether `jeton mint` took the day from a column of leaving dates; missing if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub from_leaving_date: bool,
}
