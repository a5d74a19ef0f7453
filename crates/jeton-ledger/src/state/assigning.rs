//! Gives older certificates their owners. Pure.

use jeton_core::token::UserName;

use super::State;
use super::owners::{OwnedCertificate, Owners};
use crate::{Assignment, LastDayState, PkiDevice, RevocationCause, StateVersion};

impl State {
    /// Returns the owners of older certificates.
    #[must_use]
    pub const fn owners(&self) -> &Owners {
        &self.parts.owners
    }

    /// Returns why the certificates of `user` are to be revoked: a block, or a last day that has
    /// taken effect.
    #[must_use]
    pub fn shut_out_by(&self, user: &UserName) -> Option<RevocationCause> {
        if self.is_blocked(user) {
            return Some(RevocationCause::Block);
        }
        let last_day = self.registry().user(user)?.last_day?;
        (last_day.state == LastDayState::Enforced).then_some(RevocationCause::LastDay)
    }

    pub(super) fn change_owner(&mut self, assignment: &Assignment, expected: Option<&UserName>) {
        if self.owners().get(&assignment.key) == expected {
            self.set_owner(assignment);
        }
    }

    pub(super) fn set_owner(&mut self, assignment: &Assignment) {
        let Assignment { key, not_after, from, user } = assignment;
        let owned = OwnedCertificate { user: user.clone(), not_after: *not_after };
        self.parts.owners.0.insert(*key, owned);

        let has_facts = self.version() >= StateVersion::FACTS;
        // The label and a final revocation follow the certificate. A block of the former name must
        // not revoke what is now another user's.
        if let Some(record) = self.parts.registry.pki.get_mut(&key.serial)
            && record.certificate.user == *from
            && from != user
        {
            record.certificate.user = user.clone();
            record.revocation.take_if(|request| !request.is_final());
            // The former owner's other devices have their own times.
            let last_seen = record.details.last_seen.filter(|_| has_facts);
            self.parts.registry.edit_user(from, |settings| {
                settings.last_seen.take_if(|at| Some(*at) <= last_seen);
            });
        }

        if let Some(cause) = self.shut_out_by(user) {
            let (serial, user) = (key.serial, user.clone());
            self.request_pki_revocation(&PkiDevice { serial, user, not_after: *not_after }, cause);
        }
    }
}
