//! What follows from the records of renewal links. [`State::apply`] reads none of it. Pure.

use jeton_core::token::UnixSeconds;

use super::State;
use crate::{DeviceId, DeviceRef, LinkDetails, PkiRevocation, TokenRecord, TokenState, TokenUse};

impl State {
    /// Returns the unused links that renew `device` and are valid at `now`.
    pub fn live_renewals(
        &self,
        device: DeviceId,
        now: UnixSeconds,
    ) -> impl Iterator<Item = TokenUse> {
        self.renewals.links(device).filter_map(|token| self.token(token)).filter(move |link| {
            now < link.record.expires_at && self.state_of(link) == TokenState::Unused
        })
    }

    /// Returns `true` if `link` would work at `now`, and would be the only link that renews `device`.
    #[must_use]
    pub fn needs_renewal_link(
        &self,
        link: &TokenRecord,
        device: &DeviceRef,
        now: UnixSeconds,
    ) -> bool {
        let is_rival =
            |other: TokenUse| other.record.user == link.user && other.record.token != link.token;
        let details = self.registry().device(device.id());
        let is_replaced = self.is_own_device(device.id(), link)
            && details.is_some_and(|details| details.replaced_at.is_some());
        let is_needless = self.is_revoked(link)
            || self.has_access_ended(&link.user, now)
            || self.is_device_revoked(device.id(), link)
            || is_replaced;
        !is_needless && !self.live_renewals(device.id(), now).any(is_rival)
    }

    /// Returns `true` if `device`, of the user of `link`, is revoked for good.
    #[must_use]
    pub fn is_device_revoked(&self, device: DeviceId, link: &TokenRecord) -> bool {
        let is_revoked = match device {
            DeviceId::Jeton(id) => self.downloads.get(id).is_some_and(|it| it.ended_at.is_some()),
            DeviceId::Pki(serial) => {
                let request = self.registry().pki_device(serial).and_then(|it| it.revocation);
                request.is_some_and(PkiRevocation::is_final)
            }
        };
        is_revoked && self.is_own_device(device, link)
    }

    /// Two PKIs may give one serial number to different users.
    fn is_own_device(&self, device: DeviceId, link: &TokenRecord) -> bool {
        let DeviceId::Pki(serial) = device else { return true };
        self.registry().pki_device(serial).is_some_and(|it| it.certificate.user == link.user)
    }

    /// Returns `true` if `link` has uses left and renews a revoked device, which revokes the link:
    /// a lost device may have the mail. A link that its user got by signing in was never mailed.
    pub(crate) fn renews_revoked_device(&self, link: &TokenUse, details: LinkDetails) -> bool {
        let LinkDetails { renews: Some(device), limits: None, .. } = details else { return false };
        link.uses_left() != Some(0) && self.is_device_revoked(device, &link.record)
    }
}
