//! The requests and responses that scripts for OpenVPN Access Server's Web API expect.

use jeton_core::token::{Lifetime, NewUserName, ProfileKind, UnixSeconds, UseLimit, UserName};
use serde::Serialize;
use utoipa::ToSchema;

use super::schemas;

/// A token to mint, in the words of Access Server.
#[derive(ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewTokenUrl {
    /// The user whose profile it gives.
    pub username: NewUserName,
    /// The kind of profile.
    #[schema(schema_with = schemas::access_server_kind, required = false)]
    pub profile_type: Option<ProfileKind>,
    /// For how many seconds it is valid; the default is an hour.
    #[schema(schema_with = schemas::lifetime, required = false)]
    pub lifetime: Lifetime,
    /// How many uses it has; the default is one.
    #[schema(schema_with = schemas::usages, required = false)]
    pub usages: UseLimit,
}

/// A login with an admin token as its password.
#[derive(ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "only the password decides; the document has the other fields")]
pub struct PasswordLogin {
    /// An admin token, such as `jeton admin-link --format token` prints.
    pub(crate) password: String,
    /// It is ignored: the admin token names its holder.
    pub(crate) username: Option<String>,
    /// It is ignored: the admin token has the role.
    pub(crate) request_admin: Option<bool>,
    /// It is ignored.
    pub(crate) totp: Option<String>,
}

/// What a script sends with its further requests.
#[derive(Serialize, ToSchema)]
pub struct AuthToken {
    /// The value for the header `X-OpenVPN-As-AuthToken`. It contains the admin token.
    pub auth_token: String,
    /// When the admin token expires.
    pub expires_after: UnixSeconds,
    /// The same time: a renewal does not extend an admin token.
    pub renewable_until: UnixSeconds,
    pub user_properties: LoginProperties,
}

/// Who has logged in.
#[derive(Serialize, ToSchema)]
pub struct LoginProperties {
    /// The holder of the admin token.
    pub username: UserName,
    /// Always `admin`, as Access Server calls everyone who may mint links.
    pub user_type: &'static str,
    /// Always `false`.
    pub requires_mfa_enrollment: bool,
}
