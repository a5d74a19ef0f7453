//! The kinds of profile and the states of links, in words for operators.

use jeton_core::token::ProfileKind;
use jeton_ledger::{LinkRefusal, TokenState};

/// A profile kind in words.
#[derive(Clone, Copy, Debug)]
pub struct KindWords {
    pub name: &'static str,
    /// For operators: what the profile holds and what it asks for.
    pub asks: &'static str,
    /// Whether an admin must permit it first.
    pub needs_permission: bool,
}

impl KindWords {
    pub const fn new(kind: ProfileKind) -> Self {
        match kind {
            ProfileKind::UserLocked => Self {
                name: "User-locked",
                asks: "Own certificate, asks for the password",
                needs_permission: false,
            },
            ProfileKind::Autologin => Self {
                name: "Autologin",
                asks: "Own certificate, asks for nothing",
                needs_permission: true,
            },
            ProfileKind::ServerLocked => Self {
                name: "Server-locked",
                asks: "No certificate of its own, asks for name and password",
                needs_permission: false,
            },
        }
    }
}

/// What has a name for people.
pub trait Titled {
    /// Returns that name.
    fn title(self) -> &'static str;
}

impl Titled for ProfileKind {
    fn title(self) -> &'static str {
        KindWords::new(self).name
    }
}

impl Titled for TokenState {
    fn title(self) -> &'static str {
        match self {
            Self::Unused => "Unused",
            Self::InUse => "In use",
            Self::UsedUp => "Used up",
            Self::Revoked => "Revoked",
        }
    }
}

impl Titled for LinkRefusal {
    fn title(self) -> &'static str {
        match self {
            Self::Expired => "The link has expired",
            Self::Revoked => "The link is revoked",
            Self::BeforeLedger => "The link is older than this ledger",
            Self::AccessEnded => "The user's last day has passed",
            Self::UsedUp => "The link is used up",
            Self::AutologinDenied => "The user is not allowed autologin",
        }
    }
}
