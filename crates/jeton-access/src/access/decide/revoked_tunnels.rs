//! Finds the tunnels of revoked devices whose users still have access. Pure.
//!
//! Such a device has got in while the server's CRL was missing, or another tool has revoked it while
//! it was connected. A tunnel shows only a common name, which a working device may have as well. The
//! client then has to connect again, and the CRL decides.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{DeviceId, PkiSerial};
use jeton_openvpn::findings::{Acceptance, FormerCa, ServerTrust};

use super::facts::AccessFacts;
use super::survey::{SurveyedTunnel, TunnelSurvey, can_close};
use crate::people::connections::Farewell;
use crate::people::{Device, Person};

/// For how many seconds after a revocation its own disconnection takes care of older tunnels, and
/// counts them for the verdict.
const DISCONNECTING_S: u64 = 30;

/// The certificates of the PKIs that the servers refuse, and since when. A server may get its CRL long
/// after the PKI has revoked a certificate.
#[derive(Default)]
pub(crate) struct CrlArrivals {
    /// The refused certificates, for each PKI of each server.
    refused: Arc<[BTreeSet<PkiSerial>]>,
    /// When the service first saw each of them refused; missing if that was so from the start.
    since: HashMap<PkiSerial, UnixSeconds>,
}

impl CrlArrivals {
    /// Records which certificates are `refused` now. Returns `true` if that is a change.
    pub(crate) fn follow(&mut self, refused: Arc<[BTreeSet<PkiSerial>]>, now: UnixSeconds) -> bool {
        if self.refused == refused {
            return false;
        }
        // With another number of PKIs, as at the start, the lists cannot be paired.
        if self.refused.len() == refused.len() {
            for (before, after) in self.refused.iter().zip(refused.iter()) {
                self.since.extend(after.difference(before).map(|serial| (*serial, now)));
            }
        }
        self.refused = refused;
        true
    }

    fn is_later(&self, device: &Device, than: UnixSeconds) -> bool {
        let DeviceId::Pki(serial) = device.id else { return false };
        self.since.get(&serial).is_some_and(|since| than <= *since)
    }
}

/// A tunnel that may be that of a revoked device.
pub(crate) struct SuspectTunnel<'s, 'a> {
    pub(crate) found: &'s SurveyedTunnel<'a>,
    began_at: UnixSeconds,
    /// Whether a device that was revoked through jeton may have its name.
    has_own_revocation: bool,
    /// The certificates with its name that another tool has revoked.
    foreign: Vec<&'a Device>,
    /// Whether no other certificate can have its name, which ends with a part of the serial number.
    is_unique: bool,
    /// Whether no unrevoked device that jeton knows may have its name.
    is_unshared: bool,
    /// Whether the server's CRL lacked a revocation when the tunnel began.
    began_in_gap: bool,
}

impl<'a> TunnelSurvey<'a> {
    /// Returns the tunnels that may need closing. Devices from jeton may have the name of their user
    /// if they date from `plain_names_until` or earlier.
    pub(crate) fn suspects(
        &self,
        plain_names_until: Option<UnixSeconds>,
        arrivals: &CrlArrivals,
    ) -> Vec<SuspectTunnel<'_, 'a>> {
        let now = self.people.now;
        let plain_until = if self.people.has_plain_names { Some(now) } else { plain_names_until };
        let mut suspects = Vec::new();
        for found in self.tunnels.iter().filter(|it| !it.tunnel.is_closed && can_close(it.list)) {
            // The tunnels of users who must be out are closed anyway.
            if found.owners().iter().all(|person| person.must_be_out()) {
                continue;
            }
            // Older certificates of several owners may have one name.
            let older = self.people.older.called(found.tunnel.name.as_deref().unwrap_or_default());
            let holders = older.filter_map(|one| self.people.user(&one.certificate.user));
            let persons: Vec<_> = found.owners().iter().copied().chain(holders).collect();
            suspects.extend(suspect(found, &persons, plain_until, arrivals, now));
        }
        suspects
    }
}

fn suspect<'s, 'a>(
    found: &'s SurveyedTunnel<'a>,
    persons: &[&'a Person],
    plain_until: Option<UnixSeconds>,
    arrivals: &CrlArrivals,
    now: UnixSeconds,
) -> Option<SuspectTunnel<'s, 'a>> {
    let (name, began_at) = (found.tunnel.name.as_deref()?, found.tunnel.since?);
    let began_at = UnixSeconds::new(began_at);
    // A login stands for any device of its user.
    let is_login = !found.list.naming.is_exact(name);
    let fits = |device: &&Device| {
        began_at < device.expires_at && (is_login || device.may_have_name(name, plain_until))
    };
    let is_left = |at: UnixSeconds| at < began_at || at.plus(DISCONNECTING_S) <= now;
    let mut revoked = persons.iter().flat_map(|person| person.revoked_devices()).filter(fits);
    let own = revoked.find(|device| device.revoked_at.is_some_and(is_left));

    let devices = || persons.iter().flat_map(|person| &person.devices);
    let foreign: Vec<_> = devices().filter(|it| is_revoked_elsewhere(it)).filter(fits).collect();
    if own.is_none() && foreign.is_empty() {
        return None;
    }

    let mut others = devices().filter(|it| it.is_working() && it.revoked_at.is_none());
    let mut gaps = found.list.crl_gaps.iter();
    let suspect = SuspectTunnel {
        found,
        began_at,
        has_own_revocation: own.is_some(),
        is_unique: !is_login && own.is_some_and(|it| it.created_at.is_some() && it.name() == name),
        is_unshared: !is_login
            && !others.any(|other| other.may_have_name(name, Some(UnixSeconds::new(u64::MAX)))),
        began_in_gap: gaps.any(|gap| (gap.from..=gap.until).contains(&began_at.get()))
            || foreign.iter().any(|device| arrivals.is_later(device, began_at)),
        foreign,
    };
    // Most names that were issued again need no look at the servers' files.
    let may_be_older =
        suspect.foreign.iter().any(|it| it.revoked_at.is_none_or(|at| began_at <= at));
    (suspect.is_unshared || suspect.began_in_gap || may_be_older).then_some(suspect)
}

/// Returns `true` if another tool has revoked `device` in its PKI or in the servers' CRLs.
fn is_revoked_elsewhere(device: &Device) -> bool {
    device.pki_dir.is_some()
        && device.revocation_request.is_none()
        && (device.revoked_at.is_some() || device.acceptance == Acceptance::Refused)
}

impl SuspectTunnel<'_, '_> {
    /// Returns what to tell the client; `None` if the tunnel stays. A client that connects again does
    /// so after the gap and the revocation, and is then left alone.
    pub(crate) fn farewell(&self, facts: &AccessFacts) -> Option<Farewell> {
        let server = &self.found.list.server;
        let trust = facts.server(server).map(|server| &server.trust);
        let revocations: Vec<_> =
            self.foreign.iter().filter_map(|device| refused_since(device, trust?)).collect();
        if !self.has_own_revocation && revocations.is_empty() {
            return None;
        }

        // A certificate that only an index has revoked still works at this server.
        let is_unshared = self.is_unshared && revocations.len() == self.foreign.len();
        if is_unshared && (self.is_unique || facts.lists_all_clients(server)) {
            return Some(Farewell::Stop);
        }
        let is_older = revocations.iter().any(|at| self.began_at <= *at);
        (self.began_in_gap || is_older).then_some(Farewell::Reconnect)
    }
}

/// Returns when a certificate of a PKI was revoked, if the server with this `trust` refuses it.
fn refused_since(device: &Device, trust: &ServerTrust) -> Option<UnixSeconds> {
    let (serial, dir) = (device.pki_certificate()?.serial, device.pki_dir.as_deref()?);
    trust
        .refuses(serial, Some(dir))
        .then(|| device.revoked_at.or_else(|| trust.revoked_at(serial, dir)).unwrap_or_default())
}

impl AccessFacts {
    /// Returns `true` if jeton knows each certificate with which a client can connect to `server`.
    fn lists_all_clients(&self, server: &str) -> bool {
        let Some(server) = self.server(server) else { return false };
        self.has_all_indexes(std::slice::from_ref(server))
            && server.has_ca
            && server.password_line.is_none()
            && !server.trust.former_cas().any(FormerCa::is_trusted)
            && server.restart.is_not_needed()
    }
}
