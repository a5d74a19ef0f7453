//! What staff lists and the sign-in provider have said about users. Pure.
//!
//! Unlike [`UserSettings`](crate::UserSettings), these facts make no name a user.

use jeton_core::token::UserName;

use super::State;
use crate::UserFacts;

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
