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

    /// Parses an address as people paste it from a mail program or a web page: with a name, as in
    /// `Name <ADDRESS>`, with `mailto:`, or with a separator at its end. Returns the name, too.
    pub fn with_name(text: &str) -> Result<(Option<&str>, Self), NotAnAddress> {
        let (name, address) = split_pasted(text).ok_or(NotAnAddress)?;
        Ok((Some(name).filter(|name| !name.is_empty()), Self(address.to_owned())))
    }

    /// Parses what [`Self::with_name`] does, and drops the name.
    pub fn pasted(text: &str) -> Result<Self, NotAnAddress> {
        Self::with_name(text).map(|(_, address)| address)
    }

    /// Returns the address as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns `true` if the addresses differ at most in letter case, which mail servers ignore.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        self.mailbox() == other.mailbox()
    }

    /// Returns a key that is equal for addresses that are [the same](Self::is_same).
    #[must_use]
    pub fn mailbox(&self) -> String {
        self.0.to_lowercase()
    }

    /// Returns the parts before and after the `@`.
    #[must_use]
    pub fn parts(&self) -> (&str, &str) {
        self.0.split_once('@').unwrap_or_default()
    }
}

/// Returns the address if `text` is a [pasted](MailAddress::with_name) one, and otherwise `text`.
#[must_use]
pub fn unwrapped(text: &str) -> &str {
    split_pasted(text).map_or(text, |(_, address)| address)
}

/// Returns the name, which may be empty, and the address.
fn split_pasted(text: &str) -> Option<(&str, &str)> {
    if !text.contains('@') {
        return None;
    }
    let text = text.trim_matches(is_padding);
    let bracketed = [('<', '>'), ('[', ']'), ('(', ')')]
        .into_iter()
        .find_map(|(open, close)| text.strip_suffix(close)?.rsplit_once(open));
    let (name, address) = match bracketed {
        Some((name, address)) if address.contains('@') => (bare(name), bare(address)),
        Some((address, name)) => (bare(name), bare(address)),
        None => ("", bare(text)),
    };
    // Mail programs repeat the address if they know no name. Any other `@` is a further address.
    let name = if name.eq_ignore_ascii_case(address) { "" } else { name };
    (is_address(address) && !name.contains(|c| c == '@' || steers(c))).then_some((name, address))
}

/// Returns `text` without padding and quotes, and without the scheme and the query of a link.
fn bare(text: &str) -> &str {
    let text = text.trim_matches(is_padding);
    let unquoted = ['"', '\''].into_iter().find_map(|it| text.strip_circumfix(it, it));
    let text = unquoted.unwrap_or(text);
    match text.split_once(':') {
        Some((scheme, link)) if scheme.eq_ignore_ascii_case("mailto") => {
            link.split_once('?').map_or(link, |(address, _query)| address).trim_start()
        }
        Some(_) | None => text,
    }
}

fn is_padding(c: char) -> bool {
    c.is_whitespace() || is_invisible(c) || steers(c) || matches!(c, ',' | ';')
}

fn is_address(text: &str) -> bool {
    let is_dotted = |part: &str, punctuation: &str| {
        let is_letter = |c: char| match c {
            '\0'..='\x7f' => c.is_ascii_alphanumeric() || punctuation.contains(c),
            _ => !steers(c) && !is_invisible(c),
        };
        part.split('.').all(|word| !word.is_empty() && word.chars().all(is_letter))
    };
    text.split_once('@').is_some_and(|(local, domain)| {
        text.chars().count() <= MailAddress::LEN_MAX
            && is_dotted(local, MailAddress::PUNCTUATION)
            && is_dotted(domain, "-")
    })
}

impl FromStr for MailAddress {
    type Err = NotAnAddress;

    fn from_str(text: &str) -> Result<Self, NotAnAddress> {
        is_address(text).then(|| Self(text.to_owned())).ok_or(NotAnAddress)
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
    fn reads_an_address_as_people_paste_it() {
        for (text, name, address) in [
            ("o'brien+vpn@example.com", None, "o'brien+vpn@example.com"),
            (" mailto:a.b@localhost ", None, "a.b@localhost"),
            ("\"Doe, Jo\" <jo@example.com>", Some("Doe, Jo"), "jo@example.com"),
            ("<j\u{fc}rgen@b\u{fc}ro.example>", None, "j\u{fc}rgen@b\u{fc}ro.example"),
            ("Jo (IT) <jo@example.com>; ", Some("Jo (IT)"), "jo@example.com"),
            ("Jo [MAILTO:jo@example.com]", Some("Jo"), "jo@example.com"),
            ("jo@example.com (Jo Doe)", Some("Jo Doe"), "jo@example.com"),
            ("'Jo@example.com' <jo@example.com>", None, "jo@example.com"),
            ("jo@example.com<mailto:jo@example.com>", None, "jo@example.com"),
            ("mailto:jo@example.com?subject=VPN", None, "jo@example.com"),
            ("\u{202a}jo@example.com,\u{a0}\u{200b}", None, "jo@example.com"),
        ] {
            assert_eq!(MailAddress::with_name(text), Ok((name, MailAddress(address.into()))));
            assert_eq!(unwrapped(text), address);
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
            "a@example.com <b@example.com>",
            "mailto:a@example.com,b@example.com",
            "Jo <jo>;",
            "|id@example.com",
            &long,
        ] {
            assert_eq!(MailAddress::with_name(text), Err(NotAnAddress), "{text:?}");
            assert_eq!(unwrapped(text), text);
        }
    }
}
