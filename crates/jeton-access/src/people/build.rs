//! Builds the view, with one pass over each source.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{
    DeviceDetails, DeviceId, PkiDevice, PkiRecord, PkiSerial, ProfileChange, RevocationCause,
    State, TokenRecord, TokenUse, UserSettings,
};
use jeton_openvpn::findings::Acceptance;
use jeton_openvpn::pki::{OlderDetails, PkiClient, PkiIndex};

use super::device::{DAY_S, Device};
use super::evidence::{Evidence, ViewScope};
use super::person::{Person, UserLink};
use super::successors::RenewalChains;
use super::view::People;
use super::{invitation, old_root, sightings, stand_in};

/// A certificate of the PKI that was issued for fewer seconds is temporary access. Install scripts
/// and easy-rsa default to at least 825 days.
const YEAR_S: u64 = 365 * DAY_S;

impl People {
    pub fn new(evidence: &Evidence<'_>) -> Self {
        let mut by_name = PersonsByName::default();
        by_name.add_settings(evidence);
        by_name.add_devices(evidence);
        if evidence.scope == ViewScope::Everything {
            by_name.add_links(evidence);
        }

        let watched_since = sightings::watched_since(evidence);
        let mut persons: Vec<_> = by_name.0.into_values().collect();
        persons.sort_unstable_by(|left, right| left.name.cmp(&right.name));
        let other_logins = sightings::other_logins(&persons, evidence);
        for person in &mut persons {
            person.is_former = person.has_only_revocations(evidence.state);
            person.has_profile |= evidence.serves_any_user;
            judge_devices(person, evidence);
            let logins = other_logins.get(&person.name).map_or(&[][..], Vec::as_slice);
            sightings::add(person, logins, evidence, watched_since);
        }

        let pkis = evidence.pkis;
        let read = pkis.iter().filter(|pki| pki.doubt.is_none() && !pki.is_of_fingerprints);
        Self {
            now: evidence.now,
            scope: evidence.scope,
            has_all_users: evidence.selection.is_none(),
            knows_connections: evidence.clients.connected.is_some(),
            watched_since,
            pki_dirs: read.map(|pki| pki.dir.clone()).collect(),
            pki_doubts: pkis.iter().filter_map(|pki| pki.doubt.clone()).collect(),
            has_renewed_root: pkis.iter().any(|pki| pki.renewed_root.is_some()),
            index_bypasses: pkis.iter().filter_map(|pki| pki.bypassed_by.clone()).collect(),
            intermediates: pkis.iter().flat_map(intermediates).collect(),
            server_node: None,
            state: evidence.state.clone(),
            older: Arc::clone(&evidence.older),
            unindexed: pkis.iter().flat_map(|pki| pki.unindexed.clone()).collect(),
            serves_any_user: evidence.serves_any_user,
            has_plain_names: evidence.has_plain_names,
            names_in_pki: Arc::clone(&evidence.names_in_pki),
            persons,
        }
    }
}

#[derive(Default)]
struct PersonsByName(HashMap<UserName, Person>);

/// The links that have expired, and that the ledger has not forgotten yet.
#[derive(Default)]
struct ExpiredLinks {
    /// The latest unused invitation of each user.
    missed: HashMap<UserName, TokenRecord>,
    used_by: HashSet<UserName>,
}

impl ExpiredLinks {
    /// Adds a link. Links arrive in the order of their expiry.
    fn add(&mut self, link: TokenUse, evidence: &Evidence<'_>) {
        if link.used > 0 {
            self.used_by.insert(link.record.user);
        } else if invitation::is_missed(evidence.state, &link, evidence.now) {
            self.missed.insert(link.record.user.clone(), link.record);
        }
    }
}

impl PersonsByName {
    fn person(&mut self, name: &UserName) -> &mut Person {
        self.0.entry(name.clone()).or_insert_with(|| Person::new(name.clone()))
    }

    fn add_settings(&mut self, evidence: &Evidence<'_>) {
        let state = evidence.state;
        for name in evidence.profile_users {
            self.person(name).has_profile = true;
        }
        for name in evidence.among(state.autologin_users()) {
            self.person(name).may_autologin = true;
        }
        for name in evidence.among(state.access().blocked()) {
            self.person(name).is_blocked = true;
        }
        for (name, stored) in evidence.settings() {
            let settings = invitation::visible_settings(state, name, stored, evidence.now);
            if settings != UserSettings::default() {
                let person = self.person(name);
                person.settings = settings;
                person.language = state.emails().language(name).and_then(|tag| tag.parse().ok());
            }
        }
    }

    fn add_links(&mut self, evidence: &Evidence<'_>) {
        let state = evidence.state;
        let mut expired = ExpiredLinks::default();
        // A restored ledger refuses the links that are older than itself.
        for token in evidence.links().filter(|token| state.born_at() <= token.record.issued_at) {
            if token.record.expires_at <= evidence.now {
                expired.add(token, evidence);
                continue;
            }
            let links = &mut self.person(&token.record.user).links;
            links.push(UserLink::new(token, state, evidence.now));
        }

        for (name, link) in expired.missed {
            let devices = self.0.get(&name).map_or(&[][..], |person| &person.devices);
            let has_later_device = devices.iter().any(|it| it.created_at > Some(link.issued_at));
            // If jeton cannot list devices, a used link is the only sign of one.
            let has_unlisted_device = devices.is_empty() && expired.used_by.contains(&name);
            if !has_later_device && !has_unlisted_device {
                self.person(&name).missed_link = Some(link);
            }
        }
    }

    fn add_devices(&mut self, evidence: &Evidence<'_>) {
        let (state, now) = (evidence.state, evidence.now);
        let issued = evidence.downloads().map(|record| Device::issued(record, state));
        let chains = RenewalChains { state, older: &evidence.older, now };
        for mut device in issued.chain(pki_devices(evidence)) {
            device.replaces = chains.predecessor(&device).map(Box::new);
            if device.details.label.is_empty() {
                device.inherited_label = chains.inherited_label(&device);
            }
            device.successors = chains.successors(&device);
            // Only this device shows that its successor has another user, or an unknown one.
            let has_open_question = device.stray_successors(&device.user).next().is_some()
                || (device.older.is_unassigned() && !device.successors.is_empty());
            if device.is_listed(now) || has_open_question {
                let devices = &mut self.person(&device.user).devices;
                // Most users have one device, and the first `push` would make room for four.
                devices.reserve_exact(usize::from(devices.is_empty()));
                devices.push(device);
            }
        }
    }
}

fn intermediates(pki: &PkiIndex) -> impl Iterator<Item = (PathBuf, String)> {
    pki.intermediates.iter().map(|pem| (pki.dir.clone(), pem.clone()))
}

/// Returns the certificates in the indexes, and those that only a file or the ledger shows.
fn pki_devices(evidence: &Evidence<'_>) -> Vec<Device> {
    let mut devices = Vec::new();
    let mut known = HashSet::new();
    for pki in evidence.pkis {
        let dir = Arc::<Path>::from(pki.dir.as_path());
        // Another PKI that counts its serial numbers may give the user the same number.
        let mut listed = HashSet::new();
        for client in &pki.clients {
            if listed.insert((client.certificate.serial, &client.certificate.user)) {
                devices.push(Device {
                    valid_from: client.not_before,
                    revoked_at: client.revoked_at,
                    acceptance: evidence.acceptance.of(&dir, client.certificate.serial),
                    pki_dir: Some(Arc::clone(&dir)),
                    is_temporary: is_temporary(client, evidence),
                    ..pki_device(&client.certificate, client.older.clone(), evidence.state)
                });
            }
        }
        known.extend(listed);
        old_root::mark(&mut devices, pki, evidence.now);
    }

    for entry in evidence.pkis.iter().flat_map(|pki| &pki.fingerprints) {
        if known.insert((entry.certificate.serial, &entry.certificate.user)) {
            let device = pki_device(&entry.certificate, entry.older.clone(), evidence.state);
            devices.push(Device { is_fingerprint: true, ..device });
        }
    }
    for file in evidence.pkis.iter().flat_map(|pki| &pki.unindexed) {
        if known.insert((file.certificate.serial, &file.certificate.user)) {
            let device = pki_device(&file.certificate, file.older.clone(), evidence.state);
            // The ledger's revocation outlives the row that jeton had written for it.
            let request = device.revocation_request.filter(|_| file.was_revoked());
            let revoked_at = request.map(|request| request.requested_at);
            devices.push(Device { is_unindexed: true, revoked_at, ..device });
        }
    }
    let is_device = |record: &&PkiRecord| {
        !is_only_a_sighting(record) && !stand_in::is_one(record.certificate.serial)
    };
    for record in evidence.pki_records().filter(is_device) {
        if !known.contains(&(record.certificate.serial, &record.certificate.user)) {
            let device = pki_device(&record.certificate, OlderDetails::default(), evidence.state);
            // A node without the PKI knows of a revocation only from the node that has seen it.
            let done = record.revocation.filter(|it| it.cause == RevocationCause::CarriedOut);
            let revoked_at = done.filter(|_| evidence.pkis.is_empty()).map(|it| it.requested_at);
            devices.push(Device { revoked_at, ..device });
        }
    }
    devices
}

/// Returns `true` if `record` has nothing but the time of a connection. That does not show that the
/// certificate still exists, or whose it is now.
fn is_only_a_sighting(record: &PkiRecord) -> bool {
    let last_seen = record.details.last_seen;
    last_seen.is_some()
        && record.revocation.is_none()
        && record.details == DeviceDetails { last_seen, ..DeviceDetails::default() }
}

/// Returns the value of [`Device::is_temporary`].
fn is_temporary(client: &PkiClient, evidence: &Evidence<'_>) -> bool {
    let PkiDevice { user, not_after, .. } = &client.certificate;
    // Without the certificate's file, only the time that is left proves a long lifetime.
    let is_short = *not_after < client.not_before.unwrap_or(evidence.now).plus(YEAR_S);
    is_short && evidence.serves_any_user && evidence.state.registry().access_until(user).is_none()
}

fn pki_device(certificate: &PkiDevice, older: OlderDetails, state: &State) -> Device {
    let id = DeviceId::Pki(certificate.serial);
    let mut device =
        Device { older, ..Device::new(id, certificate.user.clone(), certificate.not_after) };
    // Two PKIs that count their serial numbers use the same numbers.
    if let Some(record) = state.registry().pki_device(certificate.serial)
        && record.certificate.user == certificate.user
    {
        device.details = record.details.clone();
        device.kind = record.details.origin.as_ref().map(|origin| origin.kind);
        device.revocation_request = record.revocation;
    }
    device
}

/// Sets the state of each device of `person`, and sorts the devices.
fn judge_devices(person: &mut Person, evidence: &Evidence<'_>) {
    let now = evidence.now;
    let mut devices = std::mem::take(&mut person.devices);
    for device in &mut devices {
        device.is_replaced = evidence.state.is_replaced(device.id, &device.user, now);
        device.link_mailed_to = person.other_recipient(device, evidence.state);
        if let Some(origin) = &device.details.origin
            && device.revoked_at.is_none()
            && now < device.expires_at
        {
            device.outdated_by =
                (evidence.profile_change)(&device.user, origin).or(device.outdated_by);
        }
        if now < device.expires_at {
            judge_ca(device, evidence);
        }
        device.state = device.state_at(now);
        device.is_due = device.is_near_expiry(now)
            && !device.is_retired()
            && !device.is_unindexed
            && !device.older.is_nameless()
            && person.has_access(now.max(device.expires_at));
        if device.is_due {
            device.emailed_renewal = emailed_renewal(device.id, evidence.state);
        }
    }
    devices.sort_unstable_by_key(|device| (Reverse(device.expires_at), device.id));
    person.devices = devices;
}

/// Returns the time from the email until the expiry of the latest link that can renew `device`, or could
/// until it expired.
fn emailed_renewal(device: DeviceId, state: &State) -> Option<Range<UnixSeconds>> {
    let open = state
        .renewal_links(device)
        .filter(|link| link.used == 0 && !state.is_revoked(&link.record));
    let emailed = open.filter_map(|link| {
        Some(state.registry().link(link.record.token)?.mailed_at?..link.record.expires_at)
    });
    emailed.max_by_key(|time| time.end)
}

/// Notes if the servers refuse the whole CA of an unexpired `device`, or ignore its revocation.
fn judge_ca(device: &mut Device, evidence: &Evidence<'_>) {
    let is_refused = device.created_at.is_some_and(|at| evidence.refused_cas.include(at))
        || device.is_from(evidence.acceptance.retired(), evidence.state);
    if device.revoked_at.is_none() {
        // After a new root, the profile is outdated, which says more and leads to its renewal, too.
        device.is_ca_refused = is_refused && device.outdated_by != Some(ProfileChange::RootCa);
    } else if let (DeviceId::Jeton(id), Some(created_at)) = (device.id, device.created_at)
        && let Some(serial) = PkiSerial::from_bytes(&id.serial())
        && !is_refused
        && evidence.acceptance.ignores_revocation_of(serial, created_at)
    {
        device.acceptance = Acceptance::Admitted;
    }
}
