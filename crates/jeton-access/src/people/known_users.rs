//! The view as the resolver of names sees it. Pure.

use jeton_api::names::{KnownUser, KnownUsers, NameHistory, NameState};

use super::person::Person;
use super::view::People;

impl People {
    /// Returns the users of this view, including those who have only older or revoked certificates.
    pub fn known_users(&self) -> KnownUsers {
        KnownUsers::new(self.known_rows())
    }

    pub(super) fn known_rows(&self) -> impl Iterator<Item = KnownUser> {
        let persons = self.persons.iter().filter(|it| !it.name.is_doctor() && !it.is_placeholder());
        persons.map(|person| KnownUser {
            name: person.name.clone(),
            address: person.settings.email.clone(),
            state: self.name_state(person),
            history: self.history(person),
            devices: person.working_devices().count(),
            until: person.until(),
        })
    }

    /// Returns `true` if `person` has access that a block would end.
    pub fn is_active(&self, person: &Person) -> bool {
        self.name_state(person) == NameState::Active
    }

    /// Returns `true` if `person` has a working device, or can get one without a new link.
    pub(crate) fn can_connect(&self, person: &Person) -> bool {
        let can_download = self.has_own_profile(person)
            || person.is_bound()
            || person.live_links().next().is_some();
        person.working_devices().next().is_some() || (can_download && person.has_access(self.now))
    }

    pub(crate) fn history(&self, person: &Person) -> NameHistory {
        // If jeton cannot list devices, a profile or a used link is the only sign of one.
        if !person.devices.is_empty()
            || self.has_own_profile(person)
            || person.links.iter().any(|link| link.token.used > 0)
        {
            NameHistory::HadDevice
        } else if self.knows(&person.name) {
            NameHistory::NoDevice
        } else {
            NameHistory::OnlyBlocked
        }
    }

    fn name_state(&self, person: &Person) -> NameState {
        if person.is_blocked {
            NameState::Blocked
        } else if !person.has_access(self.now) {
            NameState::PastLastDay
        } else if self.can_connect(person) {
            NameState::Active
        } else {
            NameState::Idle
        }
    }
}
