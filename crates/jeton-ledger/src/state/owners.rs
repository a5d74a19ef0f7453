//! The users to whom an administrator has assigned the older certificates. Pure.

use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::seen_parts::SeenParts;
use super::shared_map::SharedMap;
use crate::{CertificateKey, PkiSerial};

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
