//! Ends and restores a user's access: last days, and revocations in the installer's PKI. Pure.

use std::collections::BTreeSet;

use jeton_core::token::{UnixSeconds, UserName};

use super::State;
use super::registry::DAY;
use crate::{DownloadRule, LastDay, LastDayState, PkiDevice, PkiRevocation, RevocationCause};

/// A longer step of the log's time, in seconds, may come from a wrong clock.
const LEAP: u64 = DAY;

impl State {
    /// Returns `true` if the last day of `user` has passed at `now`.
    pub(super) fn has_access_ended(&self, user: &UserName, now: UnixSeconds) -> bool {
        self.registry().access_until(user).is_some_and(|until| until <= now)
    }

    pub(super) fn set_last_day(&mut self, user: &UserName, until: Option<UnixSeconds>) {
        if self.registry().access_until(user) == until {
            return;
        }
        let last_day = until.map(|until| LastDay { until, state: LastDayState::Pending });
        self.parts.registry.edit_user(user, |settings| settings.last_day = last_day);
        self.restore_access(user);
    }

    /// Holds the last days that an entry with `timestamp` would leap over.
    pub(super) fn hold_last_days(&mut self, timestamp: UnixSeconds) {
        let before = self.log_time();
        if timestamp <= before.plus(LEAP) {
            return;
        }
        self.parts.registry.edit_users(|settings| {
            if let Some(last_day) = &mut settings.last_day
                && before < last_day.until
                && last_day.until <= timestamp
            {
                last_day.state = LastDayState::Held;
            }
        });
    }

    pub(super) fn enforce_last_day(
        &mut self,
        user: &UserName,
        until: UnixSeconds,
        is_confirmed: bool,
        certificates: &[PkiDevice],
    ) {
        let Some(last_day) = self.registry().user(user).and_then(|user| user.last_day) else {
            return;
        };
        let may_revoke = match last_day.state {
            LastDayState::Pending => true,
            LastDayState::Held => is_confirmed,
            LastDayState::Enforced => false,
        };
        if !may_revoke || last_day.until != until || self.log_time() < until {
            return;
        }

        let enforced = LastDay { until, state: LastDayState::Enforced };
        self.parts.registry.edit_user(user, |settings| settings.last_day = Some(enforced));
        self.end_downloads(&DownloadRule::User { user: user.clone(), made_until: until });
        self.revoke_remaining_devices(user);
        for certificate in certificates.iter().filter(|certificate| certificate.user == *user) {
            self.request_pki_revocation(certificate, RevocationCause::LastDay);
        }
    }

    pub(crate) fn request_pki_revocation(
        &mut self,
        certificate: &PkiDevice,
        cause: RevocationCause,
    ) {
        let requested_at = self.event_time();
        self.parts.registry.add_pki_device(certificate);
        if let Some(record) = self.parts.registry.pki.get_mut(&certificate.serial) {
            let revocation = record.revocation.get_or_insert(PkiRevocation { cause, requested_at });
            revocation.cause = revocation.cause.max(cause);
        }

        self.advance(BTreeSet::from([certificate.user.clone()]), true);
        self.outdate_crls();
    }

    pub(super) fn finish_pki_revocation(&mut self, certificate: &PkiDevice) {
        // An unblock may have withdrawn the request since the sender saw it.
        let requested_at = self.event_time();
        let done = PkiRevocation { cause: RevocationCause::CarriedOut, requested_at };
        if let Some(record) = self.parts.registry.pki.get_mut(&certificate.serial)
            && record.certificate.user == certificate.user
        {
            let request = record.revocation.get_or_insert(done);
            if !request.is_final() {
                request.cause = done.cause;
            }
        }
    }

    /// Withdraws the pending requests of a block or a last day, if `user` has access again. Otherwise,
    /// turning on `revoke_in_pki` years later would revoke the certificates of current staff.
    pub(super) fn restore_access(&mut self, user: &UserName) {
        if self.is_blocked(user) || self.has_access_ended(user, self.log_time()) {
            return;
        }

        let registry = &mut self.parts.registry;
        registry.edit_user(user, |settings| settings.closed_elsewhere = false);

        let requested: Vec<_> = registry
            .pki_devices()
            .filter(|record| record.revocation.is_some() && record.certificate.user == *user)
            .map(|record| record.certificate.serial)
            .collect();
        for serial in requested {
            if let Some(record) = self.parts.registry.pki.get_mut(&serial) {
                record.revocation.take_if(|request| !request.is_final());
            }
            self.outdate_crls();
        }
    }
}
