//! What follows from the records of renewal links. [`State::apply`] reads none of it. Pure.

use jeton_core::token::{UnixSeconds, UserName};

use super::State;
use super::successions::Successions;
use crate::{
    DeviceId, DownloadRecord, LinkDetails, PkiRevocation, RevocationCause, TokenRecord, TokenState,
    TokenUse,
};

impl State {
    /// Returns which device has replaced which.
    #[must_use]
    pub const fn successions(&self) -> &Successions {
        &self.parts.successions
    }

    /// Returns the links that renew `device`, in any state.
    pub fn renewal_links(&self, device: DeviceId) -> impl Iterator<Item = TokenUse> {
        self.renewals.links(device).filter_map(|token| self.token(token))
    }

    /// Returns the unused links that renew `device` and are valid at `now`.
    pub fn live_renewals(
        &self,
        device: DeviceId,
        now: UnixSeconds,
    ) -> impl Iterator<Item = TokenUse> {
        self.renewal_links(device).filter(move |link| {
            now < link.record.expires_at && self.state_of(link) == TokenState::Unused
        })
    }

    /// Returns `true` if the renewal link of `device` was used, and its chain of successors leads to a
    /// working device of its owner `user`. The link may have reached a stranger or a wrong owner, and
    /// the device then still needs its renewal.
    #[must_use]
    pub fn is_replaced(&self, device: DeviceId, user: &UserName, now: UnixSeconds) -> bool {
        if !self.was_renewed(device) || !self.is_own_device(device, user) {
            return false;
        }
        let Some((not_after, revoked_at)) = self.end_of(device) else { return false };
        // A device that has ended needs no successor that outlives it.
        let is_working = |new: &DownloadRecord| {
            (now < new.not_after || not_after <= new.not_after)
                && new.ended_at.is_none_or(|at| revoked_at.is_some_and(|old| old <= at))
        };
        let takes_over = |new: DeviceId| match new {
            // Only the PKI knows whether its certificate works.
            DeviceId::Pki(_) => true,
            DeviceId::Jeton(id) => match self.downloads.get(id) {
                Some(record) if record.user != *user => false,
                Some(record) => is_working(record) || self.has_unknown_successor(new),
                // A forgotten device counts as working, unless its chain goes on.
                None => self.successions().successors(new).next().is_none(),
            },
        };
        self.has_unknown_successor(device)
            || self.successions().descendants(device).into_iter().any(takes_over)
    }

    fn was_renewed(&self, device: DeviceId) -> bool {
        self.registry().device(device).is_some_and(|details| details.replaced_at.is_some())
    }

    /// Returns `true` if `device` was renewed before the ledger stored successors, and the upgrade did
    /// not find the new device.
    #[must_use]
    pub fn has_unknown_successor(&self, device: DeviceId) -> bool {
        self.was_renewed(device) && self.successions().successors(device).next().is_none()
    }

    /// Returns the user of a known `device`.
    #[must_use]
    pub fn user_of(&self, device: DeviceId) -> Option<&UserName> {
        match device {
            DeviceId::Jeton(id) => Some(&self.downloads.get(id)?.user),
            DeviceId::Pki(serial) => Some(&self.registry().pki_device(serial)?.certificate.user),
        }
    }

    /// Returns when `device` expires, and since when it is known to be revoked.
    fn end_of(&self, device: DeviceId) -> Option<(UnixSeconds, Option<UnixSeconds>)> {
        match device {
            DeviceId::Jeton(id) => self.downloads.get(id).map(|it| (it.not_after, it.ended_at)),
            DeviceId::Pki(serial) => self.registry().pki_device(serial).map(|it| {
                // A certificate of the PKI works until root has carried out the request.
                let done = it.revocation.filter(|it| it.cause == RevocationCause::CarriedOut);
                (it.certificate.not_after, done.map(|request| request.requested_at))
            }),
        }
    }

    /// Returns `true` if `link` would work at `now`, and would be the only link that renews `device`.
    #[must_use]
    pub fn needs_renewal_link(
        &self,
        link: &TokenRecord,
        device: DeviceId,
        now: UnixSeconds,
    ) -> bool {
        let is_rival =
            |other: TokenUse| other.record.user == link.user && other.record.token != link.token;
        let is_needless = self.is_revoked(link)
            || self.has_access_ended(&link.user, now)
            || self.is_device_revoked(device, link)
            || self.is_replaced(device, &link.user, now);
        !is_needless && !self.live_renewals(device, now).any(is_rival)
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
        is_revoked && self.is_own_device(device, &link.user)
    }

    /// Two PKIs may give one serial number to different users.
    fn is_own_device(&self, device: DeviceId, user: &UserName) -> bool {
        matches!(device, DeviceId::Jeton(_)) || self.user_of(device) == Some(user)
    }

    /// Returns `true` if `link` has uses left and renews a revoked device, which revokes the link:
    /// a lost device may have the mail. A link that its user got by signing in was never mailed.
    pub(crate) fn renews_revoked_device(&self, link: &TokenUse, details: LinkDetails) -> bool {
        let LinkDetails { renews: Some(device), limits: None, .. } = details else { return false };
        link.uses_left() != Some(0) && self.is_device_revoked(device, &link.record)
    }
}
