//! What a profile has to ask its user for. Pure.

use jeton_core::profile::{ClientOptions, Passwords};

use super::mismatch::{Mismatch, ProfileFix};
use crate::server::VpnServer;

/// Returns `profiles.passwords` for `server`. Where a password is optional, the `template` decides.
pub fn passwords(template: Option<&ClientOptions>, server: &VpnServer) -> Passwords {
    let template_asks = template.is_some_and(|options| options.has("auth-user-pass"));
    if server.login.password_optional.is_some() && !template_asks {
        return Passwords::None;
    }
    server.passwords()
}

/// Checks that the client asks for the one-time code that the server expects beside the password.
pub(crate) fn one_time_code(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let place = server.login.one_time_code.as_ref()?;
    if client.has("static-challenge") || passwords(Some(client), server) == Passwords::None {
        return None;
    }
    Some(Mismatch {
        cause: format!("the plugin at {place} expects a one-time code, but profiles ask for none"),
        fix: ProfileFix::write(&["static-challenge"], "static-challenge \"One-time code\" 1"),
    })
}
