//! When a user or a device was last connected.
//!
//! A server lists common names. A name such as `alice.4f3c2a10` stands for one device and its user.
//! A plain name stands for the user, and for a certificate of the PKI if no other device fits.
//! With `username-as-common-name`, a server lists what the user has typed, such as `CORP\Alice`.

use std::collections::{HashMap, HashSet};

use jeton_api::names::NameIndex;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceId, DownloadRecord, RegistryChange, State};

use super::device::{DAY_S, Device, Sighting};
use super::evidence::{ClientNames, Evidence};
use super::person::Person;
use super::view::People;

/// For how long a connection in the ledger shows that another node is still watching.
const STILL_WATCHED_S: u64 = 7 * DAY_S;

/// By how many seconds two reports of one connection can differ.
const REPORT_LAG_S: u64 = 150;

/// Returns since when connections are recorded. If the reports have stopped, silence does not mean
/// that a user is idle, and the result is `None`.
pub(super) fn watched_since(evidence: &Evidence<'_>) -> Option<UnixSeconds> {
    let registry = evidence.state.registry();
    let since = registry.watched_since()?;
    let mut times = registry.users().filter_map(|(_, settings)| settings.last_seen);
    let is_watching = evidence.clients.connected.is_some()
        || times.any(|seen_at| evidence.now < seen_at.plus(STILL_WATCHED_S));
    is_watching.then_some(since)
}

/// Returns the listed names that name no user and no device, under the only user whom each fits.
/// `persons` are sorted by name.
pub(super) fn other_logins<'a>(
    persons: &[Person],
    evidence: &Evidence<'a>,
) -> HashMap<UserName, Vec<&'a str>> {
    let find = |name: &str| {
        persons.get(persons.binary_search_by(|person| person.name.as_str().cmp(name)).ok()?)
    };
    let is_known = |name: &str| {
        let owner = name.rsplit_once('.').and_then(|(user, _)| find(user));
        find(name).is_some()
            || evidence.older.called(name).next().is_some()
            || owner.is_some_and(|owner| owner.devices.iter().any(|device| device.name() == name))
    };
    let unknown: HashSet<_> = evidence.listed_names().filter(|name| !is_known(name)).collect();

    let mut logins = HashMap::<_, Vec<_>>::new();
    if unknown.is_empty() {
        return logins;
    }
    let users = persons.iter().filter(|person| !person.name.is_doctor());
    let index = NameIndex::new(users.map(|person| (&person.name, person.settings.email.as_ref())));
    for login in unknown {
        if let Some(user) = index.only_fit(login) {
            logins.entry(user.clone()).or_default().push(login);
        }
    }
    logins
}

/// Sets whether `person` and each device are connected, and when they last were.
pub(super) fn add(
    person: &mut Person,
    other_logins: &[&str],
    evidence: &Evidence<'_>,
    watched_since: Option<UnixSeconds>,
) {
    let clients = evidence.clients;
    let is_connected =
        |name: &str| clients.connected.as_ref().is_some_and(|all| all.contains(name));
    let own_name = has_own_name(person, evidence).then_some(person.name.as_str());
    let logins = || other_logins.iter().copied().chain(own_name);
    let listed_at = logins().filter_map(|login| clients.last_listed.get(login).copied()).max();
    person.connected_as = logins().filter(|it| is_connected(it)).map(str::to_owned).collect();
    person.is_connected = !person.connected_as.is_empty();
    let mut user_time = listed_at.max(person.settings.last_seen);

    // With common names, a similar name belongs to another certificate.
    let has_one_name = clients.has_other_names || other_logins.is_empty();
    let only_fit = listed_at.filter(|_| has_one_name).and_then(|at| only_fit(person, at, evidence));
    let mut assigned_names = Vec::new();
    for device in &mut person.devices {
        if device.has_other_name() && !clients.has_other_names {
            let name = device.older_tunnel_name().filter(|it| is_only_holder(device, it, evidence));
            let time = name.and_then(|name| clients.last_listed.get(name).copied());
            let connected_as = name.filter(|name| is_connected(name)).map(str::to_owned);
            let time = time.max(device.details.last_seen);
            device.last_seen = time.map_or(Sighting::Unknown, Sighting::At);
            device.is_connected = connected_as.is_some();
            person.is_connected |= device.is_connected;
            assigned_names.extend(connected_as);
            user_time = user_time.max(time);
            continue;
        }
        if let DeviceId::Pki(_) = device.id {
            // Another user may own a certificate of the same name.
            let is_listed = only_fit == Some(device.id)
                && (clients.has_other_names
                    || is_only_holder(device, device.user.as_str(), evidence));
            let time = listed_at.filter(|_| is_listed).max(device.details.last_seen);
            user_time = user_time.max(time);
            device.last_seen = time.map_or(Sighting::Unknown, Sighting::At);
            device.is_connected = is_listed && !person.connected_as.is_empty();
            continue;
        }
        let name = device.name();
        let saved = (evidence.saved_sighting)(&name);
        let mut time = clients.last_listed.get(&name).copied().max(device.details.last_seen);
        if !evidence.has_plain_names {
            time = time.max(saved);
        }
        device.last_seen = time.map_or(Sighting::Unknown, Sighting::At);
        device.is_connected = is_connected(&name);
        person.is_connected |= device.is_connected;
        user_time = user_time.max(time).max(saved);
    }

    person.connected_as.append(&mut assigned_names);
    person.last_seen = user_time.map_or(Sighting::Unknown, Sighting::At);
    if let Some(watched_since) = watched_since {
        mark_never_seen(person, watched_since, evidence.has_plain_names);
    }
}

/// Returns `false` if a server lists the name of `person` only for a certificate of another owner.
fn has_own_name(person: &Person, evidence: &Evidence<'_>) -> bool {
    let mut holders = evidence.older.called(person.name.as_str()).peekable();
    evidence.has_plain_names
        || evidence.clients.has_other_names
        || holders.peek().is_none()
        || holders.any(|one| one.certificate.user == person.name)
}

/// Returns `true` if no other valid certificate has the common `name` of `device`.
fn is_only_holder(device: &Device, name: &str, evidence: &Evidence<'_>) -> bool {
    let mut valid = evidence.older.called(name).filter(|one| one.is_valid(evidence.now));
    valid.all(|one| DeviceId::Pki(one.certificate.serial) == device.id)
}

/// Returns the only device that a server can have listed under the user's name at `listed_at`.
fn only_fit(person: &Person, listed_at: UnixSeconds, evidence: &Evidence<'_>) -> Option<DeviceId> {
    let mut fitting = person.devices.iter().filter(|device| {
        let has_user_name = match device.id {
            DeviceId::Jeton(_) => evidence.has_plain_names,
            DeviceId::Pki(_) => !device.has_other_name(),
        };
        // A tunnel outlasts its certificate until the next renegotiation.
        listed_at < device.ends_at().plus(DAY_S)
            && (has_user_name || evidence.clients.has_other_names)
    });
    let first = fitting.next()?;
    fitting.next().is_none().then_some(first.id)
}

/// Turns "unknown" into "never" where jeton would have seen a connection.
fn mark_never_seen(person: &mut Person, watched_since: UnixSeconds, has_plain_names: bool) {
    let user_time = person.last_seen.time();
    // With `username-as-common-name`, a server lists plain names whatever the certificates say.
    let are_told_apart =
        !has_plain_names && person.devices.iter().any(|device| device.last_seen.time().is_some());

    for device in &mut person.devices {
        let Some(created_at) = device.created_at else { continue };
        // The ledger's time of a connection can be a day early.
        let was_user_away = user_time.is_none_or(|seen_at| seen_at.plus(DAY_S) < created_at);
        if device.last_seen == Sighting::Unknown
            && watched_since <= created_at
            && (are_told_apart || was_user_away)
        {
            device.last_seen = Sighting::Never;
        }
    }

    let is_unused = |device: &Device| device.last_seen == Sighting::Never;
    if user_time.is_none() && !person.devices.is_empty() && person.devices.iter().all(is_unused) {
        person.last_seen = Sighting::Never;
    }
}

/// Returns when one device of jeton was last connected, for a list that is read page by page.
///
/// With plain names, the time that is `saved` from `gate.status` stops once the user has a second
/// device. That time is dropped when the user is seen later.
pub fn download_last_seen(
    record: &DownloadRecord,
    state: &State,
    clients: &ClientNames,
    saved: Option<UnixSeconds>,
    has_plain_names: bool,
) -> Option<UnixSeconds> {
    let registry = state.registry();
    let stored = registry.device(DeviceId::Jeton(record.id)).and_then(|details| details.last_seen);
    let device_time = clients.last_listed.get(&record.common_name()).copied().max(stored);
    let stored = registry.user(&record.user).and_then(|settings| settings.last_seen);
    let user_time = clients.last_listed.get(record.user.as_str()).copied().max(stored);

    let latest = if has_plain_names { user_time } else { device_time };
    saved.filter(|saved| latest <= Some(saved.plus(REPORT_LAG_S))).or(device_time)
}

impl People {
    /// Returns the connections that the ledger lacks: at most one a day for each device.
    /// `has_profile_files` says whether each user's profile is a file of its own.
    pub fn unrecorded_sightings(
        &self,
        state: &State,
        has_profile_files: bool,
    ) -> Vec<RegistryChange> {
        let registry = state.registry();
        let mut changes = Vec::new();
        if self.knows_connections && registry.watched_since().is_none() {
            changes.push(RegistryChange::WatchConnections);
        }

        for person in self.users() {
            let news = |device: Option<&Device>| {
                let at = device.map_or(person.last_seen, |device| device.last_seen).time()?;
                registry.is_news(&person.name, device.map(|device| device.id), at).then(|| {
                    let device = device.map(Device::to_ref);
                    RegistryChange::Seen { user: person.name.clone(), device, at }
                })
            };
            let count_before = changes.len();
            let devices = person.devices.iter();
            let devices = devices.filter(|it| self.may_have_record(it, state, has_profile_files));
            changes.extend(devices.filter_map(|device| news(Some(device))));
            // The sighting of a device also counts for its user.
            if changes.len() == count_before {
                changes.extend(news(None));
            }
        }
        changes
    }

    /// Returns `true` if recording a connection of `device` cannot displace another user's record.
    /// The ledger has only one record for each serial number of a PKI.
    fn may_have_record(&self, device: &Device, state: &State, has_profile_files: bool) -> bool {
        let DeviceId::Pki(serial) = device.id else { return true };
        if let Some(record) = state.registry().pki_device(serial) {
            return record.certificate.user == device.user;
        }
        // Any user's file may contain the certificate, and its first download makes that user the owner.
        let may_be_delivered = has_profile_files && !device.older.has_owner();
        !may_be_delivered
            && self.older.with_serial(serial).all(|one| one.certificate.user == device.user)
    }
}
