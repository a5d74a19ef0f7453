//! What a download would do.

use std::net::IpAddr;

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use jeton_redeem::Reason;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::schemas;

/// A download to judge.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The token. Any text is judged.
    pub token: String,
    /// The address that the download would come from, for a token that is limited to a network. The
    /// default is the address that this request comes from.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::address, required = false)]
    pub client: Option<IpAddr>,
}

/// What the download would do.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Prospect)]
pub struct Forecast {
    pub would: Would,
    /// Why it would be refused, as the audit log's word for programs; `null` if it would not.
    #[schema(required = true, example = "used-up")]
    pub code: Option<String>,
    /// Why it would be refused, for people; `null` if it would not.
    #[serde(default, deserialize_with = "plain")]
    #[schema(required = true)]
    pub reason: Option<String>,
    /// The user in the token; `null` if this is not a token.
    #[schema(required = true)]
    pub user: Option<UserName>,
    /// The kind of profile; `null` if this is not a profile token.
    #[schema(required = true)]
    pub profile_type: Option<ProfileKind>,
    /// The clients that accept the profile; `null` if all do, or if it would be refused.
    #[serde(default, deserialize_with = "plain")]
    #[schema(required = true)]
    pub needs: Option<String>,
    /// How many uses are left; `null` if they are not limited, or if it would be refused.
    #[schema(required = true)]
    pub uses_left: Option<u32>,
    /// When the token expires; `null` if this is not a token.
    #[schema(required = true)]
    pub expires_at: Option<UnixSeconds>,
    /// When the link stops working, which is before `expires_at` if its user's last day is; `null` if
    /// it would be refused.
    #[schema(required = true)]
    pub ends_at: Option<UnixSeconds>,
    /// When the profile would stop working; `null` if it never expires, or if it would be refused.
    #[schema(required = true)]
    pub profile_valid_until: Option<UnixSeconds>,
}

impl Forecast {
    /// Returns why it would be refused; `None` if it would not, or if the code is unknown here.
    pub fn refused_for(&self) -> Option<Reason> {
        Reason::ALL.iter().copied().find(|reason| Some(reason.as_str()) == self.code.as_deref())
    }
}

/// The outcome of a download.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Would {
    /// It would deliver the profile.
    Deliver,
    /// It would be refused.
    Refuse,
}
