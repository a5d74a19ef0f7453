//! The users together with what the servers admit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use jeton_core::profile::ProfileError;
use jeton_core::token::{ProfileKind, UserName};
use jeton_core::x509::Certificate;
use jeton_ledger::{DeviceId, DownloadRecord, NodeId, PkiDevice, PkiSerial};
use tokio::task::spawn_blocking;

use crate::access::decide::verdict::{JudgedUser, NO_SERVER};
use crate::access::decide::{AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings};
use crate::api::servers::node_beside;
use crate::api::ways_in::{UserAccess, WayIn};
use crate::names::NameIndex;
use crate::people::connections::ServerTunnels;
use crate::people::{Device, People};
use crate::redeem::ProfileStore;
use crate::service::{Service, ServiceError};

pub(crate) struct AccessView<'a> {
    pub(super) people: &'a People,
    pub(crate) facts: AccessFacts,
    /// Whether this machine has no VPN server, and another node speaks for one. What this node
    /// concludes from the lack of a server then does not count.
    pub(super) is_relayed: bool,
    /// The profiles of the users who were asked for.
    pub(super) profiles: BTreeMap<UserName, HeldProfile>,
}

impl Service {
    /// Reads what the servers admit, and the profiles of `users`. The nodes in `covered` speak for
    /// their own servers.
    pub(super) async fn access_view<'a>(
        &self,
        people: &'a People,
        users: Vec<UserName>,
        covered: &BTreeSet<NodeId>,
    ) -> Result<AccessView<'a>, ServiceError> {
        let sources = Arc::clone(&self.access_sources);
        let store = Arc::clone(&self.redeemer.profiles);
        let now = people.now;
        let (mut facts, profiles) = spawn_blocking(move || {
            let with_profile = |user| read_profile(&store, &user).map(|profile| (user, profile));
            (sources.read(now), users.into_iter().filter_map(with_profile).collect())
        })
        .await?;

        facts.assign_pkis(&people.pki_dirs);
        facts.can_revoke_downloads = self.redeemer.profiles.has_download_keys();
        facts.knows_pki = !people.pki_dirs.is_empty() && people.pki_doubts.is_empty();
        facts.blind_spots.extend(people.pki_doubts.iter().cloned());
        if !self.known_witnesses().is_empty() {
            facts.blind_spots.retain(|blind_spot| blind_spot != NO_SERVER);
        }
        let is_unseen = |name: &String| node_beside(name).is_none_or(|id| !covered.contains(&id));
        for name in self.coordinator.servers_elsewhere().into_iter().filter(is_unseen) {
            facts.blind_spots.push(format!(
                "{name} is on another machine, where jeton sees neither the PKI's CRL nor how \
                 clients log in"
            ));
        }
        let is_relayed = !covered.is_empty() && !self.access_sources.is_beside_server();
        Ok(AccessView { people, facts, is_relayed, profiles })
    }

    /// Returns a doubt if a server has listed `user` as the common name of a certificate that jeton
    /// does not know. `lists` show how the servers name their tunnels.
    pub(super) fn unknown_certificate_doubt(
        &self,
        view: &AccessView<'_>,
        lists: &[ServerTunnels],
        user: &UserName,
    ) -> Option<String> {
        let name = user.as_str();
        let was_listed = self.people_sources.connections.names().last_listed.contains_key(name);
        let is_common_name = lists.iter().all(|list| list.naming.is_exact(name));
        if !was_listed || !is_common_name || view.people.has_plain_certificate(user) {
            return None;
        }
        view.facts.unknown_certificate_doubt(&view.holdings(user))
    }
}

impl AccessView<'_> {
    pub(crate) fn judge(&self, user: &UserName) -> UserAccess {
        self.facts.judge(&self.holdings(user))
    }

    /// Returns how the revoked device `id` of `user` can still connect.
    pub(crate) fn judge_device(&self, user: &UserName, id: DeviceId) -> Vec<WayIn> {
        self.facts.certificate_ways(&self.holdings(user), |held| Some(held) == serial(id))
    }

    /// Returns how the revoked devices with these `records` can still connect.
    pub(super) fn judge_downloads(&self, records: &[&DownloadRecord]) -> Vec<WayIn> {
        let Some(first) = records.first() else { return Vec::new() };
        let held = |record: &&DownloadRecord| {
            let serial = serial(DeviceId::Jeton(record.id))?;
            Some(HeldDevice { name: record.common_name(), serial, created_at: record.made_at })
        };
        let devices = records.iter().filter_map(held).collect();
        let holdings = Holdings { devices, certificates: Vec::new(), ..self.holdings(&first.user) };
        self.facts.certificate_ways(&holdings, |_| true)
    }

    pub(super) fn shared_profile_doubt(&self, user: &UserName) -> Option<String> {
        self.facts.shared_profile_doubt(&self.holdings(user))
    }

    fn holdings(&self, user: &UserName) -> Holdings {
        let person = self.people.user(user);
        let unindexed = self.people.unindexed.iter().filter(|it| it.certificate.user == *user);
        let mut holdings = Holdings {
            unindexed: unindexed.cloned().collect(),
            user: user.clone(),
            devices: Vec::new(),
            certificates: Vec::new(),
            profile: self.profiles.get(user).cloned(),
            is_password_closed: person.is_some_and(|person| person.settings.closed_elsewhere),
        };

        for device in unexpired_devices(self.people, user) {
            let Some(serial) = serial(device.id) else { continue };
            if let Some(created_at) = device.created_at {
                holdings.devices.push(HeldDevice { name: device.name(), serial, created_at });
                continue;
            }
            holdings.certificates.push(HeldCertificate {
                serial,
                pki: device.pki_dir.as_deref().map(ToOwned::to_owned),
                is_revoked: device.revoked_at.is_some(),
                is_requested: device.revocation_request.is_some(),
            });
        }
        holdings
    }
}

fn serial(id: DeviceId) -> Option<PkiSerial> {
    match id {
        DeviceId::Jeton(download) => PkiSerial::from_bytes(&download.serial()),
        DeviceId::Pki(serial) => Some(serial),
    }
}

fn unexpired_devices<'a>(people: &'a People, user: &UserName) -> Vec<&'a Device> {
    let devices = people.user(user).into_iter().flat_map(|person| &person.devices);
    devices.filter(|device| people.now < device.expires_at).collect()
}

/// Returns the certificates of `user` for which a revocation in the PKI is recorded. Revoked
/// certificates are among them, because their revocation may not have reached the CRL.
pub(crate) fn pki_certificates(people: &People, user: &UserName) -> Vec<PkiDevice> {
    unexpired_devices(people, user).into_iter().filter_map(Device::pki_certificate).collect()
}

/// Finds the other users who may be the same person as a blocked user.
pub(super) struct OtherNames<'a> {
    people: &'a People,
    index: OnceLock<NameIndex>,
}

impl<'a> OtherNames<'a> {
    pub(super) const fn new(people: &'a People) -> Self {
        Self { people, index: OnceLock::new() }
    }

    pub(super) fn judged_user(&self, user: &UserName) -> JudgedUser {
        let index = self.index.get_or_init(|| {
            let users = self.people.users().map(|it| (&it.name, it.settings.email.as_ref()));
            let files = self.people.unindexed.iter().map(|it| (&it.certificate.user, None));
            NameIndex::new(users.chain(files))
        });
        let related = index.related(user.as_str()).into_iter().map(|other| other.user);
        let person = self.people.user(user);
        let mut judged = JudgedUser {
            is_past_last_day: person.is_some_and(|it| it.must_be_out() && !it.is_blocked),
            is_known: self.people.knows(user),
            related: related.filter(|other| self.can_connect(other)).cloned().collect(),
            ..JudgedUser::new(user.clone())
        };
        if !judged.is_known {
            judged.near = index.near(user.as_str()).into_iter().cloned().collect();
        }
        judged
    }

    fn can_connect(&self, user: &UserName) -> bool {
        let has_file = self.people.has_unindexed_file(user);
        let Some(person) = self.people.user(user) else { return has_file };
        let can_download = self.people.has_own_profile(person)
            || person.is_bound()
            || person.live_links().next().is_some();
        person.working_devices().next().is_some()
            || has_file
            || (can_download && person.has_access(self.people.now))
    }
}

/// Returns what all downloads of `user` have in common. This blocks.
pub(super) fn read_profile(store: &ProfileStore, user: &UserName) -> Option<HeldProfile> {
    if store.serves_any_user() {
        return None;
    }

    let mut held = None;
    for kind in ProfileKind::ALL {
        let profile = match store.load(user, kind) {
            Ok(profile) => profile,
            Err(
                ProfileError::CertificateRevoked { .. } | ProfileError::CertificateExpired { .. },
            ) => {
                held.get_or_insert(HeldProfile::Withdrawn);
                continue;
            }
            Err(_) => continue,
        };
        if let Some((_, block)) = profile.text().rsplit_once("<cert>")
            && let Some(Ok(certificate)) = Certificate::parse_pem(block.as_bytes()).next()
            && let Some(serial) = PkiSerial::from_bytes(certificate.serial())
        {
            return Some(HeldProfile::Certificate {
                serial,
                fingerprint: certificate.fingerprint(),
            });
        }
        held = Some(HeldProfile::Opaque);
    }
    held
}
