//! The users to whom an administrator has assigned the certificates from before jeton. Pure.

use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::State;
use super::seen_parts::SeenParts;
use super::shared_map::SharedMap;
use crate::{CertificateKey, LastDayState, PkiDevice, PkiSerial, RevocationCause};

/// Gives a certificate that jeton did not issue to a user.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Assignment {
    /// The certificate.
    pub key: CertificateKey,
    /// The first second at which the certificate is no longer valid.
    pub not_after: UnixSeconds,
    /// The name under which it was listed so far: its former owner, or its own name.
    pub from: UserName,
    /// The new owner.
    pub user: UserName,
}

/// The assigned certificates. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Owners(pub(super) SharedMap<CertificateKey, OwnedCertificate>);

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct OwnedCertificate {
    pub(super) user: UserName,
    pub(super) not_after: UnixSeconds,
}

impl Owners {
    /// Returns the user to whom a certificate is assigned.
    #[must_use]
    pub fn get(&self, key: &CertificateKey) -> Option<&UserName> {
        self.0.get(key).map(|owned| &owned.user)
    }

    /// Returns the users who have a certificate with this serial number and expiry, for a caller that
    /// does not know its CA.
    pub fn of_any_ca(
        &self,
        serial: PkiSerial,
        not_after: UnixSeconds,
    ) -> impl Iterator<Item = &UserName> {
        let later = self.0.range_from(CertificateKey { serial, digest: [0; 32] });
        let with_serial = later.take_while(move |(key, _)| key.serial == serial);
        with_serial.filter(move |(_, it)| it.not_after == not_after).map(|(_, it)| &it.user)
    }

    /// Returns `true` if an owner may have changed since the last call with `seen`.
    pub fn has_changed(&self, seen: &mut SeenParts) -> bool {
        self.0.is_unseen(seen)
    }
}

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

    pub(super) fn set_owner(&mut self, assignment: &Assignment) {
        let Assignment { key, not_after, from, user } = assignment;
        let owned = OwnedCertificate { user: user.clone(), not_after: *not_after };
        self.parts.owners.0.insert(*key, owned);

        // The label and a final revocation follow the certificate. A block of the former name must
        // not revoke what is now another user's.
        if let Some(record) = self.parts.registry.pki.get_mut(&key.serial)
            && record.certificate.user == *from
            && from != user
        {
            record.certificate.user = user.clone();
            record.revocation.take_if(|request| !request.is_final());
        }

        if let Some(cause) = self.shut_out_by(user) {
            let (serial, user) = (key.serial, user.clone());
            self.request_pki_revocation(&PkiDevice { serial, user, not_after: *not_after }, cause);
        }
    }
}
