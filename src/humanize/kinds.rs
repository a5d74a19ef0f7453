//! What each kind of profile is, for users and for operators.

use crate::profile::Passwords;
use crate::token::ProfileKind;

/// A profile kind in words.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KindWords {
    pub(crate) name: &'static str,
    /// In three words.
    pub(crate) short: &'static str,
    /// For operators: what the profile holds and what it asks for.
    pub(crate) asks: &'static str,
    /// Whether an admin must permit it first.
    pub(crate) needs_permission: bool,
    /// In a sentence.
    pub(crate) long: &'static str,
}

impl ProfileKind {
    /// Returns its name for people.
    pub(crate) const fn title(self) -> &'static str {
        KindWords::of(self).name
    }
}

impl KindWords {
    /// Returns the words for a kind of profile of a server that asks for passwords or does not.
    pub(crate) const fn at(kind: ProfileKind, passwords: Passwords) -> Self {
        let words = Self::of(kind);
        match (kind, passwords) {
            (ProfileKind::UserLocked, Passwords::None) => {
                let Self { short, asks, long, .. } = Self::of(ProfileKind::Autologin);
                Self { short, asks, long, ..words }
            }
            _ => words,
        }
    }

    pub(crate) const fn of(kind: ProfileKind) -> Self {
        match kind {
            ProfileKind::UserLocked => Self {
                name: "User-locked",
                short: "With your password",
                asks: "Own certificate, asks for the password",
                needs_permission: false,
                long: "It is made for this user only and asks for the password \
                       when you connect.",
            },
            ProfileKind::Autologin => Self {
                name: "Autologin",
                short: "No password needed",
                asks: "Own certificate, asks for nothing",
                needs_permission: true,
                long: "It is made for this user only and connects without a password, \
                       so keep it to yourself.",
            },
            ProfileKind::ServerLocked => Self {
                name: "Server-locked",
                short: "Name and password",
                asks: "No certificate of its own, asks for name and password",
                needs_permission: false,
                long: "It works for every user of this server and asks for user name \
                       and password when you connect.",
            },
        }
    }
}
