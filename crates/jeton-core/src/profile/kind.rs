//! The three kinds of profile: the lines that each requires and forbids, and the lines by which
//! clients recognize it.
//!
//! ```text
//!                         user-locked   autologin     server-locked
//! <cert> and <key>        own           own           none
//! auth-user-pass          yes           no            yes
//! setenv CLIENT_CERT 0    no            no            yes
//! metadata USERNAME       U, if known   U             none
//! metadata PROFILE        U@HOST        U@HOST/AUTOLOGIN   HOST
//! metadata AUTOLOGIN      no            1             no
//! ```
//!
//! If the server asks for no passwords, a user-locked profile has no `auth-user-pass` either. There
//! are no server-locked ones then, or if it takes no client without a certificate. A name without
//! ASCII characters is left out where that is possible: see [`has_ascii`]. [`is_locked`] says when a
//! name is known to be the login.
//!
//! OpenVPN 3 reads the metadata; for OpenVPN 2, it is a comment. If a profile has neither a
//! certificate nor `setenv CLIENT_CERT 0`, OpenVPN 3 looks for the certificate in the device's
//! store. Clients reject `setenv GENERIC_CONFIG` and `client-cert-not-required`, which Access
//! Server writes.

use super::ProfileError;
use super::document::{Directive, Item, ItemKind, META_PREFIX, OvpnDocument};
use crate::token::{ProfileKind, UserName};

/// The line that makes a client ask for a user name and password.
const AUTH_USER_PASS: &str = "auth-user-pass";

/// Its argument for a user name alone.
pub(super) const USERNAME_ONLY: &str = "username-only";

/// The line that makes OpenVPN 3 connect without a certificate.
const CLIENT_CERT_ZERO: &str = "setenv CLIENT_CERT 0";

/// The most bytes that the name of a profile may have. Its metadata line then stays below the 254
/// bytes that OpenVPN 2 reads.
const NAME_LEN_MAX: usize = 200;

/// Returns `true` if a profile of `kind` contains the user's certificate and key.
pub(super) const fn has_certificate(kind: ProfileKind) -> bool {
    match kind {
        ProfileKind::Autologin | ProfileKind::UserLocked => true,
        ProfileKind::ServerLocked => false,
    }
}

/// Whether the VPN server asks for passwords.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Passwords {
    /// It checks user names and passwords, beside the certificate if the profile has one.
    #[default]
    Asked,
    /// It checks both, and takes no client without a certificate, as OpenVPN does unless
    /// `verify-client-cert` says otherwise.
    AskedWithCertificate,
    /// It checks certificates only, as the popular installers set it up.
    None,
}

impl Passwords {
    /// Returns `true` if a profile of `kind` makes the client ask for a password.
    #[must_use]
    pub const fn are_asked_by(self, kind: ProfileKind) -> bool {
        match (self, kind) {
            (Self::Asked, ProfileKind::ServerLocked)
            | (Self::Asked | Self::AskedWithCertificate, ProfileKind::UserLocked) => true,
            (Self::AskedWithCertificate, ProfileKind::ServerLocked)
            | (_, ProfileKind::Autologin)
            | (Self::None, _) => false,
        }
    }

    /// Returns `true` if the server can tell who connects with a profile of `kind`.
    #[must_use]
    pub const fn allow(self, kind: ProfileKind) -> bool {
        has_certificate(kind) || self.are_asked_by(kind)
    }

    /// Checks that `user` can have a profile of `kind`.
    pub(super) fn check(self, user: &UserName, kind: ProfileKind) -> Result<(), ProfileError> {
        if self.allow(kind) {
            return Ok(());
        }
        Err(ProfileError::NotFound { user: user.clone(), kind })
    }
}

/// Returns `true` if a profile of `kind` names its user in the metadata `USERNAME`.
///
/// Where a client asks for a login, that name is the only one that it offers. Source: OpenVPN 3,
/// `EvalConfig::userlockedUsername` in `ovpncli.hpp`. jeton's name for a user need not be the login,
/// so such a profile has the line only if the `base` from the administrator says the same, as a
/// profile from Access Server does.
fn is_locked(
    kind: ProfileKind,
    passwords: Passwords,
    user: &UserName,
    base: &OvpnDocument<'_>,
) -> bool {
    if !passwords.are_asked_by(kind) {
        return has_certificate(kind) && has_ascii(user.as_str());
    }
    has_certificate(kind) && base.items.iter().any(|item| locked_name(item) == Some(user.as_str()))
}

/// Returns the login to which `item` locks a profile.
pub(super) fn locked_name<'a>(item: &'a Item<'_>) -> Option<&'a str> {
    match &item.kind {
        ItemKind::Directive(directive) => {
            directive.arg(1).filter(|_| directive.is_setenv("USERNAME"))
        }
        ItemKind::Meta { key, value } => value.filter(|_| *key == "USERNAME"),
        ItemKind::Block { .. } | ItemKind::Fault(_) | ItemKind::Plain => None,
    }
}

/// Returns `true` if `value` has a visible ASCII character. The OpenVPN 3 client for Linux drops
/// all other characters from a profile and from a login, and does not start if metadata is then
/// empty. Source: openvpn3-linux, `filter_ctrl_chars`.
fn has_ascii(value: &str) -> bool {
    value.bytes().any(|byte| byte.is_ascii_graphic())
}

/// Returns the first lines of the profile of `kind` that is rendered from `base`.
pub(super) fn header(
    kind: ProfileKind,
    passwords: Passwords,
    user: &UserName,
    host: Option<&str>,
    base: &OvpnDocument<'_>,
) -> Vec<String> {
    let mut lines = Vec::new();
    if is_locked(kind, passwords, user, base) {
        lines.push(format!("{META_PREFIX}USERNAME={}", user.as_str()));
    }
    if let Some(name) = profile_name(kind, user, host).filter(|name| has_ascii(name)) {
        lines.push(format!("{META_PREFIX}PROFILE={name}"));
    }
    if kind == ProfileKind::Autologin {
        lines.push(format!("{META_PREFIX}AUTOLOGIN=1"));
    }
    if passwords.are_asked_by(kind) {
        // OpenVPN 2.7 can ask for a name without a password.
        let asks = base.directives().find(|(_, line)| line.name() == AUTH_USER_PASS);
        let only_name =
            asks.and_then(|(_, line)| line.arg(0)).filter(|word| *word == USERNAME_ONLY);
        lines.push(match only_name {
            Some(word) => format!("{AUTH_USER_PASS} {word}"),
            None => AUTH_USER_PASS.to_owned(),
        });
    }
    if !has_certificate(kind) {
        lines.push(CLIENT_CERT_ZERO.to_owned());
    }
    lines
}

/// Returns the name of the profile. Clients show the part before the first `/`.
fn profile_name(kind: ProfileKind, user: &UserName, host: Option<&str>) -> Option<String> {
    let user = user.as_str();
    let fits = |name: &String| name.len() <= NAME_LEN_MAX;
    let host = host.filter(|host| is_displayable(host));
    let at_host = || match host.map(|host| format!("{user}@{host}")).filter(fits) {
        Some(name) => name,
        None => user.to_string(),
    };
    match kind {
        ProfileKind::UserLocked => Some(at_host()),
        ProfileKind::Autologin => Some(at_host() + "/AUTOLOGIN"),
        ProfileKind::ServerLocked => host.map(str::to_owned).filter(fits),
    }
}

fn is_displayable(host: &str) -> bool {
    !host.is_empty() && host.bytes().all(|b| b.is_ascii_graphic() && b != b'/')
}

/// Returns `true` if rendering writes this item itself and must therefore remove it from its input.
pub(super) fn is_rewritten(item: &Item<'_>) -> bool {
    match &item.kind {
        ItemKind::Block { name, .. } => *name == AUTH_USER_PASS,
        ItemKind::Directive(directive) => {
            directive.name() == AUTH_USER_PASS
                || directive.is_setenv("CLIENT_CERT")
                || directive.is_setenv("USERNAME")
        }
        ItemKind::Meta { key, .. } => matches!(*key, "AUTOLOGIN" | "PROFILE" | "USERNAME"),
        ItemKind::Fault(_) | ItemKind::Plain => false,
    }
}

/// Returns `true` if a profile of `kind` must not contain this item.
pub(super) fn forbids(kind: ProfileKind, passwords: Passwords, item: &Item<'_>) -> bool {
    match &item.kind {
        ItemKind::Block { name, .. } => match *name {
            // OpenVPN 3 would use a stored password without asking, and anyone with the file could
            // read it.
            AUTH_USER_PASS => true,
            name => !has_certificate(kind) && is_identity(name),
        },
        ItemKind::Directive(directive) => forbids_directive(kind, passwords, directive),
        ItemKind::Meta { key, .. } => match *key {
            "AUTOLOGIN" => kind != ProfileKind::Autologin,
            "USERNAME" => !has_certificate(kind),
            "EXTERNAL_PKI" => true,
            _ => false,
        },
        ItemKind::Fault(_) | ItemKind::Plain => false,
    }
}

fn forbids_directive(kind: ProfileKind, passwords: Passwords, directive: &Directive) -> bool {
    match directive.name() {
        AUTH_USER_PASS | "static-challenge" => !passwords.are_asked_by(kind),
        "setenv" => match directive.arg(0) {
            Some("CLIENT_CERT") => has_certificate(kind) || directive.arg(1) != Some("0"),
            Some("USERNAME") => !has_certificate(kind),
            _ => false,
        },
        name => !has_certificate(kind) && is_identity(name),
    }
}

/// Returns `true` if it is one of a client's credentials.
fn is_identity(name: &str) -> bool {
    matches!(name, "cert" | "extra-certs" | "key")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str) -> UserName {
        UserName::new(name).unwrap()
    }

    fn empty() -> OvpnDocument<'static> {
        OvpnDocument::parse("")
    }

    #[test]
    fn the_headers_are_those_of_access_server() {
        let base = OvpnDocument::parse("# OVPN_ACCESS_SERVER_USERNAME=alice\n");
        let of = |kind, passwords| {
            header(kind, passwords, &user("alice"), Some("vpn.example.com"), &base).join("\n")
        };
        let lines = |kind| of(kind, Passwords::Asked);
        assert_eq!(
            lines(ProfileKind::Autologin),
            "# OVPN_ACCESS_SERVER_USERNAME=alice\n\
             # OVPN_ACCESS_SERVER_PROFILE=alice@vpn.example.com/AUTOLOGIN\n\
             # OVPN_ACCESS_SERVER_AUTOLOGIN=1"
        );
        assert_eq!(
            lines(ProfileKind::UserLocked),
            "# OVPN_ACCESS_SERVER_USERNAME=alice\n\
             # OVPN_ACCESS_SERVER_PROFILE=alice@vpn.example.com\n\
             auth-user-pass"
        );
        assert_eq!(
            lines(ProfileKind::ServerLocked),
            "# OVPN_ACCESS_SERVER_PROFILE=vpn.example.com\nauth-user-pass\nsetenv CLIENT_CERT 0"
        );
        assert_eq!(
            of(ProfileKind::UserLocked, Passwords::None),
            "# OVPN_ACCESS_SERVER_USERNAME=alice\n\
             # OVPN_ACCESS_SERVER_PROFILE=alice@vpn.example.com"
        );
    }

    #[test]
    fn locks_a_login_only_to_a_name_that_is_known_to_be_the_login() {
        for (base, is_locked) in [
            ("", false),
            ("auth-user-pass\n", false),
            ("# OVPN_ACCESS_SERVER_USERNAME=bob\n", false),
            ("setenv FRIENDLY_NAME alice\n# OVPN_ACCESS_SERVER_PROFILE=alice\n", false),
            ("# OVPN_ACCESS_SERVER_USERNAME=alice\n", true),
            ("setenv USERNAME alice\n", true),
        ] {
            for passwords in [Passwords::Asked, Passwords::AskedWithCertificate] {
                let document = OvpnDocument::parse(base);
                let lines =
                    header(ProfileKind::UserLocked, passwords, &user("alice"), None, &document);
                assert_eq!(lines.join("\n").contains("USERNAME"), is_locked, "{base}");
            }
        }
    }

    #[test]
    fn a_name_without_ascii_is_in_the_metadata_only_for_a_login() {
        for (name, kind, passwords, is_named) in [
            ("\u{674e}\u{96f7}", ProfileKind::UserLocked, Passwords::None, false),
            ("\u{674e} \u{96f7}", ProfileKind::UserLocked, Passwords::None, false),
            ("\u{674e}\u{96f7}", ProfileKind::Autologin, Passwords::Asked, false),
            ("\u{674e}\u{96f7}", ProfileKind::UserLocked, Passwords::Asked, true),
            ("Jos\u{e9}", ProfileKind::UserLocked, Passwords::None, true),
        ] {
            let named = format!("{META_PREFIX}USERNAME={name}");
            let base = OvpnDocument::parse(&named);
            let lines = header(kind, passwords, &user(name), Some("vpn.example.com"), &base);
            assert_eq!(lines.contains(&named), is_named, "{lines:?}");
        }
        let without_host =
            header(ProfileKind::UserLocked, Passwords::None, &user("\u{674e}"), None, &empty());
        assert_eq!(without_host, [""; 0]);
    }

    #[test]
    fn a_name_too_long_for_its_line_omits_the_host() {
        let long = user(&"u".repeat(UserName::LEN_MAX));
        let host = "h".repeat(100);
        for kind in ProfileKind::ALL {
            for line in header(kind, Passwords::Asked, &long, Some(&host), &empty()) {
                assert!(line.len() <= 254, "{line}");
            }
        }
        assert!(
            header(ProfileKind::UserLocked, Passwords::Asked, &long, Some(&host), &empty())
                .contains(&format!("{META_PREFIX}PROFILE={long}"))
        );
    }

    #[test]
    fn a_host_that_would_truncate_the_name_is_left_out() {
        let name = |host| profile_name(ProfileKind::UserLocked, &user("alice"), Some(host));
        for host in ["a/b", "a b", "", "a\n# OVPN_ACCESS_SERVER_AUTOLOGIN=1"] {
            assert_eq!(name(host), Some("alice".to_owned()), "{host}");
        }
        assert_eq!(name("2001:db8::1"), Some("alice@2001:db8::1".to_owned()));
    }
}
