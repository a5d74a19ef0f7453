//! What a profile asks its user for when it connects.

use super::Profile;
use super::document::OvpnDocument;
use super::exported::{KEY_STORES, LOGINS, has_any};
use super::lint::is_encrypted_key;

/// What a client asks for first when it connects with a profile.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Prompt {
    Nothing,
    /// A password, or a sign-in in a browser.
    Login,
    /// The passphrase of the private key.
    Passphrase,
    /// The key is in a container that jeton cannot look into.
    Unknown,
}

impl Profile {
    /// Returns what a client asks for, judging by the text alone.
    #[doc(hidden)]
    #[must_use]
    pub fn prompt(&self) -> Prompt {
        let document = OvpnDocument::parse(self.text());
        if has_any(&document, &LOGINS) {
            Prompt::Login
        } else if document.items.iter().any(is_encrypted_key) {
            Prompt::Passphrase
        } else if has_any(&document, &KEY_STORES) || document.block("pkcs12").is_some() {
            Prompt::Unknown
        } else {
            Prompt::Nothing
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn asks_for_nothing_only_with_a_plain_key_and_no_login() {
        let key =
            |label| format!("<key>\n-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n</key>");
        for (text, prompt) in [
            (key("PRIVATE KEY"), Prompt::Nothing),
            (key("ENCRYPTED PRIVATE KEY"), Prompt::Passphrase),
            (key("PRIVATE KEY") + "\nauth-user-pass", Prompt::Login),
            (key("PRIVATE KEY") + "\n# auth-user-pass", Prompt::Nothing),
            ("<pkcs12>\nAAAA\n</pkcs12>".to_owned(), Prompt::Unknown),
            ("pkcs11-id card".to_owned(), Prompt::Unknown),
        ] {
            assert_eq!(Profile::new(format!("{text}\n").into(), None).prompt(), prompt, "{text}");
        }
    }
}
