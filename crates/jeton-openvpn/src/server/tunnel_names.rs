//! Whose a tunnel is, by the name under which the server lists it. Pure.
//!
//! Source: `verify_cert` and `verify_user_pass` in `ssl_verify.c` of OpenVPN 2.6.

use jeton_core::token::UserName;
use serde::{Deserialize, Serialize};

use super::value::VpnServer;

/// How a server names its tunnels.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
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

    /// Splits the common name of a device, such as `alice.4f3c2a10`.
    pub fn user_and_suffix(name: &str) -> Option<(&str, u32)> {
        let (user, suffix) = name.rsplit_once('.')?;
        if suffix.len() != 8 {
            return None;
        }
        Some((user, u32::from_str_radix(suffix, 16).ok()?))
    }

    /// Returns `true` if the `listed` name has the common name of a certificate.
    pub fn is_exact(self, listed: &str) -> bool {
        self.doubt(listed).is_none()
    }

    /// Returns the parts of a `listed` name that may be a login, in any spelling.
    pub fn logins(self, listed: &str) -> Vec<&str> {
        let text = self.split(listed).text;
        match self {
            Self::CommonName | Self::WithSerial => Vec::new(),
            Self::Login => vec![text.trim()],
            Self::OtherFields => text.split('_').chain([text]).collect(),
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

#[cfg(test)]
mod tests {
    use super::TunnelNames::{CommonName, Login, OtherFields, WithSerial};

    #[test]
    fn finds_the_common_name_or_the_logins_in_a_listed_name() {
        for (names, listed, common_name, logins) in [
            (CommonName, "mira_0x4F", Some("mira_0x4F"), &[][..]),
            (WithSerial, "mira_k_0x4F", Some("mira_k"), &[]),
            (WithSerial, "0x4F_mira_k", Some("mira_k"), &[]),
            (WithSerial, "0x4F", None, &[]),
            (OtherFields, "Sales_m@x", None, &["Sales", "m@x", "Sales_m@x"]),
            (Login, "mira_0x4F", None, &["mira_0x4F"]),
        ] {
            let found = names.is_exact(listed).then(|| names.split(listed).text);
            assert_eq!((found, &names.logins(listed)[..]), (common_name, logins), "{listed}");
        }
    }
}
