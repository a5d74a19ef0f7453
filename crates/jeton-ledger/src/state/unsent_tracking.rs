//! Keeps the unsent links up to date, from state version 9 on. Pure.

use jeton_core::token::{UnixSeconds, UserName};

use super::State;
use super::unsent_links::UnsentLink;
use crate::{DeviceId, EmailOutcome, StateVersion, TokenRecord, TokenUse};

impl State {
    /// Returns the unsent links of `user` that nothing has settled, including those that have expired.
    pub fn unsent_links(&self, user: &UserName) -> impl Iterator<Item = &UnsentLink> {
        self.parts.unsent_links.of(user).iter().filter(|link| !self.is_settled(&link.record))
    }

    /// Returns `true` if `link` needs no email, because it was used, or an operator has revoked it.
    #[must_use]
    pub fn is_settled(&self, link: &TokenRecord) -> bool {
        // A run revokes each link that it could not send, one by one.
        let is_withdrawn = if self.is_from_run(link.token) {
            self.parts.revoked.covers_user(&link.user, link.issued_at)
        } else {
            self.is_revoked(link)
        };
        is_withdrawn || self.token(link.token).is_some_and(|link| link.used > 0)
    }

    /// Notes the latest email of `link`, which `is_first` if the link had none before.
    pub(super) fn note_unsent_link(&mut self, link: &TokenUse, is_first: bool) {
        // The ledger may never learn of the use of an unlimited link.
        if self.version() < StateVersion::UNSENT_LINKS || link.uses_left().is_none() {
            return;
        }
        let Some(email) = self.emails().of_link(&link.record).cloned() else { return };
        let (record, renews) = (&link.record, self.link_details(link.record.token).renews);
        let links = &mut self.parts.unsent_links;
        // Another link may have taken the place of this one while its email was being sent.
        if is_first || links.get(&record.user, renews).is_some_and(|known| known.record == *record)
        {
            let is_unsent = email.outcome != EmailOutcome::Sent;
            let unsent = is_unsent.then(|| UnsentLink { record: record.clone(), renews, email });
            links.set(&record.user, renews, unsent);
        }
    }

    /// Drops the unsent link that `new` was made instead of.
    pub(super) fn supersede_unsent_link(&mut self, new: &TokenRecord, renews: Option<DeviceId>) {
        let links = &mut self.parts.unsent_links;
        let old = links.get(&new.user, renews).map(|old| &old.record);
        if old.is_some_and(|old| old != new && old.issued_at <= new.issued_at) {
            links.set(&new.user, renews, None);
        }
    }

    /// Drops the unsent links that are settled, or whose expiry `is_past`. This must run before the
    /// ledger forgets their uses and revocations.
    pub(super) fn sweep_unsent_links(&mut self, is_past: impl Fn(UnixSeconds) -> bool) {
        let all = self.parts.unsent_links.clone();
        for UnsentLink { record, renews, .. } in all.iter() {
            if is_past(record.expires_at) || self.is_settled(record) {
                self.parts.unsent_links.set(&record.user, *renews, None);
            }
        }
    }
}
