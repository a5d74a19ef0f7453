//! The tables of users, devices, links and machines. Pure.

use std::collections::BTreeMap;
use std::sync::Arc;

use jeton_core::token::{TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;
use crate::{
    AccountHash, DeviceDetails, DeviceId, DownloadId, LastDay, LastDayState, LinkDetails,
    MachineCredential, PkiDevice, PkiRecord, PkiSerial, ServerName, UserSettings,
};

/// The seconds of a day.
pub(super) const DAY: u64 = 24 * 60 * 60;

/// What the ledger knows of users and devices, beside counts and revocations. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Registry {
    /// No entry has only default values.
    pub(super) users: SharedMap<UserName, UserSettings>,
    /// Each device is also in the index of certificates.
    pub(super) devices: SharedMap<DownloadId, DeviceDetails>,
    pub(super) pki: SharedMap<PkiSerial, PkiRecord>,
    pub(super) links: SharedMap<TokenId, LinkDetails>,
    pub(super) machines: Arc<BTreeMap<ServerName, MachineCredential>>,
    pub(super) watched_since: Option<UnixSeconds>,
    /// Whether the ledger replaces another, whose bindings it may lack, until that is acknowledged.
    pub(super) may_lack_bindings: bool,
}

impl Registry {
    /// Returns the settings of `user`, if any are stored.
    #[must_use]
    pub fn user(&self, user: &UserName) -> Option<&UserSettings> {
        self.users.get(user)
    }

    /// Returns the users who have settings, sorted by name.
    pub fn users(&self) -> impl Iterator<Item = (&UserName, &UserSettings)> {
        self.users.iter().map(|(user, settings)| (user, settings))
    }

    /// Returns the first second at which `user` has no access.
    #[must_use]
    pub fn access_until(&self, user: &UserName) -> Option<UnixSeconds> {
        Some(self.user(user)?.last_day?.until)
    }

    /// Returns the users who have a last day of access.
    pub fn last_days(&self) -> impl Iterator<Item = (&UserName, LastDay)> {
        self.users().filter_map(|(user, settings)| Some((user, settings.last_day?)))
    }

    /// Returns the user to whom `account` is bound.
    #[must_use]
    pub fn user_with_account(&self, account: AccountHash) -> Option<&UserName> {
        let (user, _) = self.users().find(|(_, settings)| settings.account == Some(account))?;
        Some(user)
    }

    /// Returns `true` if a restore may have lost bindings, and that is not acknowledged.
    #[must_use]
    pub const fn may_lack_bindings(&self) -> bool {
        self.may_lack_bindings
    }

    /// Returns the details of a device, if any are stored.
    #[must_use]
    pub fn device(&self, id: DeviceId) -> Option<&DeviceDetails> {
        match id {
            DeviceId::Jeton(id) => self.devices.get(&id),
            DeviceId::Pki(serial) => self.pki_device(serial).map(|record| &record.details),
        }
    }

    /// Returns the record of a certificate of the PKI, if a command has named the certificate.
    #[must_use]
    pub fn pki_device(&self, serial: PkiSerial) -> Option<&PkiRecord> {
        self.pki.get(&serial)
    }

    /// Returns the certificates of the PKI that commands have named.
    pub fn pki_devices(&self) -> impl Iterator<Item = &PkiRecord> {
        self.pki.iter().map(|(_, record)| record)
    }

    /// Returns the details of a link, if any are stored.
    #[must_use]
    pub fn link(&self, token: TokenId) -> Option<&LinkDetails> {
        self.links.get(&token)
    }

    /// Returns `true` if the user got the link `token` by signing in. Only such a link has limits.
    #[must_use]
    pub fn is_from_account(&self, token: TokenId) -> bool {
        self.link(token).is_some_and(|link| link.limits.is_some())
    }

    /// Returns when a VPN server first reported its connections.
    #[must_use]
    pub const fn watched_since(&self) -> Option<UnixSeconds> {
        self.watched_since
    }

    /// Returns `true` if a connection at `at` is worth a write: the stored time of `device`, or of
    /// `user` if the device is unknown, is missing or at least a day older.
    #[must_use]
    pub fn is_news(&self, user: &UserName, device: Option<DeviceId>, at: UnixSeconds) -> bool {
        let last_seen = match device {
            Some(id) => self.device(id).and_then(|details| details.last_seen),
            None => self.user(user).and_then(|settings| settings.last_seen),
        };
        last_seen.is_none_or(|last_seen| last_seen.plus(DAY) <= at)
    }

    /// Changes the settings of `user`. Copies a shared table only if something changes.
    pub(super) fn edit_user(&mut self, user: &UserName, edit: impl FnOnce(&mut UserSettings)) {
        let empty = UserSettings::default();
        let old = self.users.get(user).unwrap_or(&empty);
        let mut new = old.clone();
        edit(&mut new);
        if new == *old {
            return;
        }

        if new == empty {
            self.users.remove(user);
        } else {
            self.users.insert(user.clone(), new);
        }
    }

    /// Changes the settings of all users.
    pub(super) fn edit_users(&mut self, edit: impl Fn(&mut UserSettings)) {
        self.users.values_mut().for_each(edit);
        self.users.remove_where(|_, settings| *settings == UserSettings::default());
    }

    /// Adds a certificate of the PKI, unless it is known. A new PKI may give a serial number to
    /// another user, who must not inherit a label or a revocation.
    pub(super) fn add_pki_device(&mut self, certificate: &PkiDevice) {
        let known = self.pki_device(certificate.serial);
        if known.is_none_or(|known| known.certificate.user != certificate.user) {
            let record = PkiRecord {
                certificate: certificate.clone(),
                details: DeviceDetails::default(),
                revocation: None,
            };
            self.pki.insert(certificate.serial, record);
        }
    }

    /// Lets no stored time be after `to`. A last day after `to` is pending again.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        let limit = |time: &mut Option<UnixSeconds>| *time = time.map(|time| time.min(to));

        limit(&mut self.watched_since);
        self.edit_users(|settings| {
            limit(&mut settings.last_seen);
            limit(&mut settings.invited_at);
            if let Some(last_day) = &mut settings.last_day
                && to < last_day.until
            {
                last_day.state = LastDayState::Pending;
            }
        });

        let pki_details = self.pki.values_mut().map(|record| &mut record.details);
        for details in self.devices.values_mut().chain(pki_details) {
            limit(&mut details.last_seen);
            limit(&mut details.replaced_at);
            limit(&mut details.reminded_at);
        }
        for link in self.links.values_mut() {
            limit(&mut link.mailed_at);
        }
    }
}
