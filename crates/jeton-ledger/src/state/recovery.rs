//! Adds the devices that the ledger has lost, once a VPN server has seen them. Pure.
//!
//! The link of such a device is unknown. Its ID therefore contains the serial number in place of
//! the link's nonce, and the use number 0, which no download has. Lists, rules and CRLs then treat
//! it like any other device.

use jeton_core::token::{CLOCK_ALLOWANCE, KeyId, Nonce, ProfileKind, TokenId};

use super::State;
use crate::{
    DownloadId, DownloadRecord, DownloadRule, DownloadSerial, PublicKeyHash, RecoveredDevice,
};

const NO_KEY: KeyId = KeyId([0; 4]);

impl DownloadId {
    pub(super) const fn recovered(serial: [u8; 16]) -> Self {
        Self { token: TokenId { key_id: NO_KEY, nonce: Nonce(serial) }, number: 0 }
    }

    /// Returns `true` if the ledger has learned of the device from a VPN server.
    #[must_use]
    pub fn is_recovered(&self) -> bool {
        self.number == 0 && self.token.key_id == NO_KEY
    }
}

impl State {
    /// Returns the recovered devices, revoked or not.
    pub fn recovered_devices(&self) -> impl Iterator<Item = &DownloadRecord> {
        // The index is sorted by key, so these come first.
        let first = self.downloads.iter().take_while(|record| record.id.token.key_id == NO_KEY);
        first.filter(|record| record.id.is_recovered())
    }

    pub(super) fn recover_device(&mut self, device: &RecoveredDevice) {
        let RecoveredDevice { user, serial: DownloadSerial(serial), not_after, node } = device;
        let id = DownloadId::recovered(*serial);
        if self.downloads.get(id).is_some()
            || self.downloads.of_user(user).any(|it| it.id.serial() == *serial)
        {
            return;
        }
        self.downloads.insert(DownloadRecord {
            id,
            kind: ProfileKind::default(),
            user: user.clone(),
            made_at: self.event_time(),
            not_after: *not_after,
            public_key: PublicKeyHash::default(),
            made_by: *node,
            ended_at: None,
        });

        // The device is newer than the backup, so only later revocations of its user cover it.
        let restored_at = self.born_at().minus(CLOCK_ALLOWANCE.into());
        let lost_since = self.access().loss().gap.map_or(restored_at, |gap| gap.from.plus(1));
        let rule = DownloadRule::User { user: user.clone(), made_until: lost_since };
        if self.parts.access.take_stray(id)
            || self.is_blocked(user)
            || self.download_rules().has(&rule)
        {
            self.end_recovered(*serial);
        }
    }

    /// Revokes the recovered device with this `serial` number, if there is such a device.
    pub(super) fn end_recovered(&mut self, serial: [u8; 16]) {
        if self.downloads.get(DownloadId::recovered(serial)).is_some() {
            self.end(&DownloadRule::Download { token: Nonce(serial), number: 0 });
        }
    }
}
