//! The states by which the list of links can be filtered. Pure.

use std::str::FromStr;

use jeton_api::texts::humanize::Titled as _;
use jeton_ledger::{EmailOutcome, LinkRefusal, ListedToken, StateFilter, TokenState};

use super::query::parse_choice;

/// Which links the page shows. Each state selects the links that have it as their badge.
#[derive(Clone, Copy, Default, Eq, PartialEq)]
pub(super) enum ShownLinks {
    #[default]
    Live,
    Only(TokenState),
    Expired,
    Refused,
    NotEmailed,
    All,
}

impl ShownLinks {
    pub(super) const ALL: [Self; 9] = [
        Self::Live,
        Self::Only(TokenState::Unused),
        Self::Only(TokenState::InUse),
        Self::Only(TokenState::UsedUp),
        Self::Only(TokenState::Revoked),
        Self::Expired,
        Self::Refused,
        Self::NotEmailed,
        Self::All,
    ];

    /// Returns the state that the badge of a link shows.
    pub(super) const fn of(state: TokenState, refusal: Option<LinkRefusal>) -> Self {
        match refusal {
            Some(LinkRefusal::Expired) if state.has_uses() => Self::Expired,
            Some(_) if state.has_uses() => Self::Refused,
            Some(_) | None => Self::Only(state),
        }
    }

    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Only(state) => state.as_str(),
            Self::Expired => "expired",
            Self::Refused => "refused",
            Self::NotEmailed => "not-emailed",
            Self::All => "all",
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Live => "Live",
            Self::Only(state) => state.title(),
            Self::Expired => "Expired",
            Self::Refused => "Refused",
            Self::NotEmailed => "Email failed",
            Self::All => "All",
        }
    }

    /// Returns the narrowest filter of the ledger that includes these links.
    pub(super) const fn to_state_filter(self) -> StateFilter {
        match self {
            Self::Live => StateFilter::Live,
            Self::Only(state) => StateFilter::Only(state),
            Self::Expired | Self::Refused | Self::NotEmailed | Self::All => StateFilter::All,
        }
    }

    pub(super) fn contains(self, link: &ListedToken) -> bool {
        match self {
            Self::Live => link.answer.refusal.is_none(),
            Self::Only(_) | Self::Expired | Self::Refused => {
                self == Self::of(link.state, link.answer.refusal)
            }
            Self::NotEmailed => {
                link.email.as_ref().is_some_and(|email| email.outcome != EmailOutcome::Sent)
            }
            Self::All => true,
        }
    }
}

impl FromStr for ShownLinks {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        parse_choice(word, &Self::ALL, Self::as_str)
    }
}
