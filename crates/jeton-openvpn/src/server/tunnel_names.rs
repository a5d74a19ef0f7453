//! Whose a tunnel is, by the name under which the server lists it. Pure.
//!
//! Source: `verify_cert` and `verify_user_pass` in `ssl_verify.c` of OpenVPN 2.6.

use jeton_core::token::UserName;

use super::value::VpnServer;

/// How a server names its tunnels.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum TunnelNames {
    #[default]
    CommonName,
    /// `x509-username-field` with `serialNumber`, and perhaps `CN`: `alice_0x4F3C2A10...`.
    WithSerial,
    /// `x509-username-field` with another field, such as the mail address.
    OtherFields,
    /// `username-as-common-name`: whatever the user has typed.
    Login,
}

/// What the name of a tunnel says about its certificate.
#[derive(Debug, Eq, PartialEq)]
pub struct TunnelName<'a> {
    /// The name without the serial number. It may be empty.
    pub text: &'a str,
    /// In hexadecimal digits.
    pub serial: Option<&'a str>,
}

impl TunnelNames {
    pub fn new(server: &VpnServer) -> Self {
        if server.login.username_as_common_name.is_some() {
            return Self::Login;
        }
        let is_known =
            |field: &String| matches!(field.as_str(), "CN" | "cn" | "commonName" | "serialNumber");
        match &server.peer.username_fields {
            None => Self::CommonName,
            Some(fields) if fields.value.iter().all(is_known) => Self::WithSerial,
            Some(_) => Self::OtherFields,
        }
    }

    /// Takes the serial number out of a `listed` name.
    pub fn split(self, listed: &str) -> TunnelName<'_> {
        if matches!(self, Self::WithSerial | Self::OtherFields) {
            let at_end = listed.rsplit_once('_').unwrap_or(("", listed));
            let at_start = listed.split_once('_').map(|(serial, text)| (text, serial));
            for (text, field) in std::iter::once(at_end).chain(at_start) {
                if let Some(serial) = field.strip_prefix("0x")
                    && serial.bytes().all(|digit| digit.is_ascii_hexdigit())
                {
                    return TunnelName { text, serial: Some(serial) };
                }
            }
        }
        TunnelName { text: listed, serial: None }
    }

    /// Returns `true` if the `listed` name stands for `user`. The name of a single device, such as
    /// `alice.4f3c2a10`, does not count.
    pub fn is_user(self, listed: &str, user: &str) -> bool {
        let text = self.split(listed).text;
        match self {
            Self::CommonName | Self::WithSerial => text == user,
            Self::Login => is_same_account(text, user),
            Self::OtherFields => {
                text.split('_').chain([text]).any(|field| is_same_account(field, user))
            }
        }
    }

    /// Returns why the `listed` name may be that of any user, or `None` if it shows its user.
    pub fn doubt(self, listed: &str) -> Option<&'static str> {
        match self {
            Self::CommonName => None,
            Self::Login if listed == UserName::doctor().as_str() => None,
            Self::WithSerial if !self.split(listed).text.is_empty() => None,
            Self::WithSerial | Self::OtherFields => {
                Some("a tunnel under another name may remain, because of `x509-username-field`")
            }
            Self::Login => Some(
                "a tunnel under another login may remain, because of `username-as-common-name`",
            ),
        }
    }
}

/// Compares as directories do: in any letter case, and with or without the domain.
fn is_same_account(login: &str, user: &str) -> bool {
    let login = login.trim().rsplit('\\').next().unwrap_or(login).to_lowercase();
    let user = user.to_lowercase();
    let adds_domain = |long: &str, short: &str| long.split('@').next() == Some(short);
    login == user || adds_domain(&login, &user) || adds_domain(&user, &login)
}

#[cfg(test)]
mod tests {
    use super::TunnelNames::{CommonName, Login, OtherFields, WithSerial};

    #[test]
    fn attributes_a_tunnel_to_its_user() {
        for (names, listed, user, expected) in [
            (CommonName, "mira", "mira", true),
            (CommonName, "Mira", "mira", false),
            (CommonName, "mira_0x4F", "mira", false),
            (WithSerial, "mira_k_0x4F", "mira_k", true),
            (WithSerial, "0x4F_mira_k", "mira_k", true),
            (WithSerial, "mira_k_0x4F", "mira", false),
            (WithSerial, "0x4F", "mira", false),
            (OtherFields, "Sales_Mira@example.com", "mira", true),
            (Login, "MIRA", "Mira", true),
            (Login, "J\u{d6}RG", "j\u{f6}rg", true),
            (Login, "CORP\\Mira", "mira", true),
            (Login, "mira@example.com", "mira", true),
            (Login, "mira", "mira@example.com", true),
            (Login, "mira@example.org", "mira@example.com", false),
            (Login, "mira.keller", "mira", false),
        ] {
            assert_eq!(names.is_user(listed, user), expected, "{listed}");
        }
    }
}
