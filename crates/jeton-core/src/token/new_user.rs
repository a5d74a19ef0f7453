//! The names of users in new tokens.

use std::fmt;
use std::str::FromStr;

use icu_normalizer::ComposingNormalizerBorrowed;

use super::{UserName, UserNameError};
use crate::text::plain_text::{is_invisible, steers};

/// A user name for a new token or a new permission, of which no other looks the same in the same
/// script.
///
/// It is in Unicode's normalization form C. It has no characters of
/// [`STEERING`](crate::text::plain_text::STEERING) and [`INVISIBLE`](crate::text::plain_text::INVISIBLE), and
/// only single blanks between words. Source: RFC 8265, section 3.4, which forbids all blanks.
///
/// Names in tokens and in the log may be others, so they can be found and revoked.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct NewUserName(UserName);

impl NewUserName {
    /// Makes a new user name from `name`.
    ///
    /// # Errors
    ///
    /// Returns the first rule that `name` breaks.
    pub fn new(name: impl Into<String>) -> Result<Self, UserNameError> {
        UserName::new(name)?.try_into()
    }

    /// Returns the name.
    #[must_use]
    pub const fn name(&self) -> &UserName {
        &self.0
    }
}

/// Returns `true` if people may mistake one name for the other: they differ only in case, in
/// blanks, and in how their characters are encoded.
#[must_use]
pub fn look_alike(one: &UserName, other: &UserName) -> bool {
    one != other && skeleton(one) == skeleton(other)
}

/// Returns the text that names have in common if they [`look_alike`].
fn skeleton(name: &UserName) -> String {
    if name.as_str().bytes().all(|byte| byte.is_ascii_graphic()) {
        return name.as_str().to_ascii_lowercase();
    }
    let name = ComposingNormalizerBorrowed::new_nfkc().normalize(name.as_str());
    let shown = name.chars().filter(|c| *c != ' ' && !is_invisible(*c) && !steers(*c));
    shown.flat_map(char::to_lowercase).collect()
}

impl fmt::Display for NewUserName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for NewUserName {
    type Err = UserNameError;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::new(name)
    }
}

impl TryFrom<UserName> for NewUserName {
    type Error = UserNameError;

    fn try_from(name: UserName) -> Result<Self, Self::Error> {
        let composed = ComposingNormalizerBorrowed::new_nfc().normalize(name.as_str());
        let name = UserName::new(composed)?;
        let mut characters = name.as_str().chars();
        if let Some(c) = characters.find(|c| steers(*c) || is_invisible(*c)) {
            let error = if steers(c) {
                UserNameError::SteeringCharacter
            } else {
                UserNameError::InvisibleCharacter
            };
            return Err(error(c));
        }
        if name.as_str().split(' ').any(str::is_empty) {
            return Err(UserNameError::ExtraBlank);
        }
        Ok(Self(name))
    }
}

impl From<NewUserName> for UserName {
    fn from(name: NewUserName) -> Self {
        name.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_names_that_look_like_others() {
        for (name, error) in [
            ("a\u{202e}b", UserNameError::SteeringCharacter('\u{202e}')),
            ("\u{200f}", UserNameError::SteeringCharacter('\u{200f}')),
            ("ali\u{200b}ce", UserNameError::InvisibleCharacter('\u{200b}')),
            ("\u{feff}alice", UserNameError::InvisibleCharacter('\u{feff}')),
            ("al\u{ad}ice", UserNameError::InvisibleCharacter('\u{ad}')),
            ("alice\u{a0}", UserNameError::InvisibleCharacter('\u{a0}')),
            ("alice\u{e0041}", UserNameError::InvisibleCharacter('\u{e0041}')),
            ("alice ", UserNameError::ExtraBlank),
            (" alice", UserNameError::ExtraBlank),
            ("alice  smith", UserNameError::ExtraBlank),
            ("a/b", UserNameError::PathLike),
        ] {
            assert_eq!(NewUserName::new(name), Err(error), "{name:?}");
        }
        for name in ["alice smith", "J\u{fc}rgen", "\u{5c71}\u{7530}", "\u{928}\u{940}"] {
            assert_eq!(NewUserName::new(name).unwrap().name().as_str(), name);
        }
        let error = NewUserName::new("\u{61c}").unwrap_err().to_string();
        assert_eq!(error, "the user name holds U+061C, which changes how text is displayed");
    }

    #[test]
    fn composes_a_letter_and_its_accent() {
        let name = NewUserName::new("Ju\u{308}rgen \u{1112}\u{1161}").unwrap();
        assert_eq!(name.name().as_str(), "J\u{fc}rgen \u{d558}");
        // One character becomes two, and 63 of them too long.
        let long = "\u{958}".repeat(42);
        assert!(UserName::new(&*long).is_ok());
        assert_eq!(NewUserName::new(long), Err(UserNameError::TooLong(252)));
    }

    #[test]
    fn finds_names_that_people_may_confuse() {
        let name = |text: &str| UserName::new(text).unwrap();
        for other in ["Alice", "alice ", "ali\u{200b}ce", "al\u{ad}ice", "\u{ff41}lice", "al ice"] {
            assert!(look_alike(&name("alice"), &name(other)), "{other:?}");
        }
        assert!(look_alike(&name("J\u{fc}rgen"), &name("ju\u{308}rgen")));
        assert!(!look_alike(&name("alice"), &name("alice")));
        assert!(!look_alike(&name("alice"), &name("alicia")));
    }
}
