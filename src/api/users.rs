//! Users, and who may have `autologin` profiles.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::token::{ProfileKind, UnixSeconds, UserName};

/// All users.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(crate) struct UserList {
    /// Those with a profile and those with a permission or a block, sorted by name.
    pub(crate) users: Vec<UserInfo>,
    /// Whether others can have a profile, too: each download gets its own certificate.
    #[serde(default)]
    pub(crate) any_user: bool,
}

/// A user.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = User)]
pub(crate) struct UserInfo {
    pub(crate) user: UserName,
    /// Whether autologin profiles are allowed.
    pub(crate) autologin: bool,
    /// Whether all links of this user are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) blocked: bool,
    /// Whether there is a profile for this user.
    pub(crate) profile: bool,
    /// What the user can have; only if it was asked for and there is a profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ready: Option<ProfileReadiness>,
}

/// The profiles that a download would deliver now.
#[derive(Clone, Debug, Default, Deserialize, Serialize, ToSchema)]
pub(crate) struct ProfileReadiness {
    /// The kinds that the user can have.
    pub(crate) kinds: Vec<ProfileKind>,
    /// When the certificate expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub(crate) expires_at: Option<UnixSeconds>,
    /// The clients that accept them, unless all do: `OpenVPN Connect or OpenVPN 2.7`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) needs: Option<String>,
    /// Why there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) problem: Option<String>,
}

/// What a user may have.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Permission {
    /// Whether autologin profiles are allowed from now on.
    pub(crate) allowed: bool,
}

/// Whether to block a user.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewBlock {
    /// Whether all links of the user are refused from now on.
    pub(crate) blocked: bool,
}

/// What a block, or its end, has done.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(crate) struct BlockInfo {
    pub(crate) user: UserName,
    /// Whether all links of the user are refused.
    pub(crate) blocked: bool,
    /// Whether they were before.
    pub(crate) was_blocked: bool,
    /// The last second whose links and downloads stay ended after the block.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub(crate) issued_until: Option<UnixSeconds>,
    /// Whether the user's downloads are ended. They cannot be if they share their keys.
    pub(crate) ends_downloads: bool,
    /// How many certificates of downloads were valid until now.
    pub(crate) certificates: usize,
    /// The position that VPN servers have to confirm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) position: Option<u64>,
    /// With `position`: the `since` from which its tunnels are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) since: Option<u64>,
    /// Which downloads could not be ended, because a restore has lost them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unendable: Option<String>,
}

/// What a user may have now.
#[derive(Serialize, ToSchema)]
pub(crate) struct Permitted {
    pub(crate) user: UserName,
    /// Whether autologin profiles are allowed.
    pub(crate) autologin: bool,
}
