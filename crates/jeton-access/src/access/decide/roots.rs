//! Recognizes the certificates under a root that no server trusts any more. Pure.
//!
//! The ledger outlives a move to a new root or a reinstallation of OpenVPN, and still lists devices of
//! the discarded PKI. No CRL will ever list them, and none has to.

use jeton_core::token::UnixSeconds;
use jeton_ledger::{BasisDigest, CertificateKey, DeviceId, State};
use jeton_openvpn::findings::{TrustedRoots, retired_cas};

use super::facts::AccessFacts;
use crate::people::Device;

impl AccessFacts {
    /// Returns `true` if the root of `device` is in the files of no server on this machine.
    pub(super) fn has_discarded_root(&self, device: &Device, state: &State) -> bool {
        let Some(trusted) = self.trusted_roots() else { return false };
        if let DeviceId::Pki(serial) = device.id {
            if device.is_from(&retired_cas(&self.servers), state) {
                return true;
            }
            // The profile of such a certificate need not contain its root, so the indexes of all
            // trusted CAs must also be missing the certificate.
            if device.pki_dir.is_some() || !self.has_all_indexes(&self.servers) {
                return false;
            }
            let cas = self.servers.iter().flat_map(|server| &server.trust.cas);
            let keys =
                cas.flat_map(|ca| &ca.certificates).map(|ca| CertificateKey::issued_by(ca, serial));
            if let Some(is_trusted) = device.has_key_among(keys, state) {
                return !is_trusted && !device.is_fingerprint;
            }
        }

        // jeton does not know the CA, so the profile's roots decide, or else the dates.
        let basis = device.details.origin.as_ref().and_then(|origin| origin.basis.as_ref());
        match basis.filter(|basis| !basis.roots.is_empty()) {
            Some(basis) => {
                let mut keys = trusted.iter().flat_map(|roots| &roots.keys);
                !keys.any(|key| basis.roots.contains(&BasisDigest::new([key])))
            }
            None => first_known_at(device).is_some_and(|at| self.are_roots_newer_than(at)),
        }
    }

    /// Returns `true` if no trusted root can have issued a certificate that existed `at` that time.
    pub(super) fn are_roots_newer_than(&self, at: UnixSeconds) -> bool {
        !self.has_renewed_root
            && self.trusted_roots().is_some_and(|all| all.iter().all(|roots| at <= roots.since))
    }

    /// Returns the roots of each server that checks certificates; `None` unless all are known.
    fn trusted_roots(&self) -> Option<Vec<&TrustedRoots>> {
        let with_ca = self.servers.iter().filter(|server| server.has_ca);
        let all: Vec<_> = with_ca.map(|server| server.roots.as_ref()).collect::<Option<_>>()?;
        (!all.is_empty()).then_some(all)
    }
}

/// Returns when the ledger first recorded an event of a certificate from the PKI.
fn first_known_at(device: &Device) -> Option<UnixSeconds> {
    device.pki_certificate()?;
    let requested_at = device.revocation_request.map(|request| request.requested_at);
    let details = &device.details;
    [requested_at, details.replaced_at, details.reminded_at].into_iter().flatten().min()
}
