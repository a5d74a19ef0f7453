//! Where the state names users, for a reader that keeps an index of them. Pure.
//!
//! Each call passes on all that was added or changed since the call before with the same
//! [`SeenParts`], and some entries beside it. Its cost follows the changes, not the size of the state.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{TokenId, UserName};

use super::State;
use super::seen_parts::SeenParts;
use crate::PkiSerial;

/// What the state has beside the name of a user.
#[derive(Clone, Copy, Debug)]
pub enum Mention<'a> {
    /// A setting, a permission, a block or a device. The state finds these by the name.
    Name,
    /// The stored mail address.
    Address(&'a MailAddress),
    /// The record of a certificate of the PKI.
    Certificate(PkiSerial),
}

impl State {
    /// Passes to `note` the mentions of users that `seen` lacks, apart from links.
    pub fn unseen_mentions(
        &self,
        seen: &mut SeenParts,
        mut note: impl FnMut(&UserName, Mention<'_>),
    ) {
        for users in [&self.parts.autologin, &self.parts.access.blocked] {
            if seen.insert(users) {
                users.iter().for_each(|user| note(user, Mention::Name));
            }
        }
        for (user, settings) in self.registry().users.unseen(seen) {
            note(user, settings.email.as_ref().map_or(Mention::Name, Mention::Address));
        }
        for (serial, record) in self.registry().pki.unseen(seen) {
            note(&record.certificate.user, Mention::Certificate(*serial));
        }
        for (_, record) in self.downloads.records.unseen(seen) {
            note(&record.user, Mention::Name);
        }
    }

    /// Passes to `note` the links that `seen` lacks, each with the name of its user.
    pub fn unseen_links(&self, seen: &mut SeenParts, mut note: impl FnMut(&str, TokenId)) {
        self.tokens.unseen(seen).for_each(|link| note(link.user(), link.id()));
    }

    /// Returns `true` if a user or a device may have changed since the last call with `seen`, which
    /// serves no other function. Links do not count.
    pub fn have_users_changed(&self, seen: &mut SeenParts) -> bool {
        let registry = self.registry();
        let changes = [
            seen.insert(&self.parts.autologin),
            seen.insert(&self.parts.access.blocked),
            registry.users.is_unseen(seen),
            registry.devices.is_unseen(seen),
            registry.pki.is_unseen(seen),
            self.parts.user_facts.is_unseen(seen),
            self.successions().by_old.is_unseen(seen),
            self.owners().has_changed(seen),
            self.downloads.records.is_unseen(seen),
        ];
        changes.contains(&true)
    }
}
