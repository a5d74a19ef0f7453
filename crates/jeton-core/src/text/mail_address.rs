//! The address of one mailbox. Pure.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, de};
use thiserror::Error;

use super::plain_text::{is_invisible, steers};

/// `LOCAL@DOMAIN`, without quotes, comments or address literals. It is one word in a header, in a
/// command of SMTP and among the arguments of a program.
#[derive(Clone, Debug, Eq, Hash, PartialEq, Serialize)]
pub struct MailAddress(String);

/// The text is not one email address. It is not repeated, because it may be anything.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("expected one email address, such as alice@example.com")]
pub struct NotAnAddress;

impl MailAddress {
    /// The most characters. Source: RFC 5321, section 4.5.3.1.3.
    pub const LEN_MAX: usize = 254;

    /// The punctuation of ASCII that the part before the `@` may have: that of RFC 5322, section
    /// 3.2.3, without `|` and `/`, by which some mailers deliver to programs and files.
    const PUNCTUATION: &str = "!#$%&'*+=?^_`{}~-";

    /// Parses an address, or `Name <ADDRESS>` as address books export it. Returns the name, too.
    pub fn with_name(text: &str) -> Result<(Option<&str>, Self), NotAnAddress> {
        let text = text.trim();
        let Some((name, address)) = text.strip_suffix('>').and_then(|text| text.split_once('<'))
        else {
            return Ok((None, text.strip_prefix("mailto:").unwrap_or(text).parse()?));
        };
        // With an `@`, the name may be a further address.
        if name.contains(|c| c == '@' || steers(c)) {
            return Err(NotAnAddress);
        }
        let name = name.trim().trim_matches('"');
        Ok((Some(name).filter(|name| !name.is_empty()), address.parse()?))
    }

    /// Returns the address as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the parts before and after the `@`.
    #[must_use]
    pub fn parts(&self) -> (&str, &str) {
        self.0.split_once('@').unwrap_or_default()
    }
}

impl FromStr for MailAddress {
    type Err = NotAnAddress;

    fn from_str(text: &str) -> Result<Self, NotAnAddress> {
        let is_dotted = |part: &str, punctuation: &str| {
            let is_letter = |c: char| match c {
                '\0'..='\x7f' => c.is_ascii_alphanumeric() || punctuation.contains(c),
                _ => !steers(c) && !is_invisible(c),
            };
            part.split('.').all(|word| !word.is_empty() && word.chars().all(is_letter))
        };
        let (local, domain) = text.split_once('@').ok_or(NotAnAddress)?;
        let is_address = text.chars().count() <= Self::LEN_MAX
            && is_dotted(local, Self::PUNCTUATION)
            && is_dotted(domain, "-");
        is_address.then(|| Self(text.to_owned())).ok_or(NotAnAddress)
    }
}

impl TryFrom<String> for MailAddress {
    type Error = NotAnAddress;

    fn try_from(text: String) -> Result<Self, NotAnAddress> {
        text.parse()
    }
}

/// Binary formats accept any printable word beyond ASCII: a ledger must still open after a later
/// version has added to the invisible characters.
impl<'de> Deserialize<'de> for MailAddress {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let is_text = from.is_human_readable();
        let text = String::deserialize(from)?;
        if is_text {
            return text.parse().map_err(de::Error::custom);
        }
        let ascii = text.replace(|c: char| !c.is_ascii() && !c.is_control(), "x");
        ascii.parse::<Self>().map_err(de::Error::custom)?;
        Ok(Self(text))
    }
}

impl fmt::Display for MailAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_an_address_as_tables_have_it() {
        for (text, name, address) in [
            ("o'brien+vpn@example.com", None, "o'brien+vpn@example.com"),
            (" mailto:a.b@localhost ", None, "a.b@localhost"),
            ("\"Doe, Jo\" <jo@example.com>", Some("Doe, Jo"), "jo@example.com"),
            ("<j\u{fc}rgen@b\u{fc}ro.example>", None, "j\u{fc}rgen@b\u{fc}ro.example"),
        ] {
            assert_eq!(MailAddress::with_name(text), Ok((name, MailAddress(address.into()))));
        }
    }

    #[test]
    fn refuses_all_that_is_not_one_address() {
        let long = format!("{}@example.com", "a".repeat(MailAddress::LEN_MAX));
        for text in [
            "",
            "alice",
            "alice@",
            "@example.com",
            "a..b@example.com",
            "a@example.com.",
            "a@example.com,b@example.com",
            "a@example.com; B <b@example.com>",
            "A <a@example.com>, B <b@example.com>",
            "a@example.com\r\nBcc: b@example.com",
            "A\r\nSubject: x <a@example.com>",
            "a\u{202e}@example.com",
            "a b@example.com",
            "|id@example.com",
            &long,
        ] {
            assert_eq!(MailAddress::with_name(text), Err(NotAnAddress), "{text:?}");
        }
    }
}
