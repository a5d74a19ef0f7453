//! What assignments of older certificates ask, and what they write to the ledger. Pure.

use jeton_api::json::owners::OwnerQuestion;
use jeton_ledger::{RegistryChange, State, TokenRecord};

use super::assignment::PlannedOwner;
use super::owner_questions::questions;
use super::view::People;

/// All that follows from some assignments.
pub struct OwnerChanges {
    pub questions: Vec<OwnerQuestion>,
    /// The renewal links of the former owners. Revoke them first, because a repeated request no longer
    /// shows whose they were.
    pub stale_links: Vec<TokenRecord>,
    /// One for each assignment. It has no effect if another assignment has come first.
    pub changes: Vec<RegistryChange>,
}

impl OwnerChanges {
    /// Decides for the `planned` assignments. `state` must be no later than the view `people`, or an
    /// assignment in between would be overwritten.
    pub fn new(people: &People, planned: &[PlannedOwner<'_>], state: &State) -> Self {
        let (mut stale_links, mut changes) = (Vec::new(), Vec::new());
        for one in planned {
            stale_links.extend(one.stale_renewals(state, people.now));
            let expected = state.owners().get(&one.change.key).cloned();
            changes.push(RegistryChange::ChangeOwner { assignment: one.change.clone(), expected });
        }
        Self { questions: questions(people, state, planned), stale_links, changes }
    }
}
