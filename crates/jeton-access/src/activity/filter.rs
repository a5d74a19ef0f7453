//! Which events to list.

use jeton_api::json::activity::EventName;
use jeton_core::token::UserName;

use super::event::Event;

/// A filter for events. The default accepts all.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct EventFilter {
    /// The user whom the event is about, or the operator who made the change.
    pub user: Option<UserName>,
    /// What happened.
    pub event: Option<EventName>,
}

impl EventFilter {
    /// Returns `true` if the filter accepts `event`.
    #[must_use]
    pub fn accepts(&self, event: &Event) -> bool {
        let names = [event.kind.user(), event.kind.operator()];
        self.user.as_ref().is_none_or(|user| names.contains(&Some(user)))
            && self.event.is_none_or(|name| event.kind.name() == name)
    }
}
