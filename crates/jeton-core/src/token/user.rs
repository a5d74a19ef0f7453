//! The user whose profile a token gives.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::text::plain_text::{is_invisible, steers};

/// A user name, which is always one line and one path component.
///
/// It has 1 ..= 128 bytes of UTF-8, no control characters, no `/` and no `\`, and is neither `.`
/// nor `..`.
#[derive(Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "String")]
pub struct UserName(Box<str>);

impl UserName {
    /// The maximum length of a name, in bytes.
    pub const LEN_MAX: usize = 128;

    /// Makes a user name from `name`.
    ///
    /// # Errors
    ///
    /// Returns the first rule that `name` breaks.
    pub fn new(name: impl Into<String>) -> Result<Self, UserNameError> {
        let name = name.into();
        Self::check(&name)?;
        Ok(Self(name.into_boxed_str()))
    }

    /// Returns the first rule that `name` breaks.
    #[doc(hidden)]
    pub fn check(name: &str) -> Result<(), UserNameError> {
        if name.is_empty() {
            return Err(UserNameError::Empty);
        }
        if name.len() > Self::LEN_MAX {
            return Err(UserNameError::TooLong(name.len()));
        }
        // Each use of a link reads a name. Most names are graphic ASCII, which is quick to see.
        let is_separator = |byte| matches!(byte, b'/' | b'\\');
        let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic() && !is_separator(byte));
        if !is_plain && name.chars().any(char::is_control) {
            return Err(UserNameError::ControlCharacter);
        }
        let has_separator = !is_plain && name.bytes().any(is_separator);
        if has_separator || name == "." || name == ".." {
            return Err(UserNameError::PathLike);
        }
        Ok(())
    }

    /// Returns the name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The name for which `jeton doctor` downloads. With its two blanks, no new user can have it.
impl UserName {
    /// How long its certificates are valid, in seconds.
    #[doc(hidden)]
    pub const DOCTOR_LIFETIME: u64 = 300;

    const DOCTOR: &str = "jeton  doctor";

    #[doc(hidden)]
    pub fn doctor() -> Self {
        Self(Self::DOCTOR.into())
    }

    #[doc(hidden)]
    pub fn is_doctor(&self) -> bool {
        self.as_str() == Self::DOCTOR
    }
}

/// Writes the name for people. What does not show, or looks like another name, is written as an
/// escape that `$'...'` reads in a shell, such as `alice\u0020`. [`UserName::as_str`] returns the
/// name itself.
impl fmt::Display for UserName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.bytes().all(|byte| byte.is_ascii_graphic()) {
            return f.pad(&self.0);
        }
        let mut text = String::new();
        let mut before = ' ';
        let mut rest = self.0.chars().peekable();
        while let Some(c) = rest.next() {
            // In most scripts, a letter and its accent are one character.
            let is_accent = matches!(c, '\u{300}'..='\u{36f}') && before.is_ascii_alphabetic();
            let is_extra_blank = c == ' ' && (before == ' ' || rest.peek().is_none());
            if steers(c) || is_invisible(c) || is_accent || is_extra_blank {
                text += &escape(c);
            } else {
                text.push(c);
            }
            before = c;
        }
        f.pad(&text)
    }
}

fn escape(c: char) -> String {
    match u32::from(c) {
        code @ ..=0xffff => format!("\\u{code:04x}"),
        code => format!("\\U{code:08x}"),
    }
}

impl FromStr for UserName {
    type Err = UserNameError;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::new(name)
    }
}

impl TryFrom<String> for UserName {
    type Error = UserNameError;

    fn try_from(name: String) -> Result<Self, Self::Error> {
        Self::new(name)
    }
}

impl From<UserName> for String {
    fn from(name: UserName) -> Self {
        name.0.into()
    }
}

/// Why a text is not a user name.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[non_exhaustive]
pub enum UserNameError {
    /// It has no characters.
    #[error("the user name is empty")]
    Empty,
    /// It has more than [`UserName::LEN_MAX`] bytes.
    #[error("the user name has {0} bytes; at most {max} are allowed", max = UserName::LEN_MAX)]
    TooLong(usize),
    /// It contains a control character, such as a line feed.
    #[error("the user name contains a control character")]
    ControlCharacter,
    /// It is a new name and contains a character that changes how text is displayed.
    #[error("the user name holds U+{:04X}, which changes how text is displayed", u32::from(*.0))]
    SteeringCharacter(char),
    /// It is a new name and contains a character that does not show or looks like a blank.
    #[error("the user name holds U+{:04X}, which does not show or looks like a blank", u32::from(*.0))]
    InvisibleCharacter(char),
    /// It is a new name with blanks that do not separate two words.
    #[error("the user name begins or ends with a blank, or has two in a row")]
    ExtraBlank,
    /// It could be read as a path.
    #[error("the user name is `.` or `..`, or contains a slash or a backslash")]
    PathLike,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_names_that_could_leave_their_directory() {
        for name in [".", "..", "a/b", "a\\b", "/", "../x"] {
            assert_eq!(UserName::new(name), Err(UserNameError::PathLike), "{name}");
        }
    }

    #[test]
    fn the_longest_name_has_128_bytes() {
        assert!(UserName::new("x".repeat(128)).is_ok());
        assert_eq!(UserName::new("x".repeat(129)), Err(UserNameError::TooLong(129)));
        assert_eq!(UserName::new(""), Err(UserNameError::Empty));
    }

    #[test]
    fn refuses_control_characters() {
        for name in ["a\nb", "\0", "a\u{7f}", "\u{85}"] {
            assert_eq!(UserName::new(name), Err(UserNameError::ControlCharacter));
        }
    }

    #[test]
    fn escapes_what_does_not_show() {
        for (name, shown) in [
            ("alice", "alice"),
            ("J\u{fc}rgen M", "J\u{fc}rgen M"),
            ("\u{5c71}\u{7530}", "\u{5c71}\u{7530}"),
            ("alice ", "alice\\u0020"),
            (" a  b", "\\u0020a \\u0020b"),
            ("ali\u{200b}ce", "ali\\u200bce"),
            ("\u{202e}ecila", "\\u202eecila"),
            ("a\u{a0}b\u{e0041}", "a\\u00a0b\\U000e0041"),
            ("Ju\u{308}rgen", "Ju\\u0308rgen"),
        ] {
            let user = UserName::new(name).unwrap();
            assert_eq!(user.to_string(), shown);
            assert_eq!(user.as_str(), name);
        }
    }

    #[test]
    fn accepts_mail_addresses_and_other_scripts() {
        for name in ["alice@example.com", "...", "J\u{fc}rgen", "\u{674e}\u{96f7}"] {
            assert!(UserName::new(name).is_ok(), "{name}");
        }
    }
}
