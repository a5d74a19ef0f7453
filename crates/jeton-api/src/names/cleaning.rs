//! Removes what was pasted around a name. Pure.

use jeton_core::text::mail_address;
use jeton_core::token::{UserName, UserNameError};

/// Returns `text` without `Name <...>`, `mailto:`, and a comma or semicolon at its end.
pub fn cleaned(text: &str) -> &str {
    let address = mail_address::unwrapped(text);
    if address != text {
        return address;
    }

    // The same forms occur around logins that are no addresses.
    let mut name = text;
    while let Some(start) = name.trim_end().strip_suffix([',', ';']) {
        name = start.trim_end();
    }
    if let Some((label, login)) = name.strip_suffix('>').and_then(|it| it.rsplit_once('<'))
        && !label.contains(['<', '@'])
    {
        name = login.trim();
    }
    if let Some((scheme, login)) = name.split_once(':')
        && scheme.eq_ignore_ascii_case("mailto")
    {
        name = login;
    }
    if name.is_empty() { text } else { name }
}

/// Parses a typed or pasted name for the resolver. It keeps the text as it is if a user could have
/// exactly that name.
pub fn given_name(text: &str) -> Result<UserName, UserNameError> {
    UserName::new(text).or_else(|_| UserName::new(cleaned(text)))
}
