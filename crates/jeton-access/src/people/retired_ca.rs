//! Finds out which CA has issued a certificate that jeton did not issue. Pure.
//!
//! An index shows that. For a certificate that only the ledger still lists, the ID under which it was
//! assigned does, or else the index of a retired PKI.

use jeton_ledger::{CertificateKey, DeviceId, State};
use jeton_openvpn::findings::RetiredCas;

use super::device::Device;

impl Device {
    /// Returns whether the ID of the certificate is among `keys`; `None` if jeton does not know its ID.
    pub(crate) fn has_key_among(
        &self,
        mut keys: impl Iterator<Item = CertificateKey>,
        state: &State,
    ) -> Option<bool> {
        let DeviceId::Pki(serial) = self.id else { return None };
        if let Some(own) = self.older.key {
            return Some(keys.any(|key| key == own));
        }
        // PKIs that count their serial numbers can give one user the same number.
        let owners = state.owners();
        let is_assigned = owners.of_any_ca(serial, self.expires_at).any(|it| *it == self.user);
        is_assigned.then(|| keys.any(|key| owners.get(&key) == Some(&self.user)))
    }

    /// Returns `true` if the certificate is known to be from one of the `retired` CAs.
    pub(crate) fn is_from(&self, retired: &RetiredCas, state: &State) -> bool {
        let DeviceId::Pki(serial) = self.id else { return false };
        self.has_key_among(retired.keys(serial), state)
            .unwrap_or_else(|| retired.have_row(serial, self.expires_at))
    }
}
