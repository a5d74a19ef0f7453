//! Keeps the records of devices: their downloads, labels and connections. Pure.

use jeton_core::token::{TokenId, UnixSeconds, UserName};

use super::State;
use crate::{
    DeviceDetails, DeviceId, DeviceOrigin, DeviceRef, DeviceSpend, DownloadId, DownloadRecord,
    DownloadRule, Issuance, LinkDetails, Note, PkiDevice, SpendRefusal, TokenRecord,
};

impl State {
    /// Spends one use, and records the device that gets the profile.
    pub(super) fn spend_on_device(&mut self, spend: &DeviceSpend) -> Result<u32, SpendRefusal> {
        match spend {
            DeviceSpend::Issued { issuance, origin } => {
                let number = self.issue(issuance)?;
                let token = issuance.token.token;
                self.record_download(token, DeviceId::Jeton(DownloadId { token, number }), origin);
                Ok(number)
            }
            DeviceSpend::Pki { spend, serial, not_after, origin } => {
                let number = self.decide(spend.record())?;
                // Several users may have profiles with one certificate. A download must not reset
                // the record of another user, which may hold a revocation.
                let known = self.registry().pki_device(*serial);
                if known.is_none_or(|known| known.certificate.user == spend.user) {
                    let user = spend.user.clone();
                    let certificate = PkiDevice { serial: *serial, user, not_after: *not_after };
                    self.parts.registry.add_pki_device(&certificate);
                    self.record_download(spend.token, DeviceId::Pki(*serial), origin);
                }
                Ok(number)
            }
        }
    }

    /// Stores how `device` got its profile, and marks the device that the link renews as replaced.
    fn record_download(&mut self, token: TokenId, device: DeviceId, origin: &DeviceOrigin) {
        let now = self.event_time();
        let link = self.link_details(token);
        let mut label = self.token(token).map(|link| link.note).unwrap_or_default();

        // Without a certificate for each download, a renewal may deliver the same certificate.
        if let Some(renewed) = link.renews
            && renewed != device
            && let Some(old) = self.details_mut(renewed)
        {
            old.replaced_at.get_or_insert(now);
            if label.is_empty() {
                label = old.label.clone();
            }
            self.parts.successions.insert(renewed, device);
        }

        if let Some(details) = self.details_mut(device) {
            details.origin = Some(origin.clone());
            details.is_self_service = link.limits.is_some();
            if details.label.is_empty() {
                details.label = label;
            }
        }
    }

    /// Returns the expiry of a new certificate, limited by the user's last day and by the link.
    pub(super) fn certificate_expiry(&self, issuance: &Issuance) -> UnixSeconds {
        let last_day = self.registry().access_until(&issuance.token.user);
        let limits = self.link_details(issuance.token.token).limits;
        let lifetime_end = limits.map(|limits| limits.certificate_end(issuance.made_at));
        [last_day, lifetime_end].into_iter().flatten().fold(issuance.not_after, Ord::min)
    }

    /// Returns `true` if `link` has a device limit, and its user has that many valid certificates.
    /// A link that replaces a valid certificate adds none.
    #[must_use]
    pub fn is_at_device_limit(&self, link: &TokenRecord) -> bool {
        let Some(limits) = self.link_details(link.token).limits else { return false };
        let is_valid = |device: &&DownloadRecord| {
            device.user == link.user
                && device.ended_at.is_none()
                && self.log_time() < device.not_after
        };
        if self.replaced_device(link.token).as_ref().is_some_and(is_valid) {
            return false;
        }
        self.downloads.of_user(&link.user).filter(is_valid).count() >= limits.devices as usize
    }

    /// Revokes the device that a signed-in user has replaced with the link `token`. The entry that
    /// adds the new device does this, so the user has neither a device too many nor a gap.
    pub(super) fn revoke_replaced_device(&mut self, token: TokenId) {
        if let Some(&DownloadRecord { id, ended_at: None, .. }) = self.replaced_device(token) {
            let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
            self.end_downloads(&rule);
        }
    }

    /// Returns the device that a download with the link `token` revokes.
    #[must_use]
    pub fn replaced_device(&self, token: TokenId) -> Option<&DownloadRecord> {
        match self.link_details(token) {
            LinkDetails { limits: Some(_), renews: Some(DeviceId::Jeton(id)), .. } => {
                self.downloads.get(id)
            }
            _ => None,
        }
    }

    pub(super) fn set_label(&mut self, device: &DeviceRef, label: &Note) {
        let id = self.add_device(device);
        if let Some(details) = self.details_mut(id) {
            details.label = label.clone();
        }
    }

    pub(super) fn record_reminder(&mut self, device: &DeviceRef) {
        let now = self.event_time();
        let id = self.add_device(device);
        if let Some(details) = self.details_mut(id) {
            details.reminded_at = Some(now);
        }
    }

    pub(super) fn record_connection(
        &mut self,
        user: &UserName,
        device: Option<&DeviceRef>,
        at: UnixSeconds,
    ) {
        self.parts.registry.edit_user(user, |settings| {
            settings.last_seen = settings.last_seen.max(Some(at));
        });

        let Some(device) = device else { return };
        let id = self.add_device(device);
        if let Some(details) = self.details_mut(id) {
            details.last_seen = details.last_seen.max(Some(at));
        }
    }

    pub(crate) fn link_details(&self, token: TokenId) -> LinkDetails {
        self.registry().link(token).copied().unwrap_or_default()
    }

    /// Returns the user of `device`, unless the device is missing from the index.
    pub(super) fn owner<'a>(&'a self, device: &'a DeviceRef) -> Option<&'a UserName> {
        match device {
            DeviceRef::Jeton(id) => self.downloads.get(*id).map(|record| &record.user),
            DeviceRef::Pki(certificate) => Some(&certificate.user),
        }
    }

    /// Returns the id of `device`, after adding it if it is an unknown certificate of the PKI.
    pub(super) fn add_device(&mut self, device: &DeviceRef) -> DeviceId {
        if let DeviceRef::Pki(certificate) = device {
            self.parts.registry.add_pki_device(certificate);
        }
        device.id()
    }

    /// Returns the details of a known device, to change them.
    fn details_mut(&mut self, device: DeviceId) -> Option<&mut DeviceDetails> {
        let registry = &mut self.parts.registry;
        match device {
            DeviceId::Jeton(id) => {
                self.downloads.get(id)?;
                if registry.devices.get(&id).is_none() {
                    registry.devices.insert(id, DeviceDetails::default());
                }
                registry.devices.get_mut(&id)
            }
            DeviceId::Pki(serial) => Some(&mut registry.pki.get_mut(&serial)?.details),
        }
    }
}
