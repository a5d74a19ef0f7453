//! What VPN servers need to know of revoked devices, and what they have reported. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jeton_core::token::{KeyId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use crate::{
    DownloadId, DownloadSerial, IndexGap, NodeId, REPORT_LEN_MAX, RevocationPosition, SERVERS_MAX,
    ServerName, ServerReport,
};

/// How long a serial number without a download is kept after its expiry, in seconds. The date of
/// the lists may be set back.
const STRAYS_KEPT: u64 = 24 * 60 * 60;

/// What the ledger knows of revoked devices, beside the rules and the index. A clone is cheap.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct AccessState {
    pub(super) position: RevocationPosition,
    /// The last ending of downloads of each user, and its time.
    pub(super) users: Arc<BTreeMap<UserName, (RevocationPosition, UnixSeconds)>>,
    /// The last ending that may cover users whom the ledger does not know.
    pub(super) unknown: RevocationPosition,
    pub(super) blocked: Arc<BTreeSet<UserName>>,
    pub(super) keys: BTreeSet<KeyId>,
    /// The revoked certificates that are not in the index.
    pub(super) strays: Arc<BTreeMap<DownloadSerial, RevokedDates>>,
    pub(super) list: CrlDate,
    pub(super) loss: Loss,
    pub(super) servers: Arc<BTreeMap<ServerName, ServerReport>>,
}

/// The dates of a revoked certificate.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RevokedDates {
    /// When it was revoked.
    pub ended_at: UnixSeconds,
    /// The first second at which it is no longer valid, or a later one.
    pub not_after: UnixSeconds,
}

/// The date of the newest CRL.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct CrlDate {
    /// The date.
    pub date: UnixSeconds,
    /// The node that may sign a CRL with this date.
    pub by: Option<NodeId>,
    /// What the clock of a VPN server showed when it last sent its CRL to a node.
    pub server_now: UnixSeconds,
}

/// What the ledger has lost.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Loss {
    /// How many revocations VPN servers had that the ledger lacked, in all.
    pub adopted: u64,
    /// When that last happened, until an operator acknowledges it.
    pub adopted_at: Option<UnixSeconds>,
    /// The certificates that a restore has lost, until an operator acknowledges that.
    pub gap: Option<IndexGap>,
}

impl AccessState {
    /// Returns the position of the last command that revoked devices, even if it changed nothing.
    #[must_use]
    pub const fn position(&self) -> RevocationPosition {
        self.position
    }

    /// Returns the position of the last revocation that was not of a test device.
    #[must_use]
    pub fn last_real_position(&self) -> RevocationPosition {
        let reserved = UserName::doctor();
        let real = self.users.iter().filter(|(user, _)| **user != reserved);
        real.map(|(_, (position, _))| *position).fold(self.unknown, RevocationPosition::max)
    }

    /// Returns the users whose devices were revoked after `position`, and when that last happened.
    pub fn users_since(
        &self,
        position: RevocationPosition,
    ) -> impl Iterator<Item = (&UserName, UnixSeconds)> {
        let later = self.users.iter().filter(move |(_, (last, _))| position < *last);
        later.map(|(user, (_, at))| (user, *at))
    }

    /// Returns when devices of `user` were last revoked.
    #[must_use]
    pub fn revoked_at(&self, user: &UserName) -> Option<UnixSeconds> {
        self.users.get(user).map(|(_, at)| *at)
    }

    /// Returns `true` if a revocation after `position` may cover a user whom the ledger does not know.
    #[must_use]
    pub fn has_unknown_since(&self, position: RevocationPosition) -> bool {
        position < self.unknown
    }

    /// Returns the users whose links are all refused.
    #[must_use]
    pub fn blocked(&self) -> &BTreeSet<UserName> {
        &self.blocked
    }

    /// Returns the keys of `AccessChange::Keys`.
    #[must_use]
    pub const fn keys(&self) -> &BTreeSet<KeyId> {
        &self.keys
    }

    /// Returns the date of the newest CRL.
    #[must_use]
    pub const fn list(&self) -> CrlDate {
        self.list
    }

    /// Returns `true` if a revoked certificate outside the index has a serial number with this `start`.
    #[must_use]
    pub fn has_stray(&self, start: u32) -> bool {
        let first = DownloadSerial((u128::from(start) << 96).to_be_bytes());
        let next = self.strays.range(first..).next();
        next.is_some_and(|(serial, _)| serial.0.starts_with(&start.to_be_bytes()))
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
        reports.for_each(|report| report.position = RevocationPosition::default());
    }

    /// Forgets the clock of a VPN server, which may have been ahead of `to` as well.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        self.list.server_now = self.list.server_now.min(to);
    }

    /// Adds a revoked certificate. Returns `false` if it was known.
    pub(super) fn add_stray(&mut self, serial: DownloadSerial, dates: RevokedDates) -> bool {
        let known = self.strays.get(&serial).copied();
        if known.is_none_or(|known| known.not_after < dates.not_after) {
            Arc::make_mut(&mut self.strays).insert(serial, dates);
        }
        known.is_none()
    }

    pub(super) fn date_crl(&mut self, last: UnixSeconds, next: UnixSeconds, by: NodeId) {
        if self.list.date != last {
            return;
        }
        self.list = CrlDate { date: next, by: Some(by), ..self.list };
        let is_kept = |dates: &RevokedDates| next < dates.not_after.plus(STRAYS_KEPT);
        if !self.strays.values().all(is_kept) {
            Arc::make_mut(&mut self.strays).retain(|_, dates| is_kept(dates));
        }
    }

    pub(super) fn report(&mut self, server: &ServerName, report: &ServerReport) {
        let has_room = self.servers.len() < SERVERS_MAX || self.servers.contains_key(server);
        if has_room && report.facts.len() <= REPORT_LEN_MAX {
            // A later position is from before the ledger was set back, and would confirm revocations.
            let position = Some(report.position).filter(|position| *position <= self.position);
            let report = ServerReport { position: position.unwrap_or_default(), ..report.clone() };
            Arc::make_mut(&mut self.servers).insert(server.clone(), report);
        }
    }
}
