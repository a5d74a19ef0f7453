//! What the state forgets, and when. Pure.

use std::sync::Arc;

use jeton_core::token::UnixSeconds;

use super::registry::DAY;
use super::renewal_index::RenewalIndex;
use super::{State, TimeHorizon};
use crate::{DeviceId, Revocation, StateVersion, TokenRecord};

/// Seconds of expiry that share a bucket and are forgotten together.
const BUCKET: u64 = 60;

/// Seconds of the log's time between the end of a bucket and its removal. It matters only to lists:
/// an expired token is refused by time alone.
const GRACE: u64 = 60;

/// How long the log's time must have gone on until an earlier one becomes the horizon, in seconds. A wrong
/// clock can be corrected for so long, and what has expired is kept for up to twice as long.
const HORIZON_LAG: u64 = DAY;

/// How long a device is kept after its expiry, in seconds. A yearly review then sees each device.
const DEVICES_KEPT: u64 = 400 * DAY;

/// How long an invitation that led to no download is kept, in seconds.
const INVITATIONS_KEPT: u64 = 90 * DAY;

impl State {
    /// Removes everything that changes while nobody uses jeton: the time, recent outcomes, and the
    /// reports, probes and CRL dates of the VPN servers. The result is only good for comparing.
    #[cfg(feature = "raft")]
    pub(crate) fn without_routine(mut self) -> Self {
        let super::Parts {
            version,
            revoked,
            autologin,
            download_rules,
            registry,
            access,
            owners,
            emails,
            successions,
            link_facts,
            user_facts,
            staff,
            unknown_networks,
            unsent_links,
            ..
        } = self.parts;
        let access =
            super::AccessState { blocked: access.blocked, loss: access.loss, ..Default::default() };
        self.parts = super::Parts {
            version,
            revoked,
            autologin,
            download_rules,
            registry,
            access,
            owners,
            emails,
            successions,
            link_facts,
            user_facts,
            staff: staff.without_last_run(),
            unknown_networks,
            unsent_links,
            ..Default::default()
        };
        self
    }

    /// Sets the log's time back to `to`, but not to before the horizon: the counter of a token
    /// that expired before that may be forgotten.
    ///
    /// All counts stay. Revocations of users end at `to`, or new links for these users would be
    /// refused until the old time has come. Known tokens that were issued later are then revoked
    /// one by one; unknown ones are no longer revoked.
    pub(crate) fn set_time_back(&mut self, to: UnixSeconds) {
        let to = to.max(self.parts.horizon.at);
        if self.log_time() <= to {
            return;
        }
        self.parts.log_time = to;
        self.parts.horizon.next = to;
        self.parts.verdicts.set_time_back(to);
        self.parts.access.set_time_back(to);
        self.parts.registry.set_time_back(to);
        self.parts.emails.set_time_back(to);
        self.parts.link_facts.set_time_back(to);
        self.parts.unsent_links.set_time_back(to);
        self.parts.staff.set_time_back(to);
        let users: Vec<_> = self.registry().last_days().map(|(user, _)| user.clone()).collect();
        for user in &users {
            self.restore_access(user);
        }

        let tokens = self.tokens.iter().map(|token| token.record);
        let is_revoked = |token: &TokenRecord| {
            to < token.issued_at && self.parts.revoked.covers_user(&token.user, token.issued_at)
        };
        let revoked: Vec<_> =
            tokens.filter(is_revoked).map(|token| (token.token.nonce, token.expires_at)).collect();
        for (nonce, expires_at) in revoked {
            self.apply_revocation(&Revocation::Token { nonce, expires_at: Some(expires_at) });
        }
        let known = self.tokens.iter().map(|token| token.record);
        Arc::make_mut(&mut self.parts.download_rules).set_time_back(to, known);
        for until in Arc::make_mut(&mut self.parts.revoked).users.values_mut() {
            *until = (*until).min(to);
        }
    }

    /// Advances the horizon. Before its version, the horizon was the log's time.
    pub(super) fn advance_horizon(&mut self) {
        let (now, next) = (self.log_time(), self.parts.horizon.next);
        if self.version() < StateVersion::TIME_HORIZON {
            self.parts.horizon = TimeHorizon { at: now, next: now };
        } else if next.plus(HORIZON_LAG) <= now {
            self.parts.horizon = TimeHorizon { at: next, next: now };
        }
    }

    /// Drops the unsent links that are settled, or have expired as long ago as a forgotten invitation.
    pub(super) fn forget_unsent_links(&mut self) {
        let horizon = self.parts.horizon.at.get();
        self.sweep_unsent_links(|expiry| is_over(expiry.plus(INVITATIONS_KEPT), horizon));
    }

    /// Drops whole buckets that ended long enough ago. It goes by the log's time only, so every
    /// node drops them at the same entry.
    pub(super) fn forget(&mut self) {
        let horizon = self.parts.horizon.at.get();
        let is_past = |at: UnixSeconds| is_over(at, horizon);
        self.tokens.forget(is_past);
        let kept = if self.version() >= StateVersion::REGISTRY { DEVICES_KEPT } else { 0 };
        self.downloads.forget(|not_after| is_past(not_after.plus(kept)));
        for (_until, nonce) in self.revocations.take_while(|(until, _nonce)| is_past(*until)) {
            Arc::make_mut(&mut self.parts.revoked).nonces.remove(&nonce);
        }
        self.parts.verdicts.forget(self.log_time());
    }

    /// Drops what the registry no longer needs, and the expired certificates of jeton's own tests.
    /// This reads whole tables, so it runs only when the horizon advances: once a day.
    pub(super) fn sweep_registry(&mut self) {
        let TimeHorizon { at: horizon, .. } = self.parts.horizon;
        let is_past = |at: UnixSeconds, kept| is_over(at.plus(kept), horizon.get());
        self.downloads
            .remove_where(|device| device.user.is_doctor() && is_past(device.not_after, 0));

        self.parts.owners.0.remove_where(|_, owned| is_past(owned.not_after, DEVICES_KEPT));

        let registry = &mut self.parts.registry;
        registry.devices.remove_where(|id, _| self.downloads.get(*id).is_none());
        registry.links.remove_where(|token, _| self.tokens.get(*token).is_none());
        self.renewals = RenewalIndex::of(registry);
        registry.pki.remove_where(|_, record| is_past(record.certificate.not_after, DEVICES_KEPT));
        registry.edit_users(|settings| {
            settings.invited_at.take_if(|at| is_past(*at, INVITATIONS_KEPT));
        });
        self.parts.emails.sweep(&self.tokens, &registry.users);
        self.sweep_link_facts();
        self.sweep_successions();
    }

    /// Drops the pairs whose old device is forgotten, unless a chain leads through that device.
    fn sweep_successions(&mut self) {
        let all = self.successions();
        let is_kept =
            |old: DeviceId| self.registry().device(old).is_some() || all.has_predecessor(old);
        let pairs = all.by_old.iter().map(|(pair, ())| *pair);
        self.parts.successions = pairs.filter(|(old, _)| is_kept(*old)).collect();
    }
}

/// Returns `true` if the bucket of `at` ended at least [`GRACE`] before `horizon`.
const fn is_over(at: UnixSeconds, horizon: u64) -> bool {
    let end = (at.get() / BUCKET).saturating_add(1).saturating_mul(BUCKET);
    end.saturating_add(GRACE) <= horizon
}

#[cfg(test)]
mod tests {
    use jeton_core::token::Nonce;

    use super::*;
    use crate::{Command, Entry, snapshot};

    #[test]
    fn a_token_that_is_revoked_again_is_in_the_index_at_most_once() {
        let mut state = State::new(UnixSeconds::new(1_000));
        for (until, len) in [(Some(5_000), 1), (Some(6_000), 1), (Some(4_000), 1), (None, 0)] {
            let expires_at = until.map(UnixSeconds::new);
            let revoke = Command::Revoke(Revocation::Token { nonce: Nonce([1; 16]), expires_at });
            state.apply(&Entry { timestamp: UnixSeconds::new(1_000), commands: vec![revoke] });
            assert_eq!(state.revocations.len(), len, "{until:?}");
        }
    }

    #[test]
    fn the_time_of_a_snapshot_of_the_first_version_is_the_horizon() {
        let now = UnixSeconds::new(5_000);
        let mut state = State::new(UnixSeconds::new(1_000));
        state.apply(&Entry { timestamp: now, commands: Vec::new() });
        let mut restored = snapshot::decode(&snapshot::encode(&state)).unwrap();
        restored.set_time_back(UnixSeconds::new(2_000));
        assert_eq!(restored.log_time(), now);
    }
}
