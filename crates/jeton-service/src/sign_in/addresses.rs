//! The addresses at which a sign-in begins and ends.

use hyper::http::uri::Authority;
use jeton_core::token::url::PublicUrl;

use super::settings::is_loopback;

/// The page of a user's devices, at the public listener.
pub const ACCOUNT_PATH: &str = "/account";

/// Where the provider returns a user, at the public listener.
pub(crate) const USER_CALLBACK_PATH: &str = "/account/callback";

/// Where the provider returns an operator, at the admin listener.
pub(crate) const OPERATOR_CALLBACK_PATH: &str = "/sign-in/callback";

/// Returns the redirect address for users.
pub fn user_callback(public_url: &PublicUrl) -> String {
    format!("{public_url}{USER_CALLBACK_PATH}")
}

/// Returns the redirect address for operators who reach the admin listener at `host`, which may
/// have a port. A listener without TLS is on loopback, so another name is that of a proxy with TLS.
pub fn operator_callback(host: &str, has_tls: bool) -> String {
    let is_local = host.parse::<Authority>().is_ok_and(|host| is_loopback(host.host()));
    let scheme = if is_local && !has_tls { "http" } else { "https" };
    format!("{scheme}://{host}{OPERATOR_CALLBACK_PATH}")
}
