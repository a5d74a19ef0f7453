//! What a download tells the ledger about its device. Pure.

use jeton_core::token::{Claims, ProfileKind, UnixSeconds};
use jeton_ledger::{DeviceOrigin, PkiSerial, Platform};

use super::profile_facts::ProfileFacts;

/// The device that gets a profile.
pub(super) struct NewDevice {
    pub(super) origin: DeviceOrigin,
    /// The serial number and expiry, if the profile has a certificate of the installer's PKI.
    pub(super) certificate: Option<(PkiSerial, UnixSeconds)>,
}

impl NewDevice {
    pub(super) fn new(
        platform: Platform,
        kind: ProfileKind,
        claims: &Claims,
        facts: ProfileFacts,
    ) -> Self {
        let ProfileFacts { basis, certificate } = facts;
        let basis = Some(basis);
        Self {
            origin: DeviceOrigin { platform, kind, network: claims.network, basis },
            certificate,
        }
    }
}
