//! Revokes devices, and applies each [`AccessChange`]. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jeton_core::token::{Nonce, TokenId, UnixSeconds, UserName};

use super::State;
use super::access_state::{AccessState, CrlDate, Loss, RevokedDates};
use crate::{
    AccessChange, DownloadId, DownloadRule, DownloadSerial, IndexGap, Outcome, RequestId,
    Revocation, RevocationPosition, ServerName, ServerReport, StateVersion,
};

/// How many positions a second of the log's time has. Positions stay below 2^53, so that programs
/// can read them from JSON.
const POSITIONS_PER_SECOND: u64 = 1 << 16;

/// The expiry of a certificate of which only the name is known.
const NEVER: UnixSeconds = UnixSeconds::new(u64::MAX);

impl State {
    pub(super) fn apply_revocation(&mut self, revocation: &Revocation) {
        let revoked = Arc::make_mut(&mut self.parts.revoked);
        match revocation {
            Revocation::Token { nonce, expires_at } => {
                let known = revoked.nonces.get(nonce).copied();
                // Of two revocations of one nonce, the one that is kept longer wins.
                let until = match known {
                    Some(known) => known.zip(*expires_at).map(|(a, b)| a.max(b)),
                    None => *expires_at,
                };
                revoked.nonces.insert(*nonce, until);
                if let Some(before) = known.flatten() {
                    self.revocations.remove(&(before, *nonce));
                }
                if let Some(until) = until {
                    self.revocations.insert((until, *nonce), ());
                }
            }
            Revocation::Batch(batch) => {
                revoked.batches.insert(*batch);
            }
            Revocation::User { user, issued_until } => {
                let until = revoked.users.entry(user.clone()).or_default();
                *until = (*until).max(*issued_until);
            }
            Revocation::Key(key_id) => {
                revoked.keys.insert(*key_id);
            }
        }
    }

    /// Returns what the ledger knows of revoked devices, beside the rules and the index.
    #[must_use]
    pub const fn access(&self) -> &AccessState {
        &self.parts.access
    }

    /// Returns the VPN servers that have reported and were not removed, each with its last report.
    #[must_use]
    pub fn servers(&self) -> &BTreeMap<ServerName, ServerReport> {
        &self.parts.access.servers
    }

    /// Returns the revoked certificates that have not expired at `date`.
    #[must_use]
    pub fn revoked_certificates(
        &self,
        date: UnixSeconds,
    ) -> BTreeMap<DownloadSerial, RevokedDates> {
        let indexed = self.downloads.ended().filter_map(|record| {
            let dates = RevokedDates { ended_at: record.ended_at?, not_after: record.not_after };
            Some((DownloadSerial(record.id.serial()), dates))
        });
        let strays = self.parts.access.strays.iter().map(|(serial, dates)| (*serial, *dates));
        indexed.chain(strays).filter(|(_, dates)| date < dates.not_after).collect()
    }

    /// Returns `true` if the change with this id was applied in the last half minute.
    #[cfg(feature = "raft")]
    pub(crate) fn has_access_change(&self, request_id: RequestId) -> bool {
        self.parts.verdicts.get(&(request_id, super::NO_TOKEN)).is_some()
    }

    pub(super) fn change_access_once(
        &mut self,
        request_id: RequestId,
        change: &AccessChange,
    ) -> Outcome {
        self.once((request_id, super::NO_TOKEN), |state| {
            state.change_access(change);
            Outcome::Done
        })
    }

    /// Carries out an access change, whatever the state version is.
    pub(crate) fn change_access(&mut self, change: &AccessChange) {
        let access = &mut self.parts.access;
        match change {
            AccessChange::Barrier => {}
            AccessChange::Block { user, at } => {
                Arc::make_mut(&mut access.blocked).insert(user.clone());
                self.revoke_and_end(&Revocation::User { user: user.clone(), issued_until: *at });
            }
            AccessChange::Unblock(user) => {
                self.note_unblock(user);
                Arc::make_mut(&mut self.parts.access.blocked).remove(user);
                self.restore_access(user);
            }
            AccessChange::Keys(keys) => access.keys.extend(keys),
            AccessChange::DateCrl { last, next, by } => {
                access.date_crl(*last, *next, *by);
                self.forget_doctor();
            }
            AccessChange::SeenCrl { date, server_now } => {
                access.list.server_now = *server_now;
                if let Some(date) = date.filter(|date| access.list.date <= *date) {
                    access.list = CrlDate { date, by: None, ..access.list };
                }
                self.outdate_crls();
            }
            AccessChange::Adopt { rules, serials, were_lost } => {
                self.adopt(rules, serials, *were_lost);
            }
            AccessChange::Gap(gap) => {
                let old = access.loss.gap.filter(|old| gap.until < old.expires_at).unwrap_or(*gap);
                let from = old.from.min(gap.from);
                let expires_at = old.expires_at.max(gap.expires_at);
                access.loss.gap = Some(IndexGap { from, expires_at, until: gap.until });
            }
            AccessChange::AcknowledgeLoss => {
                access.loss = Loss { adopted_at: None, gap: None, ..access.loss };
                self.parts.registry.may_lack_bindings = false;
            }
            AccessChange::Report { server, report } => {
                access.report(server, report);
                // The sender may not have applied the upgrade yet.
                self.migrate_credentials();
            }
            AccessChange::RevokeProbe { certificate, keys_until } => {
                self.revoke_probe(*certificate, *keys_until);
            }
            AccessChange::ForgetServer(server) => {
                Arc::make_mut(&mut access.servers).remove(server);
                Arc::make_mut(&mut self.parts.registry.machines).remove(server);
            }
        }
    }

    fn revoke_probe(
        &mut self,
        certificate: Option<(DownloadSerial, UnixSeconds)>,
        keys_until: Option<UnixSeconds>,
    ) {
        if let Some((serial, not_after)) = certificate {
            let dates = RevokedDates { ended_at: self.event_time(), not_after };
            self.parts.access.add_stray(serial, dates);
        }
        if let Some(made_until) = keys_until {
            let rule = DownloadRule::User { user: UserName::doctor(), made_until };
            Arc::make_mut(&mut self.parts.download_rules).add(rule);
        }

        self.advance(BTreeSet::new(), true);
        self.outdate_crls();
    }

    /// Drops the revocation of `jeton doctor`, whose links and certificates last minutes.
    fn forget_doctor(&mut self) {
        if self.parts.download_rules.has_outlived_doctor(self.log_time()) {
            Arc::make_mut(&mut self.parts.download_rules).forget_doctor();
            Arc::make_mut(&mut self.parts.revoked).users.remove(&UserName::doctor());
        }
    }

    /// Revokes tokens, and the devices that were downloaded with them.
    pub(super) fn revoke_and_end(&mut self, revocation: &Revocation) {
        self.apply_revocation(revocation);
        self.end(&revocation.downloads());
        if let Revocation::User { user, .. } = revocation {
            self.revoke_remaining_devices(user);
        }
    }

    /// Revokes the devices of `user` that a rule by date has missed. A node whose clock is ahead
    /// dates its downloads after the rule.
    pub(super) fn revoke_remaining_devices(&mut self, user: &UserName) {
        let left = self.downloads.of_user(user).filter(|one| one.ended_at.is_none());
        let left: Vec<_> = left.map(|one| one.id).collect();
        for DownloadId { token, number } in left {
            self.end(&DownloadRule::Download { token: token.nonce, number });
        }
    }

    /// Revokes the devices that `rule` names. A device that it names by number need not be known.
    pub(super) fn end_downloads(&mut self, rule: &DownloadRule) {
        self.end(rule);
        let DownloadRule::Download { token: nonce, number } = *rule else { return };
        let ids = self.token_ids(nonce).map(|token| DownloadId { token, number });
        let ids: Vec<_> = ids.collect();
        let is_known = |id: &DownloadId| {
            self.downloads.get(*id).is_some()
                || self.token(id.token).is_some_and(|token| number <= token.used)
        };
        if !ids.iter().any(is_known) && self.downloads.get(DownloadId::recovered(nonce.0)).is_none()
        {
            let dates = RevokedDates { ended_at: self.event_time(), not_after: NEVER };
            for id in ids {
                self.parts.access.add_stray(DownloadSerial(id.serial()), dates);
                self.end_recovered(id.serial());
            }
        }
    }

    /// Returns the ids that a token with this nonce can have.
    fn token_ids(&self, nonce: Nonce) -> impl Iterator<Item = TokenId> {
        self.parts.access.keys.iter().map(move |key_id| TokenId { key_id: *key_id, nonce })
    }

    /// Adds a rule, revokes the certificates that it covers, and notes their users.
    pub(super) fn end(&mut self, rule: &DownloadRule) {
        Arc::make_mut(&mut self.parts.download_rules).add(rule.clone());
        let mut users = self.downloads.end(rule, self.event_time());
        if self.version() < StateVersion::ACCESS_CHANGES {
            return;
        }
        let records = || self.tokens.iter().map(|token| token.record);
        // The ledger forgets tokens that have expired, and their downloads may live on.
        let is_complete = match rule {
            DownloadRule::User { user, .. } => {
                users.insert(user.clone());
                true
            }
            DownloadRule::Token(nonce) | DownloadRule::Download { token: nonce, .. } => {
                let known = self.token_ids(*nonce).filter_map(|id| self.token(id));
                users.extend(known.map(|token| token.record.user));
                !users.is_empty()
            }
            DownloadRule::Batch(batch) => {
                let named = records().filter(|record| record.token.nonce.batch() == *batch);
                users.extend(named.map(|record| record.user));
                false
            }
            DownloadRule::Key(key_id) => {
                let named = records().filter(|record| record.token.key_id == *key_id);
                users.extend(named.map(|record| record.user));
                false
            }
        };
        self.advance(users, is_complete);
    }

    /// Takes the next position, for a revocation of devices of `users`.
    pub(super) fn advance(&mut self, users: BTreeSet<UserName>, is_complete: bool) {
        let now = self.event_time();
        let access = &mut self.parts.access;
        let by_time = self.parts.log_time.get().saturating_mul(POSITIONS_PER_SECOND);
        let position = RevocationPosition(by_time.max(access.position.0.saturating_add(1)));
        access.position = position;
        Arc::make_mut(&mut access.users)
            .extend(users.into_iter().map(|one| (one, (position, now))));
        if !is_complete {
            access.unknown = position;
        }
    }

    fn adopt(
        &mut self,
        rules: &[DownloadRule],
        serials: &[(DownloadSerial, UnixSeconds)],
        were_lost: bool,
    ) {
        let ended_at = self.event_time();
        let mut new = 0;
        for rule in rules {
            if !self.parts.download_rules.has(rule) {
                self.end(rule);
                new += 1;
            }
        }
        for (serial, not_after) in serials {
            let dates = RevokedDates { ended_at, not_after: *not_after };
            new += u64::from(self.parts.access.add_stray(*serial, dates));
        }
        if !serials.is_empty() {
            self.advance(BTreeSet::new(), false);
            self.outdate_crls();
        }
        if were_lost && new > 0 {
            let loss = &mut self.parts.access.loss;
            loss.adopted = loss.adopted.saturating_add(new);
            loss.adopted_at = Some(ended_at);
        }
    }

    /// Has all nodes make their CRL and gate rules anew. A node does so when the rules are in
    /// another `Arc`.
    pub(super) fn outdate_crls(&mut self) {
        Arc::make_mut(&mut self.parts.download_rules);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probe_leaves_the_crl_when_it_expires_and_disconnects_no_user() {
        let now = UnixSeconds::new(1_790_000_000);
        let serial = DownloadSerial::for_probe([7; 16]);
        let mut state = State::new(now);
        let certificate = Some((serial, now.plus(300)));
        state.change_access(&AccessChange::RevokeProbe { certificate, keys_until: Some(now) });

        assert!(state.revoked_certificates(now.plus(299)).contains_key(&serial));
        assert!(state.revoked_certificates(now.plus(300)).is_empty());
        assert_eq!(state.download_rules().doctor_until(), Some(now));
        assert!(state.access().position() > RevocationPosition(0));
        assert_eq!(state.access().last_real_position(), RevocationPosition(0));
        assert_eq!(state.access().users_since(RevocationPosition(0)).count(), 0);
    }
}
