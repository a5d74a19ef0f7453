//! Whether links work, and where their profiles connect.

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

/// Where profiles connect.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct ProfileOverview {
    /// Up to eight addresses, such as `vpn.example.com, UDP 1194`.
    #[serde(deserialize_with = "plain")]
    pub addresses: Vec<String>,
    /// Whether each address belongs to this machine, or the VPN server answers there.
    pub is_confirmed: bool,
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
    pub const ALL: [Self; 3] = [Self::Working, Self::Unchecked, Self::Dead];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Working => "working",
            Self::Unchecked => "unchecked",
            Self::Dead => "dead",
        }
    }
}
