//! A question about a name, and its answer. Pure.

use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::parsed_name::ParsedName;
use super::typo_index::SplitLogin;
use super::{NameRelation, cleaned, has_wildcard, in_any_case};

/// What the caller is about to do with a name.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NamePurpose {
    /// End or limit access. Letter case does not matter if exactly one user fits.
    End,
    /// Give access. `JSmith` is never `jsmith`, because he would get that user's private key.
    Give,
}

/// Where a name comes from.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NameSource {
    /// A person has typed or pasted it, so `mira-laptop` may be a mistake for `mira`.
    Typed,
    /// A table lists it, among many people who are no users. A suffix makes it another name.
    Cell,
    /// A program has sent it to the API or to `sacli`. Only the exact name is the user.
    Program,
}

/// The rules by which a name is resolved.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct NameQuestion {
    pub purpose: NamePurpose,
    pub source: NameSource,
}

/// Whether a user has access.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NameState {
    /// The user has a working device, or can download a profile.
    Active,
    /// The user has no access now, but may get a link.
    Idle,
    Blocked,
    PastLastDay,
}

/// How certain it is that a name is a person's, and not a typo that a command has stored.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NameHistory {
    OnlyBlocked,
    /// The name has a link or a setting.
    NoDevice,
    HadDevice,
}

/// Whom a name means.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
pub struct ResolvedName {
    /// The name in the request.
    pub given: UserName,
    /// The name to act on: the user who is meant, or else the given name without what was pasted
    /// around it.
    pub user: UserName,
    /// The state of `user`; missing if jeton does not know that name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = NameState, required = false)]
    pub state: Option<NameState>,
    /// What jeton has stored under `user`; missing if it does not know that name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = NameHistory, required = false)]
    pub history: Option<NameHistory>,
    /// The number of the user's devices that can connect.
    pub devices: usize,
    /// The user's first second without access; missing if there is no last day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = UnixSeconds, required = false)]
    pub until: Option<UnixSeconds>,
    /// The other users who may be meant, the most likely first. Empty if `user` has had a device.
    pub near: Vec<NearUser>,
}

/// A user whom a name may mean, but does not name.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
pub struct NearUser {
    pub user: UserName,
    /// `true` if the names only resemble each other, and `false` if they may be the same login.
    pub is_typo: bool,
    pub state: NameState,
}

impl NamePurpose {
    pub const ALL: [Self; 2] = [Self::End, Self::Give];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::End => "end",
            Self::Give => "give",
        }
    }
}

impl NameSource {
    pub const ALL: [Self; 3] = [Self::Typed, Self::Cell, Self::Program];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Typed => "typed",
            Self::Cell => "cell",
            Self::Program => "program",
        }
    }

    /// Returns `true` if a `name` from this source may mean a user who is `near` it for a program.
    pub fn admits(self, name: &UserName, near: &UserName) -> bool {
        let (name, near) = (name.as_str(), near.as_str());
        let relation = ParsedName::new(name).relation(&ParsedName::new(near));
        self.counts_resemblance()
            || relation.is_none_or(NameRelation::is_same_login)
            || SplitLogin::new(name).is_typo_of(&SplitLogin::new(near))
    }

    /// Returns `true` if a suffix or an imitation counts as a typo.
    pub(super) const fn counts_resemblance(self) -> bool {
        !matches!(self, Self::Cell)
    }
}

impl NameQuestion {
    /// Returns the question of a command that ends or limits access.
    pub const fn to_end(source: NameSource) -> Self {
        Self { purpose: NamePurpose::End, source }
    }

    /// Returns the question of a command that gives access.
    pub const fn to_give(source: NameSource) -> Self {
        Self { purpose: NamePurpose::Give, source }
    }

    /// Returns the name to act on if `given` means no user.
    pub fn new_name(self, given: &UserName) -> UserName {
        if self.source == NameSource::Program {
            return given.clone();
        }
        UserName::new(cleaned(given.as_str())).unwrap_or_else(|_| given.clone())
    }

    /// Returns `true` if `given` may mean `user`. Root checks the service's answer with this, so that
    /// the service cannot make it act on somebody whom the administrator has not named.
    pub fn allows(self, given: &UserName, user: &UserName) -> bool {
        let name = self.new_name(given);
        user == given
            || *user == name
            || (self.ignores_letter_case() && in_any_case(user) == in_any_case(&name))
    }

    pub(super) fn ignores_letter_case(self) -> bool {
        self.purpose == NamePurpose::End && self.source != NameSource::Program
    }
}

impl NameState {
    /// Returns `true` if jeton refuses the user's links.
    pub const fn is_shut_out(self) -> bool {
        matches!(self, Self::Blocked | Self::PastLastDay)
    }
}

impl ResolvedName {
    /// Returns the answer for a name that is like no user's.
    pub fn unknown(given: &UserName, question: NameQuestion) -> Self {
        let user = question.new_name(given);
        Self {
            given: given.clone(),
            user,
            state: None,
            history: None,
            devices: 0,
            until: None,
            near: Vec::new(),
        }
    }

    /// Returns `true` if jeton knows more of `user` than a block.
    pub const fn is_user(&self) -> bool {
        matches!(self.history, Some(NameHistory::NoDevice | NameHistory::HadDevice))
    }

    /// Returns `true` if the name has a wildcard, and is no user's.
    pub fn is_pattern(&self) -> bool {
        !self.is_user() && has_wildcard(&self.user)
    }

    /// Returns the near users who have access, the most likely first.
    pub fn near_with_access(&self) -> impl Iterator<Item = &NearUser> {
        self.near.iter().filter(|near| near.state == NameState::Active)
    }

    /// Returns the names of [`Self::near_with_access`], who keep access if that of this name ends.
    pub fn users_left(&self) -> Vec<UserName> {
        self.near_with_access().map(|near| near.user.clone()).collect()
    }

    /// Returns the user to name in "did you mean".
    pub fn suggestion(&self) -> Option<&UserName> {
        let near = self.near_with_access().next().or_else(|| self.near.first());
        near.map(|near| &near.user)
    }
}
