//! Recognizes devices that connect although the ledger has lost them. Pure.
//!
//! A CRL needs the whole serial number, but a server's list shows at most its start, as in
//! `dora.4f3c2a10`. So jeton lets such a client reconnect while root watches the management socket.
//! Until that succeeds, the device is remaining access of its user.

use std::collections::BTreeMap;

use jeton_api::json::connections::{RECONNECT_S, Tunnel};
use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DownloadRule, DownloadSerial, NodeId, RecoveredDevice, State};
use jeton_openvpn::management::PresentedCertificate;
use jeton_openvpn::server::TunnelNames;
use serde::{Deserialize, Serialize};

use super::doubt::{Doubt, Limitation};
use super::facts::AccessFacts;
use super::files::FileEvidence;
use super::survey::can_close;
use crate::people::connections::ServerTunnels;
use crate::people::{People, must_be_out};

/// Maximum number of names that are remembered.
const NAMES_MAX: usize = 20_000;

/// How many seconds an attempt lasts, including the way to root and back.
const ATTEMPT_S: u64 = RECONNECT_S + 4;

/// How often a user with access has to reconnect, and how many seconds lie between two attempts.
const ATTEMPTS_MAX: u8 = 3;
const PAUSE_S: u64 = 3_600;

/// The same pause for a user whose devices were revoked.
const REVOKED_PAUSE_S: u64 = 60;

/// The clients that are or may be lost devices, by the names under which the servers list them.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct LostDevices(BTreeMap<String, UnknownClient>);

#[derive(Debug, Default, Deserialize, Serialize)]
struct UnknownClient {
    /// The user and the start of the serial number, once the client is known to be a device.
    device: Option<(UserName, u32)>,
    /// The start of the last known connection.
    seen_at: UnixSeconds,
    /// The start of the last attempt to see the certificate.
    asked_at: UnixSeconds,
    attempts: u8,
    /// The issuer's name, if the last attempt has succeeded.
    issuer: Option<String>,
}

impl UnknownClient {
    fn is_awaited(&self, now: UnixSeconds) -> bool {
        self.issuer.is_none() && now.get().abs_diff(self.asked_at.get()) < ATTEMPT_S
    }

    /// Returns `true` if the servers refuse the whole CA that has issued the certificate.
    fn has_retired_ca(&self, facts: &AccessFacts) -> bool {
        let former = facts.former_cas().filter(|ca| match &self.issuer {
            Some(issuer) => ca.name == *issuer,
            None => self.seen_at <= ca.used_until,
        });
        let trusted: Vec<_> = former.map(|ca| ca.is_trusted()).collect();
        (!trusted.is_empty() && !trusted.contains(&true))
            || facts.are_roots_newer_than(self.seen_at.plus(1))
    }
}

impl LostDevices {
    /// Notes a `tunnel` in `list`. Returns `true` if its client should reconnect now, which counts
    /// as an attempt if the tunnel has a key. `people` covers the tunnel's possible owners.
    pub(crate) fn note(
        &mut self,
        list: &ServerTunnels,
        tunnel: &Tunnel,
        people: &People,
        state: &State,
    ) -> bool {
        let Some(name) = &tunnel.name else { return false };
        let (now, is_exact) = (people.now, list.naming.is_exact(name));
        let since = tunnel.since.map_or(now, UnixSeconds::new);
        let as_user = UserName::new(name.as_str()).ok();
        let person = as_user.as_ref().and_then(|user| people.user(user));
        let device = split_name(name).filter(|_| is_exact && person.is_none());

        let (is_suspect, is_revoked) = if let Some((user, start)) = &device {
            (!is_in_ledger(state, user, *start), must_be_out(state, user))
        } else if let Some(person) = person.filter(|person| person.must_be_out()) {
            let has_come_back = state.access().revoked_at(&person.name) < Some(since);
            let is_unexplained = has_come_back && person.working_devices().next().is_none();
            (people.has_plain_names && is_exact && is_unexplained, true)
        } else {
            // The name does not show the device, so any client may have a lost certificate.
            (has_gap(state, now) && (people.has_plain_names || !is_exact), false)
        };
        let has_room = self.0.len() < NAMES_MAX || self.0.contains_key(name);
        if !is_suspect || !has_room || !people.serves_any_user {
            return false;
        }

        let client = self.0.entry(name.clone()).or_default();
        client.seen_at = client.seen_at.max(since);
        let pause = now.get().abs_diff(client.asked_at.get());
        let is_due = match (&client.issuer, is_revoked) {
            (None, false) => client.attempts < ATTEMPTS_MAX && pause >= PAUSE_S,
            (Some(_), false) => false,
            // Under a plain name, this may be another certificate than last time.
            (issuer, true) => (issuer.is_none() || device.is_none()) && pause >= REVOKED_PAUSE_S,
        };
        client.device = device.or_else(|| client.device.take());
        let is_due = is_due && !tunnel.is_closed && can_close(list);
        if is_due && tunnel.key().is_some() {
            (client.asked_at, client.issuer) = (now, None);
            client.attempts = client.attempts.saturating_add(1);
        }
        is_due
    }

    /// Returns `true` if the client of `tunnel` must not be told to stop yet.
    pub(crate) fn awaits(&self, tunnel: &Tunnel, now: UnixSeconds) -> bool {
        let client = tunnel.name.as_ref().and_then(|name| self.0.get(name));
        client.is_some_and(|client| client.is_awaited(now))
    }

    /// Returns the device that the ledger has to add for a `certificate` that `node` has asked for.
    pub(crate) fn recovered(
        &mut self,
        certificate: &PresentedCertificate,
        facts: &AccessFacts,
        node: NodeId,
    ) -> Option<RecoveredDevice> {
        let client = self.0.get_mut(&certificate.listed_as)?;
        let (_, not_after) = facts.ca.as_ref().filter(|(name, _)| *name == certificate.issuer)?;
        let serial = DownloadSerial(certificate.serial?.as_bytes().try_into().ok()?);
        let start = u32::from_be_bytes(*serial.0.first_chunk()?);
        let user = match split_name(&certificate.common_name) {
            Some((user, suffix)) if suffix == start => user,
            Some(_) | None => UserName::new(certificate.common_name.as_str()).ok()?,
        };
        // The gate knows a device only by its link, so a server without a CRL could not refuse it.
        let has_only_gate =
            facts.servers.iter().any(|it| it.has_gate && it.crl_prerequisite.is_some());
        if has_only_gate || !DownloadSerial::is_start_of_device(start) {
            return None;
        }
        client.device = Some((user.clone(), start));
        Some(RecoveredDevice { user, serial, not_after: *not_after, node })
    }

    /// Ends the attempt that has shown `certificate`.
    pub(crate) fn finish(&mut self, certificate: PresentedCertificate) {
        if let Some(client) = self.0.get_mut(&certificate.listed_as) {
            client.issuer = Some(certificate.issuer);
        }
    }

    /// Forgets the clients that are no lost devices any more. It waits until no verdict can be
    /// working with an earlier state, and until forgetting causes no further attempt.
    pub(crate) fn prune(&mut self, state: &State, now: UnixSeconds) {
        self.0.retain(|_, client| {
            has_gap(state, now)
                || now < client.asked_at.plus(PAUSE_S)
                || client
                    .device
                    .as_ref()
                    .is_some_and(|(user, start)| !is_in_ledger(state, user, *start))
        });
    }

    /// Returns the lost devices of `user` that a revocation of that user does not reach.
    pub(super) fn ways(&self, user: &UserName, files: &FileEvidence<'_>) -> Vec<WayIn> {
        let facts = &files.facts;
        if facts.has_gate_everywhere() || Limitation::DeviceUnknown.is_among(&facts.ignore) {
            return Vec::new();
        }
        let mut ways = Vec::new();
        for client in self.0.values() {
            let Some((_, start)) = client.device.as_ref().filter(|(owner, _)| owner == user) else {
                continue;
            };
            if is_in_ledger(&files.state, user, *start) || client.has_retired_ca(facts) {
                continue;
            }
            let cause =
                format!("the device {user}.{start:08x} has connected, but it is not in the ledger");
            let other_ca = client
                .issuer
                .as_ref()
                .filter(|it| facts.ca.as_ref().is_none_or(|(own, _)| own != *it));
            let step = match other_ca {
                Some(issuer) => format!("revoke its CA, {issuer:?}"),
                None => {
                    "jeton revokes it once it reconnects at a server with a management socket; \
                         or follow \"Replace the CA\" in the manual"
                        .to_owned()
                }
            };
            let remedy = Limitation::DeviceUnknown
                .offer(&format!("{step}, which locks out all devices of that CA"));
            let closing = other_ca.is_none() && files.people.now < client.asked_at.plus(ATTEMPT_S);
            ways.push(WayIn { closing, ..WayIn::new(WayInKind::Unlisted, cause, remedy) });
        }
        ways
    }
}

/// Returns a doubt if `rule` may name the unknown link of a recovered device that still works.
pub(super) fn unknown_link_doubt(
    rule: &DownloadRule,
    state: &State,
    now: UnixSeconds,
) -> Option<Doubt> {
    let working =
        state.recovered_devices().filter(|it| it.ended_at.is_none() && now < it.not_after);
    let count = Some(working.count()).filter(|count| *count > 0)?;
    // A restored ledger lists only links that were minted later.
    let mut newer = state.links().map(|link| link.record.token.nonce);
    let may_be_named = match rule {
        DownloadRule::Token(nonce) => newer.all(|known| known != *nonce),
        DownloadRule::Batch(batch) => newer.all(|known| known.batch() != *batch),
        DownloadRule::Key(_) => true,
        DownloadRule::Download { .. } | DownloadRule::User { .. } => false,
    };
    may_be_named.then_some(Doubt::UnknownLinks { count })
}

/// Returns `true` if [`LostDevices::note`] may be interested in a tunnel. This needs no view of users.
pub(crate) fn may_show_lost_device(
    lists: &[ServerTunnels],
    state: &State,
    now: UnixSeconds,
) -> bool {
    let tunnels = lists.iter().flat_map(|list| list.tunnels.as_deref().unwrap_or_default());
    tunnels.filter_map(|tunnel| tunnel.name.as_deref()).any(|name| match split_name(name) {
        Some((user, start)) => !is_in_ledger(state, &user, start),
        None => has_gap(state, now),
    })
}

/// Returns the user and the start of the serial number, if `name` has the form of a device's name.
fn split_name(name: &str) -> Option<(UserName, u32)> {
    let (user, start) = TunnelNames::user_and_suffix(name)?;
    DownloadSerial::is_start_of_device(start).then_some((UserName::new(user).ok()?, start))
}

fn is_in_ledger(state: &State, user: &UserName, start: u32) -> bool {
    state.downloads().of_user(user).any(|it| it.id.serial().starts_with(&start.to_be_bytes()))
        || state.access().has_stray(start)
}

fn has_gap(state: &State, now: UnixSeconds) -> bool {
    state.access().loss().gap.is_some_and(|gap| now < gap.expires_at)
}
