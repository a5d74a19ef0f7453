//! Ends downloads, and keeps what VPN servers need to know of that. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::State;
use crate::ledger::{
    Amendment, DownloadId, DownloadRecord, DownloadRule, DownloadSerial, EndedPosition, IndexGap,
    NodeId, Outcome, REPORT_LEN_MAX, RequestId, Revocation, SERVERS_MAX, ServerName, ServerReport,
    StateVersion,
};
use crate::token::{KeyId, Nonce, TokenId, UnixSeconds, UserName};

/// How many positions a second of the log's time has. Positions stay below 2^53, so that programs
/// can read them from JSON.
const POSITIONS_PER_SECOND: u64 = 1 << 16;

/// How long a serial number without a download is kept after its expiry, in seconds. The date of
/// the lists may be set back.
const STRAYS_KEPT: u64 = 24 * 60 * 60;

/// The expiry of a certificate of which only the name is known.
const NEVER: UnixSeconds = UnixSeconds::new(u64::MAX);

/// What the ledger knows of ended downloads, beside the rules and the index. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Endings {
    position: EndedPosition,
    /// The last ending of downloads of each user, and its time.
    users: Arc<BTreeMap<UserName, (EndedPosition, UnixSeconds)>>,
    /// The last ending that may cover users whom the ledger does not know.
    unknown: EndedPosition,
    blocked: Arc<BTreeSet<UserName>>,
    keys: BTreeSet<KeyId>,
    /// The revoked certificates that are not in the index.
    strays: Arc<BTreeMap<DownloadSerial, RevokedDates>>,
    list: ListDate,
    loss: Loss,
    servers: Arc<BTreeMap<ServerName, ServerReport>>,
}

/// The dates of a revoked certificate.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RevokedDates {
    /// When it was revoked.
    pub ended_at: UnixSeconds,
    /// The first second at which it is no longer valid, or a later one.
    pub not_after: UnixSeconds,
}

/// The date of the newest revocation list.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ListDate {
    /// The date.
    pub date: UnixSeconds,
    /// The node that may sign a list with this date.
    pub by: Option<NodeId>,
    /// What the clock of a VPN server showed when it last handed a list back.
    pub server_now: UnixSeconds,
}

/// What the ledger has lost.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Loss {
    /// How many revocations VPN servers have given back to it, ever.
    pub adopted: u64,
    /// When that last happened, until an operator acknowledges it.
    pub adopted_at: Option<UnixSeconds>,
    /// The certificates that a restore has lost, until an operator acknowledges that.
    pub gap: Option<IndexGap>,
}

impl Endings {
    /// Returns the position of the last command that ended downloads, even if it changed nothing.
    #[must_use]
    pub const fn position(&self) -> EndedPosition {
        self.position
    }

    /// Returns the users of whom downloads were ended after `position`, and when that last happened.
    pub fn users_since(
        &self,
        position: EndedPosition,
    ) -> impl Iterator<Item = (&UserName, UnixSeconds)> {
        let later = self.users.iter().filter(move |(_, (last, _))| position < *last);
        later.map(|(user, (_, at))| (user, *at))
    }

    /// Returns `true` if an ending after `position` may cover a user whom the ledger does not know.
    #[must_use]
    pub fn has_unknown_since(&self, position: EndedPosition) -> bool {
        position < self.unknown
    }

    /// Returns the users whose links are all refused.
    #[must_use]
    pub fn blocked(&self) -> &BTreeSet<UserName> {
        &self.blocked
    }

    /// Returns the keys of [`Amendment::Keys`].
    #[must_use]
    pub const fn keys(&self) -> &BTreeSet<KeyId> {
        &self.keys
    }

    /// Returns the date of the newest revocation list.
    #[must_use]
    pub const fn list(&self) -> ListDate {
        self.list
    }

    /// Returns what the ledger has lost.
    #[must_use]
    pub const fn loss(&self) -> Loss {
        self.loss
    }

    /// Returns `true` if the certificate of a new download is revoked already. The index then
    /// takes it over.
    pub(super) fn take_stray(&mut self, id: DownloadId) -> bool {
        let is_stray =
            !self.strays.is_empty() && self.strays.contains_key(&DownloadSerial(id.serial()));
        is_stray && Arc::make_mut(&mut self.strays).remove(&DownloadSerial(id.serial())).is_some()
    }

    /// Drops what the VPN servers have confirmed to another ledger; they are still expected. That a
    /// restored ledger has adopted revocations is no alarm.
    pub(super) fn restart(&mut self) {
        self.loss.adopted_at = None;
        let reports = Arc::make_mut(&mut self.servers).values_mut();
        reports.for_each(|report| report.position = EndedPosition::default());
    }

    /// Forgets the clock of a VPN server, which may have been ahead of `to` as well.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        self.list.server_now = self.list.server_now.min(to);
    }

    /// Adds a revoked certificate. Returns `false` if it was known.
    fn add_stray(&mut self, serial: DownloadSerial, dates: RevokedDates) -> bool {
        let known = self.strays.get(&serial).copied();
        if known.is_none_or(|known| known.not_after < dates.not_after) {
            Arc::make_mut(&mut self.strays).insert(serial, dates);
        }
        known.is_none()
    }

    fn date_list(&mut self, last: UnixSeconds, next: UnixSeconds, by: NodeId) {
        if self.list.date != last {
            return;
        }
        self.list = ListDate { date: next, by: Some(by), ..self.list };
        let is_kept = |dates: &RevokedDates| next < dates.not_after.plus(STRAYS_KEPT);
        if !self.strays.values().all(is_kept) {
            Arc::make_mut(&mut self.strays).retain(|_, dates| is_kept(dates));
        }
    }

    fn report(&mut self, server: &ServerName, report: &ServerReport) {
        let has_room = self.servers.len() < SERVERS_MAX || self.servers.contains_key(server);
        if has_room && report.facts.len() <= REPORT_LEN_MAX {
            // A later position is from before the ledger was set back, and would confirm new endings.
            let position = Some(report.position).filter(|position| *position <= self.position);
            let report = ServerReport { position: position.unwrap_or_default(), ..report.clone() };
            Arc::make_mut(&mut self.servers).insert(server.clone(), report);
        }
    }
}

impl State {
    /// Returns what the ledger knows of ended downloads, beside the rules and the index.
    #[must_use]
    pub const fn endings(&self) -> &Endings {
        &self.parts.endings
    }

    /// Returns the VPN servers that have reported and were not removed, each with its last report.
    #[must_use]
    pub fn servers(&self) -> &BTreeMap<ServerName, ServerReport> {
        &self.parts.endings.servers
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
        let strays = self.parts.endings.strays.iter().map(|(serial, dates)| (*serial, *dates));
        indexed.chain(strays).filter(|(_, dates)| date < dates.not_after).collect()
    }

    /// Returns `true` if the amendment with this id was applied in the last half minute.
    #[cfg(feature = "raft")]
    pub(in crate::ledger) fn has_amendment(&self, request_id: RequestId) -> bool {
        self.parts.verdicts.get(&(request_id, super::NO_TOKEN)).is_some()
    }

    pub(super) fn amend_once(&mut self, request_id: RequestId, amendment: &Amendment) -> Outcome {
        self.once((request_id, super::NO_TOKEN), |state| {
            state.amend(amendment);
            Outcome::Done
        })
    }

    /// Carries out an amendment, whatever the state version is.
    pub(in crate::ledger) fn amend(&mut self, amendment: &Amendment) {
        let endings = &mut self.parts.endings;
        match amendment {
            Amendment::Barrier => {}
            Amendment::Block { user, at } => {
                Arc::make_mut(&mut endings.blocked).insert(user.clone());
                self.revoke_and_end(&Revocation::User { user: user.clone(), issued_until: *at });
            }
            Amendment::Unblock(user) => drop(Arc::make_mut(&mut endings.blocked).remove(user)),
            Amendment::Keys(keys) => endings.keys.extend(keys),
            Amendment::DateList { last, next, by } => endings.date_list(*last, *next, *by),
            Amendment::SeenList { date, server_now } => {
                endings.list.server_now = *server_now;
                if let Some(date) = date.filter(|date| endings.list.date <= *date) {
                    endings.list = ListDate { date, by: None, ..endings.list };
                }
                self.outdate_lists();
            }
            Amendment::Adopt { rules, serials, were_lost } => {
                self.adopt(rules, serials, *were_lost);
            }
            Amendment::Gap(gap) => {
                let old = endings.loss.gap.filter(|old| gap.until < old.expires_at).unwrap_or(*gap);
                let (from, expires_at) =
                    (old.from.min(gap.from), old.expires_at.max(gap.expires_at));
                endings.loss.gap = Some(IndexGap { from, expires_at, until: gap.until });
            }
            Amendment::AcknowledgeLoss => {
                endings.loss = Loss { adopted_at: None, gap: None, ..endings.loss };
            }
            Amendment::Report { server, report } => endings.report(server, report),
            Amendment::ForgetServer(server) => {
                Arc::make_mut(&mut endings.servers).remove(server);
            }
        }
    }

    /// Revokes tokens and ends their downloads.
    pub(super) fn revoke_and_end(&mut self, revocation: &Revocation) {
        self.apply_revocation(revocation);
        self.end(&revocation.downloads());
        if let Revocation::User { user, .. } = revocation {
            // They were made before this command, by a node whose clock was ahead.
            let is_left = |one: &&DownloadRecord| one.user == *user && one.ended_at.is_none();
            let left: Vec<_> = self.downloads.iter().filter(is_left).map(|one| one.id).collect();
            for DownloadId { token, number } in left {
                self.end(&DownloadRule::Download { token: token.nonce, number });
            }
        }
    }

    /// Ends the downloads that `rule` names. One that is named by its number need not be known.
    pub(super) fn end_downloads(&mut self, rule: &DownloadRule) {
        self.end(rule);
        let DownloadRule::Download { token: nonce, number } = *rule else { return };
        let ids = self.token_ids(nonce).map(|token| DownloadId { token, number });
        let ids: Vec<_> = ids.collect();
        let is_known = |id: &DownloadId| {
            self.downloads.get(*id).is_some()
                || self.token(id.token).is_some_and(|token| number <= token.used)
        };
        if !ids.iter().any(is_known) {
            let dates = RevokedDates { ended_at: self.log_time(), not_after: NEVER };
            for id in ids {
                self.parts.endings.add_stray(DownloadSerial(id.serial()), dates);
            }
        }
    }

    /// Returns the ids that a token with this nonce can have.
    fn token_ids(&self, nonce: Nonce) -> impl Iterator<Item = TokenId> {
        self.parts.endings.keys.iter().map(move |key_id| TokenId { key_id: *key_id, nonce })
    }

    /// Adds a rule, revokes the certificates that it covers, and notes whose they are.
    fn end(&mut self, rule: &DownloadRule) {
        Arc::make_mut(&mut self.parts.download_rules).add(rule.clone());
        let mut users = self.downloads.end(rule, self.parts.log_time);
        if self.version() < StateVersion::AMENDMENTS {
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

    /// Takes the next position, for an ending of downloads of `users`.
    fn advance(&mut self, users: BTreeSet<UserName>, is_complete: bool) {
        let (now, endings) = (self.parts.log_time, &mut self.parts.endings);
        let by_time = now.get().saturating_mul(POSITIONS_PER_SECOND);
        let position = EndedPosition(by_time.max(endings.position.0.saturating_add(1)));
        endings.position = position;
        Arc::make_mut(&mut endings.users)
            .extend(users.into_iter().map(|one| (one, (position, now))));
        if !is_complete {
            endings.unknown = position;
        }
    }

    fn adopt(
        &mut self,
        rules: &[DownloadRule],
        serials: &[(DownloadSerial, UnixSeconds)],
        were_lost: bool,
    ) {
        let (ended_at, mut new) = (self.log_time(), 0);
        for rule in rules {
            if !self.parts.download_rules.has(rule) {
                self.end(rule);
                new += 1;
            }
        }
        for (serial, not_after) in serials {
            let dates = RevokedDates { ended_at, not_after: *not_after };
            new += u64::from(self.parts.endings.add_stray(*serial, dates));
        }
        if !serials.is_empty() {
            self.advance(BTreeSet::new(), false);
            self.outdate_lists();
        }
        if were_lost && new > 0 {
            let loss = &mut self.parts.endings.loss;
            (loss.adopted, loss.adopted_at) = (loss.adopted.saturating_add(new), Some(ended_at));
        }
    }

    /// Has all nodes make their lists of ended downloads anew: they do when the rules are another
    /// `Arc`.
    pub(super) fn outdate_lists(&mut self) {
        Arc::make_mut(&mut self.parts.download_rules);
    }
}
