//! Collects what a node knows about users, and builds the view from it.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use jeton_api::json::servers::node_beside;
use jeton_core::profile::{Fingerprint, ProfileError};
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use jeton_ledger::{DeviceOrigin, Ledger, ProfileChange, SeenParts, State, StateVersion};
use jeton_openvpn::findings::{
    PkiAcceptance, PublishedPkis, RefusedCas, ServerNames, UserRules, VpnFinding,
};
use jeton_openvpn::pki::reader::{PkiPlaces, PkiReader};
use jeton_openvpn::pki::{PkiClient, PkiIndex};
use jeton_redeem::ProfileStore;
use parking_lot::Mutex;

use super::connections::ConnectionTable;
use super::evidence::SelectedUsers;
use super::index::{IndexedSources, UserIndex};
use super::older::with_owners;
use crate::activity::Activity;
use crate::people::{ClientNames, Evidence, People, ViewOf, ViewScope};

/// While only time passes, the summary is renewed every minute for up to this many devices, every two
/// minutes for twice as many, and so on.
const DEVICES_PER_MINUTE: usize = 500;
const MINUTES_MAX: usize = 10;

/// The sources of the view of users and devices.
#[derive(Debug)]
pub struct PeopleSources {
    profiles: Arc<ProfileStore>,
    ledger: Arc<dyn Ledger>,
    activity: Arc<Activity>,
    pki_readers: Mutex<PkiReaders>,
    index: Mutex<UserIndex>,
    pub settings: ArcSwap<PeopleSettings>,
    pub connections: ConnectionTable,
    /// The result of the node's last periodic look at the view.
    pub summary: ArcSwap<PeopleSummary>,
}

/// The PKIs as this node reads them, as root publishes them, and both together.
#[derive(Debug, Default)]
struct PkiReaders {
    own: PkiReader,
    published: PublishedPkis,
    merged: Arc<[PkiIndex]>,
    merged_from: [Arc<[PkiIndex]>; 2],
}

/// The sources as [`PeopleSources::has_changed`] last saw them. The default has seen none.
#[derive(Debug, Default)]
pub struct ViewWatch {
    state: SeenParts,
    settings: Arc<PeopleSettings>,
    pkis: Arc<[PkiIndex]>,
    clients: Arc<ClientNames>,
    /// The summary's period, the version of the state, and the files that all profiles share.
    values: Option<(u64, StateVersion, Fingerprint)>,
}

/// What the view needs of the configuration and of the servers.
#[derive(Debug, Default, Eq, PartialEq)]
pub struct PeopleSettings {
    pub pki_places: PkiPlaces,
    /// The file in which root publishes the PKIs for the service.
    pub published: Option<PathBuf>,
    pub has_plain_names: bool,
    /// Whether each user's profile is a file of its own, with its own addresses and keys.
    pub has_profile_files: bool,
    /// Whether it is certain that no server accepts a `tls-auth` or `tls-crypt` key.
    pub requires_tls_crypt_v2: bool,
    pub user_rules: Vec<UserRules>,
    /// The CAs of jeton that the servers of this machine refuse.
    pub refused_cas: RefusedCas,
    /// What those servers do with the revoked certificates of a PKI.
    pub acceptance: PkiAcceptance,
    /// The names of the findings to leave out.
    pub ignore: Vec<String>,
}

/// What the findings, the metrics and the surveys take from the view.
#[derive(Debug, Default)]
pub struct PeopleSummary {
    pub findings: Vec<VpnFinding>,
    /// The number of devices in each state.
    pub devices: Vec<(&'static str, usize)>,
    pub devices_due: usize,
    /// The users for whom something was revoked, or is to be revoked.
    pub may_have_faults: Vec<UserName>,
}

impl PeopleSummary {
    /// Returns a number that changes whenever time alone has outdated this summary.
    fn period(&self, now: UnixSeconds) -> u64 {
        let devices: usize = self.devices.iter().map(|(_, count)| count).sum();
        let minutes = devices.div_ceil(DEVICES_PER_MINUTE).clamp(1, MINUTES_MAX);
        now.get() / (60 * minutes as u64)
    }
}

impl PeopleSources {
    pub fn new(
        profiles: Arc<ProfileStore>,
        ledger: Arc<dyn Ledger>,
        activity: Arc<Activity>,
    ) -> Self {
        Self {
            profiles,
            ledger,
            activity,
            pki_readers: Mutex::default(),
            index: Mutex::default(),
            settings: ArcSwap::default(),
            connections: ConnectionTable::default(),
            summary: ArcSwap::default(),
        }
    }

    /// Builds the view. Reads files, so it must not run on an asynchronous task.
    ///
    /// Only [`ViewScope::Everything`] looks into the source of profiles, and so can fail.
    pub fn view(&self, scope: ViewScope, of: &ViewOf) -> Result<People, ProfileError> {
        let settings = self.settings.load_full();
        let pkis = self.pkis(&settings);
        let mut index = self.index.lock();
        // Under the lock, so that the index never goes back to an earlier state.
        let state = self.ledger.copy().state;
        let sources = IndexedSources {
            pkis: &pkis,
            now: self.ledger.now(),
            scope,
            state: &state,
            clients: &self.connections.names(),
        };
        // A view of all updates the index, too, so that the next question about one user has little to add.
        self.update(&mut index, sources)?;
        let selected = index.select(of, sources);
        let (names_in_pki, older) = (index.names_in_pki(), index.older());
        drop(index);

        let (selection, pkis) = match selected {
            Some((selection, pkis)) => (Some(selection), pkis),
            None => (None, with_owners(pkis.to_vec(), &state)),
        };
        let selection = selection.as_ref();
        let profile_users = match scope {
            ViewScope::Everything => self.profile_users(selection)?,
            ViewScope::Devices => Vec::new(),
        };

        // Profiles from a template have the same basis, so one profile of each kind is rendered.
        let bases = RefCell::new(HashMap::new());
        let profile_change = |user: &UserName, origin: &DeviceOrigin| {
            let old = origin.basis.as_ref()?;
            let key = (origin.kind, settings.has_profile_files.then(|| user.clone()));
            let mut bases = bases.borrow_mut();
            let current = bases.entry(key).or_insert(None);
            if current.is_none() {
                *current = self.profiles.basis(user, origin.kind);
            }
            let change = old.outdated_by(current.as_deref()?)?;
            (change != ProfileChange::TlsCryptV2 || settings.requires_tls_crypt_v2)
                .then_some(change)
        };

        Ok(People::new(&Evidence {
            now: sources.now,
            scope,
            selection,
            state: sources.state,
            pkis: &pkis,
            names_in_pki,
            older,
            clients: sources.clients,
            profile_users: &profile_users,
            serves_any_user: self.profiles.serves_any_user(),
            has_plain_names: settings.has_plain_names,
            refused_cas: &self.refused_cas(&settings, sources.state),
            acceptance: &self.acceptance(&settings, sources.state),
            profile_change: &profile_change,
            saved_sighting: &|name| self.activity.last_seen.of_name(name),
        }))
    }

    /// Returns the CAs that every server refuses. That is unknown if one is on another machine.
    fn refused_cas(&self, settings: &PeopleSettings, state: &State) -> RefusedCas {
        if self.has_all_servers(state) {
            settings.refused_cas.clone()
        } else {
            RefusedCas::default()
        }
    }

    /// Returns what the servers do with revoked certificates, and with those of retired CAs.
    fn acceptance<'a>(
        &self,
        settings: &'a PeopleSettings,
        state: &State,
    ) -> Cow<'a, PkiAcceptance> {
        let mut acceptance = Cow::Borrowed(&settings.acceptance);
        // The last comparison may date from between the index and the CRL of one revocation.
        if acceptance.has_admitted() {
            let PkiPlaces { dirs, servers } = &settings.pki_places;
            let published = settings.published.as_deref();
            let now = self.ledger.now();
            acceptance = Cow::Owned(acceptance.with_current_indexes(servers, dirs, published, now));
        }
        if self.has_all_servers(state) {
            acceptance
        } else {
            Cow::Owned(acceptance.without_refusals())
        }
    }

    /// Returns `false` if a server reports from another machine.
    fn has_all_servers(&self, state: &State) -> bool {
        let own = Some(self.ledger.status().node_id);
        state.servers().keys().all(|name| node_beside(name.as_str()) == own)
    }

    /// Adds to `index` what is new in `sources`, and among the profiles.
    fn update(
        &self,
        index: &mut UserIndex,
        sources: IndexedSources<'_>,
    ) -> Result<(), ProfileError> {
        index.follow(sources);
        if sources.scope == ViewScope::Everything {
            let seen = &mut index.seen_profiles;
            let users = self.profiles.with_source(|source| source.possible_users(seen))?;
            index.add_users(&users);
        }
        Ok(())
    }

    fn profile_users(&self, some: Option<&SelectedUsers>) -> Result<Vec<UserName>, ProfileError> {
        let Some(some) = some else { return self.profiles.users() };
        let mut users = Vec::new();
        for user in &some.users {
            if self.profiles.lists_user(user)? {
                users.push(user.clone());
            }
        }
        Ok(users)
    }

    /// Returns `true` if the view of devices may differ from that at the last call with `watch`. Time
    /// alone counts at most once a minute. Reads only the metadata of files, unless one has changed.
    pub fn has_changed(&self, watch: &mut ViewWatch) -> bool {
        let state = self.ledger.copy().state;
        let settings = self.settings.load_full();
        let (pkis, clients) = (self.pkis(&settings), self.connections.names());
        // The files of a user without a profile are those that all users share.
        let shared_files = self
            .profiles
            .with_source(|source| source.fingerprint(&UserName::doctor(), ProfileKind::UserLocked));
        let period = self.summary.load().period(self.ledger.now());
        let values = Some((period, state.version(), shared_files));

        let has_changed = state.have_users_changed(&mut watch.state)
            || settings.has_profile_files
            || values != watch.values
            || settings != watch.settings
            || !Arc::ptr_eq(&pkis, &watch.pkis)
            || (!Arc::ptr_eq(&clients, &watch.clients) && clients.has_news(&watch.clients));
        (watch.values, watch.settings, watch.pkis, watch.clients) =
            (values, settings, pkis, clients);
        has_changed
    }

    /// Returns the names that the servers of this machine know. Reads files, as `view` does.
    pub fn server_names(&self) -> ServerNames {
        let settings = self.settings.load_full();
        let published = settings.published.as_deref();
        let now = self.ledger.now();
        ServerNames::read(&settings.pki_places.servers, published, &self.pkis(&settings), now)
    }

    /// Returns the same `Arc` while the PKIs are unchanged.
    fn pkis(&self, settings: &PeopleSettings) -> Arc<[PkiIndex]> {
        let mut readers = self.pki_readers.lock();
        let own = readers.own.read(&settings.pki_places);
        let Some(file) = &settings.published else { return own };
        let published = readers.published.read(file);
        if published.is_empty() {
            return own;
        }

        let [last_own, last_published] = &readers.merged_from;
        if !Arc::ptr_eq(last_own, &own) || !Arc::ptr_eq(last_published, &published) {
            readers.merged = merge(&own, published.to_vec()).into();
            readers.merged_from = [own, published];
        }
        Arc::clone(&readers.merged)
    }
}

/// Prefers the indexes that the node has read itself, which are never behind. Root knows better
/// which certificates are not a client's, and what their files show, because the node may not open them.
fn merge(own: &[PkiIndex], published: Vec<PkiIndex>) -> Vec<PkiIndex> {
    let mut merged = published;
    for index in own {
        match merged.iter_mut().find(|from_root| from_root.dir == index.dir) {
            None => merged.push(index.clone()),
            Some(_) if index.doubt.is_some() => {}
            Some(from_root) => {
                let mut index = index.clone();
                let others: HashSet<_> = from_root.others.iter().collect();
                index.clients.retain(|client| !others.contains(&client.certificate.serial));
                add_file_details(&mut index.clients, &from_root.clients);
                index.allows_sharing |= from_root.allows_sharing;
                index.unindexed = std::mem::take(&mut from_root.unindexed);
                index.bypassed_by = from_root.bypassed_by.take();
                index.intermediates.append(&mut from_root.intermediates);
                index.other_names.append(&mut from_root.other_names);
                index.renewed_root = from_root.renewed_root.take().or(index.renewed_root);
                *from_root = index;
            }
        }
    }
    merged
}

fn add_file_details(clients: &mut [PkiClient], from_root: &[PkiClient]) {
    let key = |client: &PkiClient| (client.certificate.serial, client.certificate.not_after);
    let known: HashMap<_, _> = from_root.iter().map(|client| (key(client), client)).collect();
    for client in clients {
        if let Some(known) = known.get(&key(client)) {
            client.not_before = client.not_before.or(known.not_before);
            if known.older.key.is_some() {
                client.older.clone_from(&known.older);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::people::test_support::{Office, day};

    #[test]
    fn takes_the_start_of_a_certificate_from_root_if_the_node_can_read_only_the_index() {
        let (mut own, mut root) = (Office::new(), Office::new());
        root.pki_for("guest", 30, 40);
        root.pki_for("reissued", 30, 40);
        for (name, expiry) in [("guest", 40), ("reissued", 900), ("new", 40)] {
            own.pki(name, expiry, None);
        }
        own.index.clients.iter_mut().for_each(|client| client.not_before = None);

        let merged = merge(&[own.index], vec![root.index]);
        let starts: Vec<_> = merged[0].clients.iter().map(|client| client.not_before).collect();
        assert_eq!(starts, [Some(day(10)), None, None]);
    }

    #[test]
    fn time_outdates_a_summary_of_many_devices_less_often() {
        for (count, per_hour) in [(0, 60), (250, 60), (251, 30), (1_000, 15), (50_000, 6)] {
            let devices = vec![("valid", count), ("revoked", count)];
            let summary = PeopleSummary { devices, ..PeopleSummary::default() };
            let periods = (0..3_600).map(|second| summary.period(UnixSeconds::new(second)));
            assert_eq!(periods.collect::<BTreeSet<_>>().len(), per_hour, "{count}");
        }
    }
}
