//! What jeton has to do without being asked: last days, revocations in the PKI, and checks. Pure.

use std::collections::{BTreeSet, HashMap};

use jeton_api::json::ways_in::PkiRequest;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{
    LastDayState, PkiDevice, RegistryChange, RevocationCause, RevocationPosition, State,
};

use super::intrusions::Intrusions;
use crate::people::{Device, OlderCertificates, People, must_be_out};

/// For how many seconds after a block or an intrusion the servers are asked for their lists. At other
/// times they report once a minute, because they log each question.
const ALERT_FOR_S: u64 = 120;

/// How many seconds a block is taken to need, if it is older than this run of the service.
const IN_EFFECT_AFTER_S: u64 = 60;

/// Returns the last days on which jeton has not acted yet, each with its end.
pub(crate) fn pending_last_days(state: &State) -> impl Iterator<Item = (&UserName, UnixSeconds)> {
    let days = state.registry().last_days();
    days.filter(|(_, day)| day.state == LastDayState::Pending).map(|(user, day)| (user, day.until))
}

/// Returns the pending last days that have ended by `now`.
pub(crate) fn due_last_days(state: &State, now: UnixSeconds) -> Vec<(UserName, UnixSeconds)> {
    let due = pending_last_days(state).filter(|(_, until)| *until <= now);
    due.map(|(user, until)| (user.clone(), until)).collect()
}

/// Returns the users who are blocked, or whose last day has taken effect.
pub(crate) fn shut_out_users(state: &State) -> BTreeSet<UserName> {
    let with_last_day = state.registry().last_days().map(|(user, _)| user);
    let users = state.access().blocked().iter().chain(with_last_day);
    users.filter(|user| must_be_out(state, user)).cloned().collect()
}

/// Returns `true` if a user was just shut out, or has just come back.
pub(crate) fn is_alert(state: &State, intrusions: &Intrusions, now: UnixSeconds) -> bool {
    let revoked = state.access().users_since(RevocationPosition::default());
    let blocked_at = revoked.filter(|(user, _)| must_be_out(state, user)).map(|(_, at)| at);
    // A block that a wrong clock has dated far ahead must not keep the alert on.
    blocked_at.chain(intrusions.last_seen_at()).any(|at| now.get().abs_diff(at.get()) < ALERT_FOR_S)
}

/// Returns since when the block of `user` is in effect, if a verdict finds no way in at `now`.
pub(crate) fn in_effect_since(
    state: &State,
    user: &UserName,
    started_at: UnixSeconds,
    now: UnixSeconds,
) -> UnixSeconds {
    let assumed = state.access().revoked_at(user).map(|at| at.plus(IN_EFFECT_AFTER_S));
    assumed.filter(|at| *at < started_at).unwrap_or(now)
}

/// How far this node has looked for blocks and last days that concern its PKIs.
#[derive(Debug)]
pub(crate) struct BlockCursor {
    pub(crate) position: RevocationPosition,
    /// Earlier revocations are left alone.
    not_before: UnixSeconds,
    /// The node may have dealt with a revocation from before this time in an earlier run.
    started_at: UnixSeconds,
}

impl BlockCursor {
    /// For how many seconds before its stop a node may have left blocks unfinished, also as an older
    /// jeton.
    const UNFINISHED_S: u64 = 86_400;

    /// Returns the cursor of a node that starts `now` with `state`.
    pub(crate) fn at_start(state: &State, now: UnixSeconds) -> Self {
        let not_before = state.log_time().minus(Self::UNFINISHED_S);
        Self { position: RevocationPosition::default(), not_before, started_at: now }
    }
}

/// Returns the users who must be out and whose last revocation is after `cursor`, each with its time.
pub(crate) fn shut_out_since(state: &State, cursor: &BlockCursor) -> Vec<(UserName, UnixSeconds)> {
    let revoked = state.access().users_since(cursor.position);
    let due = revoked.filter(|(user, at)| cursor.not_before <= *at && must_be_out(state, user));
    due.map(|(user, at)| (user.clone(), at)).collect()
}

/// Returns the unexpired certificates of `users` that an index of this machine lists, and for which
/// the ledger has no request.
pub(crate) fn unrequested(
    people: &People,
    users: &[(UserName, UnixSeconds)],
    cursor: &BlockCursor,
) -> Vec<PkiDevice> {
    // A restart must not revoke what the installer has issued since a block was finished.
    let has_request = |device: &Device| {
        device.revocation_request.is_some_and(|request| request.cause != RevocationCause::Device)
    };
    let unfinished = users.iter().filter_map(|(user, at)| {
        let person = people.user(user)?;
        (cursor.started_at <= *at || !person.devices.iter().any(has_request)).then_some(person)
    });
    let devices = unfinished.flat_map(|person| &person.devices).filter(|device| {
        device.pki_dir.is_some()
            && device.revocation_request.is_none()
            && people.now < device.expires_at
    });
    devices.filter_map(Device::pki_certificate).collect()
}

/// Returns the request to revoke `certificate`, if its user must be out.
pub(crate) fn request(state: &State, certificate: PkiDevice) -> Option<RegistryChange> {
    let cause = state.shut_out_by(&certificate.user)?;
    Some(RegistryChange::RevokeInPki { certificate, cause })
}

/// Returns `requests`, which have the names of owners, with the names and keys of their certificates.
pub(crate) fn for_root(requests: &[PkiRequest], older: &OlderCertificates) -> Vec<PkiRequest> {
    let mut by_owner = HashMap::<_, Vec<_>>::new();
    for one in older.all() {
        by_owner.entry((one.certificate.serial, &one.certificate.user)).or_default().push(one);
    }
    let mut named = Vec::new();
    for request in requests {
        match by_owner.get(&(request.certificate.serial, &request.certificate.user)) {
            Some(found) => named.extend(found.iter().map(|one| PkiRequest {
                certificate: PkiDevice { user: one.own_name().clone(), ..one.certificate.clone() },
                key: one.details.key,
            })),
            // Root may see an index that this node does not see yet.
            None => named.push(request.clone()),
        }
    }
    named
}
