//! The state of the sign-in provider, and the test of a sign-in.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{AdminRole, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The route of `jeton sign-in test`, which only the local socket has. `POST` begins a test and
/// returns a [`SignInTest`]; `GET` returns the latest one, or `null`.
pub const SIGN_IN_TEST_PATH: &str = "/sign-in/test";

/// The sign-in provider, as the service sees it.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub struct SignInOverview {
    /// The value of `sign_in.issuer`.
    #[serde(deserialize_with = "plain")]
    pub issuer: String,
    /// Why signing in fails; `null` if the provider has just sent its settings and keys.
    #[serde(deserialize_with = "plain")]
    #[schema(required = true)]
    pub problem: Option<String>,
}

/// A sign-in that stores nothing and opens no session.
#[derive(Clone, Deserialize, Serialize)]
pub struct SignInTest {
    /// The address to open in a browser.
    #[serde(deserialize_with = "plain")]
    pub address: String,
    /// What the settings of the service allow that may be unwanted.
    #[serde(deserialize_with = "plain")]
    pub warnings: Vec<String>,
    /// Identifies the settings of the service, which may be older than those in the file.
    pub settings_hash: [u8; 32],
    /// `None` until the browser has come back.
    pub result: Option<SignInTestResult>,
}

/// What the provider has said, and what jeton would decide.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct SignInTestResult {
    /// The claims about the account. They are empty if the provider's answer was not accepted.
    pub claims: serde_json::Map<String, serde_json::Value>,
    /// Whether the account matches `sign_in.users`.
    pub is_user: bool,
    /// The account's role on the admin pages.
    pub role: Option<AdminRole>,
    /// The name that the account has or would get.
    pub user: Option<UserName>,
    /// Whether the account has that name already.
    pub is_bound: bool,
    /// Why the sign-in would be refused, with the remedy.
    #[serde(deserialize_with = "plain")]
    pub refusal: Option<String>,
}
