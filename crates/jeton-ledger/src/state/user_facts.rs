//! What staff lists and the sign-in provider have said about users. Pure.
//!
//! Unlike [`UserSettings`](crate::UserSettings), these facts make no name a user.

use jeton_core::token::UserName;
use serde::{Deserialize, Serialize};

use super::State;

/// The facts about one user. Before [`StateVersion::FACTS`](crate::StateVersion::FACTS), all users
/// have the default.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct UserFacts {
    /// The login with which the user's account last signed in. The user's name stays that of the
    /// first sign-in.
    pub login: Option<UserName>,
    /// Whether a sync has found the user on the staff list.
    pub was_on_staff_list: bool,
    /// Whether the user's last day is a leaving date from a table.
    pub is_last_day_from_table: bool,
}

static NO_FACTS: UserFacts =
    UserFacts { login: None, was_on_staff_list: false, is_last_day_from_table: false };

impl State {
    /// Returns the facts about `user`.
    #[must_use]
    pub fn user_facts(&self, user: &UserName) -> &UserFacts {
        self.parts.user_facts.get(user).unwrap_or(&NO_FACTS)
    }

    /// Changes the facts about `user`. Copies a shared table only if something changes.
    pub(super) fn edit_facts(&mut self, user: &UserName, edit: impl FnOnce(&mut UserFacts)) {
        let mut facts = self.user_facts(user).clone();
        edit(&mut facts);
        if facts == *self.user_facts(user) {
            return;
        }

        if facts == NO_FACTS {
            self.parts.user_facts.remove(user);
        } else {
            self.parts.user_facts.insert(user.clone(), facts);
        }
    }
}
