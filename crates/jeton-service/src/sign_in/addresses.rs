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

/// Returns `true` if a browser at `host` keeps its cookies for another host than that of
/// `public_url`. A proxy in front of a public host may send the loopback address instead.
pub(crate) fn is_alias(host: &str, public_url: &PublicUrl) -> bool {
    let own = public_url.host();
    host.parse::<Authority>().is_ok_and(|sent| {
        let sent = sent.host().trim_matches(['[', ']']);
        !sent.eq_ignore_ascii_case(own) && (is_loopback(own) || !is_loopback(sent))
    })
}

/// Returns `true` if `host`, which may have a port, is `localhost` or a loopback address.
pub(crate) fn is_loopback_authority(host: &str) -> bool {
    host.parse::<Authority>().is_ok_and(|host| is_loopback(host.host()))
}

/// Returns the redirect address for operators who reach the admin listener at `host`, which may
/// have a port. A listener without TLS is on loopback, so another name is that of a proxy with TLS.
pub fn operator_callback(host: &str, has_tls: bool) -> String {
    let scheme = if is_loopback_authority(host) && !has_tls { "http" } else { "https" };
    format!("{scheme}://{host}{OPERATOR_CALLBACK_PATH}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_host_name_is_an_alias() {
        for (host, public_url, expected) in [
            ("VPN.example.com:8443", "https://vpn.example.com", false),
            ("vpn", "https://vpn.example.com", true),
            ("127.0.0.1:8080", "https://vpn.example.com", false),
            ("localhost:8443", "https://127.0.0.1:8443", true),
            ("[2001:db8::1]", "https://[2001:db8::1]:8443", false),
        ] {
            assert_eq!(is_alias(host, &public_url.parse().unwrap()), expected, "{host}");
        }
    }
}
