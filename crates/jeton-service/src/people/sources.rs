//! Collects what a node knows about users, and builds the view from it.

use std::cell::RefCell;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use jeton_core::profile::ProfileError;
use jeton_core::token::UserName;
use jeton_ledger::{DeviceOrigin, Ledger, ProfileChange};
use jeton_openvpn::findings::{PublishedPkis, ServerNames, VpnFinding};
use jeton_openvpn::pki::PkiIndex;
use jeton_openvpn::pki::reader::{PkiPlaces, PkiReader};
use parking_lot::Mutex;

use super::connections::ConnectionTable;
use crate::base::activity::Activity;
use crate::people::{Evidence, People, ViewScope};
use crate::redeem::ProfileStore;

/// The sources of the view of users and devices.
#[derive(Debug)]
pub struct PeopleSources {
    profiles: Arc<ProfileStore>,
    ledger: Arc<dyn Ledger>,
    activity: Arc<Activity>,
    pki_reader: Mutex<PkiReader>,
    published: Mutex<PublishedPkis>,
    pub settings: ArcSwap<PeopleSettings>,
    pub connections: ConnectionTable,
    /// The result of the node's last periodic look at the view.
    pub summary: ArcSwap<PeopleSummary>,
}

/// What the view needs of the configuration and of the servers.
#[derive(Debug, Default)]
pub struct PeopleSettings {
    pub pki_places: PkiPlaces,
    /// The file in which root publishes the PKIs for the service.
    pub published: Option<PathBuf>,
    pub(crate) has_plain_names: bool,
    /// Whether each user's profile is a file of its own, with its own addresses and keys.
    pub(crate) has_profile_files: bool,
    /// Whether it is certain that no server accepts a `tls-auth` or `tls-crypt` key.
    pub(crate) requires_tls_crypt_v2: bool,
    /// The names of the findings to leave out.
    pub ignore: Vec<String>,
}

/// What the findings and the metrics take from the view.
#[derive(Debug, Default)]
pub struct PeopleSummary {
    pub findings: Vec<VpnFinding>,
    /// The number of devices in each state.
    pub devices: Vec<(&'static str, usize)>,
    pub(crate) devices_due: usize,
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
            pki_reader: Mutex::default(),
            published: Mutex::default(),
            settings: ArcSwap::default(),
            connections: ConnectionTable::default(),
            summary: ArcSwap::default(),
        }
    }

    /// Builds the view. Reads files, so it must not run on an asynchronous task.
    ///
    /// Only [`ViewScope::Everything`] lists the source of profiles, and so can fail.
    pub(crate) fn view(&self, scope: ViewScope) -> Result<People, ProfileError> {
        let settings = self.settings.load_full();
        let profile_users = match scope {
            ViewScope::Everything => self.profiles.users()?,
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
            pkis: &self.pkis(&settings),
            now: self.ledger.now(),
            scope,
            state: &self.ledger.copy().state,
            clients: &self.connections.names(),
            profile_users: &profile_users,
            serves_any_user: self.profiles.serves_any_user(),
            has_plain_names: settings.has_plain_names,
            profile_change: &profile_change,
            saved_sighting: &|record| self.activity.last_seen.get(record),
        }))
    }

    /// Returns the names that the servers of this machine know. Reads files, as `view` does.
    pub(crate) fn server_names(&self) -> ServerNames {
        let settings = self.settings.load_full();
        let published = settings.published.as_deref();
        let now = self.ledger.now();
        ServerNames::read(&settings.pki_places.servers, published, &self.pkis(&settings), now)
    }

    fn pkis(&self, settings: &PeopleSettings) -> Arc<[PkiIndex]> {
        let own = self.pki_reader.lock().read(&settings.pki_places);
        let Some(file) = &settings.published else { return own };
        let published = self.published.lock().read(file);
        if published.is_empty() { own } else { merge(&own, published).into() }
    }
}

/// Prefers the indexes that the node has read itself, which are never behind. Root knows better
/// which certificates are not a client's, because the node may not open them.
fn merge(own: &[PkiIndex], published: Vec<PkiIndex>) -> Vec<PkiIndex> {
    let mut merged = published;
    for index in own {
        match merged.iter_mut().find(|from_root| from_root.dir == index.dir) {
            None => merged.push(index.clone()),
            Some(_) if index.doubt.is_some() => {}
            Some(from_root) => {
                let mut index = index.clone();
                index
                    .clients
                    .retain(|client| !from_root.others.contains(&client.certificate.serial));
                index.unindexed = std::mem::take(&mut from_root.unindexed);
                index.other_names.append(&mut from_root.other_names);
                *from_root = index;
            }
        }
    }
    merged
}
