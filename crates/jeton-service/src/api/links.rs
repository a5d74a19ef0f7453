//! Whether links work.

use jeton_core::text::plain_fields::plain;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The result of the service's request for its own public URL.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct LinkOverview {
    /// The public URL.
    #[serde(deserialize_with = "plain")]
    pub url: String,
    pub state: LinkHealth,
    /// Why links are dead or unchecked, or a remark on the certificate.
    #[serde(deserialize_with = "plain")]
    pub detail: Option<String>,
}

/// Whether links work, from best to worst. Behind NAT, they are often `unchecked`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LinkHealth {
    Working,
    Unchecked,
    Dead,
}

impl LinkHealth {
    pub(crate) const ALL: [Self; 3] = [Self::Working, Self::Unchecked, Self::Dead];

    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Working => "working",
            Self::Unchecked => "unchecked",
            Self::Dead => "dead",
        }
    }
}
