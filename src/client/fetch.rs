//! Downloads a profile for a key that is made here and never sent.

use std::fs;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::text::file_name;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{Claims, ProfileKind, Purpose, UntrustedToken};
use jeton_redeem::ca::certificate_request;
use zeroize::Zeroizing;

use crate::client::public::PublicClient;

/// Spends a use of `token` at `url`, and writes the profile with its key to the new file `out`.
pub(crate) fn fetch(url: &PublicUrl, token: &str, out: &Path) -> Result<(), Failure> {
    if claims(token)
        .is_some_and(|claims| claims.purpose == Purpose::Profile(ProfileKind::ServerLocked))
    {
        return Err(Failure::say(
            "this link is for a server-locked profile, which has no certificate and needs no key",
            "nothing was used up; open the link in a browser or in your VPN client",
        ));
    }
    let (key, request) = certificate_request().map_err(|error| {
        Failure::new(&error, "the system's random number generator failed; try again")
    })?;
    let unwritable = Failure::cannot("write", out, "name another file with --out");
    // Nothing is spent if the file cannot be written.
    durable::write_new(out, 0o600, key.as_bytes()).map_err(&unwritable)?;
    let profile = PublicClient::new(url).profile(token, &request).inspect_err(|_| {
        // The failure to report is that of the request.
        let _ = fs::remove_file(out);
    })?;
    let whole = Zeroizing::new([&*profile, "<key>\n", &key, "</key>\n"].concat());
    durable::replace(out, 0o600, whole.as_bytes()).map_err(unwritable)
}

/// Returns what a token says, which only a node can verify.
fn claims(token: &str) -> Option<Claims> {
    UntrustedToken::parse(token).ok()?.untrusted_claims().ok()
}

/// Returns the name of the file for the user in the token.
pub(crate) fn file_name(token: &str) -> String {
    let claims = claims(token);
    file_name::of_profile(claims.as_ref().map_or("profile", |claims| claims.user.as_str()))
}
