//! The columns of the matrix: the ways in which people and programs write a user's name.

use super::site::TestUser;

/// How a text is related to the user's name.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Likeness {
    Exact,
    /// The exact name, with what a mail program or a list adds.
    Pasted,
    LetterCase,
    SameLogin,
    Typo,
    /// The name of another person.
    Other,
}

pub(super) struct Spelling {
    pub(super) likeness: Likeness,
    write: fn(&TestUser) -> String,
}

pub(super) static SPELLINGS: [Spelling; 11] = [
    Spelling { likeness: Likeness::Exact, write: |user| user.name.clone() },
    Spelling { likeness: Likeness::Pasted, write: |user| format!("Some One <{}>", user.name) },
    Spelling { likeness: Likeness::Pasted, write: |user| format!("mailto:{}", user.name) },
    Spelling { likeness: Likeness::Pasted, write: |user| format!("{},", user.name) },
    Spelling { likeness: Likeness::Pasted, write: |user| format!("{};", user.name) },
    Spelling { likeness: Likeness::LetterCase, write: |user| user.name.to_uppercase() },
    Spelling { likeness: Likeness::SameLogin, write: |user| user.name.replacen('a', "\u{e1}", 1) },
    Spelling { likeness: Likeness::SameLogin, write: |user| format!("{}@example.com", user.name) },
    Spelling { likeness: Likeness::SameLogin, write: |user| user.address.clone() },
    Spelling { likeness: Likeness::Typo, write: with_swapped_letters },
    Spelling { likeness: Likeness::Other, write: |user| user.name.chars().rev().collect() },
];

impl Spelling {
    pub(super) fn of(&self, user: &TestUser) -> String {
        (self.write)(user)
    }
}

fn with_swapped_letters(user: &TestUser) -> String {
    let mut letters = Vec::from_iter(user.name.chars());
    letters.swap(3, 4);
    String::from_iter(letters)
}
