//! The users and the ledger, together with what the servers' files admit. Pure.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};

use jeton_api::json::ways_in::WayIn;
use jeton_api::names::{KnownUsers, NameIndex, NameQuestion, NameSource, ResolvedName};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{
    DeviceId, DownloadRecord, PkiDevice, PkiSerial, RegistryChange, RevocationCause, State,
};

use super::doubt::Doubt;
use super::facts::{AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings};
use super::reasons::Reasons;
use super::verdict::JudgedUser;
use crate::people::connections::ServerTunnels;
use crate::people::{ClientNames, Device, OlderPlace, People, Successor};

/// For how many seconds a block counts as recent, so that its doubts are shown.
const RECENT_S: u64 = 86_400;

/// The evidence that needs no answer of a running server.
pub(crate) struct FileEvidence<'a> {
    pub(crate) people: &'a People,
    pub(crate) state: State,
    pub(crate) facts: AccessFacts,
    /// Whether this machine has no VPN server, and another node speaks for one. What this node
    /// concludes from the lack of a server then does not count.
    pub(crate) is_relayed: bool,
    /// The profiles of the users who were asked for.
    pub(crate) profiles: BTreeMap<UserName, HeldProfile>,
    pub(crate) clients: Arc<ClientNames>,
    /// When `profiles.common_name` stopped being the user's name, if this node has seen that.
    pub(crate) plain_names_until: Option<UnixSeconds>,
}

impl FileEvidence<'_> {
    /// Returns how the revoked device `id` of `user` can still connect.
    pub(super) fn device_ways(&self, user: &UserName, id: DeviceId) -> Vec<WayIn> {
        self.device_reasons(user, id).open_ways
    }

    /// Returns why the revoked device `id` of `user` is not out, as far as the files show.
    pub(super) fn device_reasons(&self, user: &UserName, id: DeviceId) -> Reasons {
        self.facts.judge_certificates(&self.holdings(user), |held| Some(held) == serial(id))
    }

    /// Returns the same for the revoked devices with these `records`.
    pub(super) fn download_reasons(&self, records: &[&DownloadRecord]) -> Reasons {
        let Some(first) = records.first() else {
            return Reasons { doubts: self.facts.general_doubts().collect(), ..Reasons::default() };
        };
        let mut holdings = Holdings::new(first.user.clone());
        for record in records {
            self.add_device(&mut holdings, &Device::issued(record, &self.state));
        }
        self.facts.judge_certificates(&holdings, |_| true)
    }

    /// Returns a doubt for each older profile of `user` that may be on one of the `revoked` devices.
    pub(super) fn older_profile_doubts(&self, user: &UserName, revoked: &[DeviceId]) -> Vec<Doubt> {
        let Some(person) = self.people.user(user) else { return Vec::new() };
        // What is older than one of the devices is also older than the newest of them.
        let lost = person.devices.iter().filter(|it| revoked.contains(&it.id) && !it.is_replaced());
        let Some(newest) = lost.max_by_key(|device| device.created_at) else { return Vec::new() };

        let mut doubts = Vec::new();
        for device in person.older_profiles(newest) {
            // jeton never learns that an appliance has revoked a certificate, so a recorded
            // revocation is all that the command in the doubt could achieve.
            let is_handled = self.facts.has_appliance && device.revocation_request.is_some();
            if !is_handled && !self.facts.has_discarded_root(device, &self.state) {
                doubts.push(Doubt::OlderProfile {
                    is_from_pki: !device.is_from_jeton(),
                    device: device.name(),
                    label: device.shown_label().to_string(),
                    last_seen: device.last_seen.time(),
                });
            }
        }
        doubts
    }

    /// Returns a doubt for each device that has replaced a certificate of `user` under another name.
    pub(super) fn successor_doubts(&self, user: &UserName) -> impl Iterator<Item = Doubt> {
        self.people.stray_successors(user).into_iter().map(|new| Doubt::StraySuccessor {
            user: user.clone(),
            device: new.device.clone(),
            is_from_pki: new.is_from_pki(),
            is_certain: new.is_certain,
        })
    }

    /// Returns the devices that have replaced the `revoked` devices of `user`, and still work.
    pub(super) fn successors(&self, user: &UserName, revoked: &[DeviceId]) -> Vec<Successor> {
        let devices = self.people.user(user).into_iter().flat_map(|person| &person.devices);
        let revoked = devices.filter(|device| revoked.contains(&device.id));
        let mut successors: Vec<_> = revoked.flat_map(|it| it.successors.clone()).collect();
        successors.sort_by(|left, right| left.device.cmp(&right.device));
        successors.dedup();
        successors
    }

    /// Returns a doubt if a server has listed `user` as the common name of a certificate that jeton
    /// does not know. `lists` show how the servers name their tunnels.
    pub(super) fn unknown_certificate_doubt(
        &self,
        user: &UserName,
        lists: &[ServerTunnels],
    ) -> Option<Doubt> {
        let name = user.as_str();
        let was_listed = self.clients.last_listed.contains_key(name);
        let is_common_name = lists.iter().all(|list| list.naming.is_exact(name));
        let is_known = self.people.has_plain_certificate(user) || self.has_plain_device(user);
        if !was_listed || !is_common_name || is_known {
            return None;
        }
        self.facts.unknown_certificate_doubt(&self.holdings(user))
    }

    /// Returns `true` if a device from jeton may have the name of `user` as its common name.
    pub(super) fn has_plain_device(&self, user: &UserName) -> bool {
        let devices = self.people.user(user).into_iter().flat_map(|person| &person.devices);
        let mut created = devices.filter_map(|device| device.created_at);
        self.people.has_plain_names || created.any(|at| Some(at) <= self.plain_names_until)
    }

    pub(super) fn holdings(&self, user: &UserName) -> Holdings {
        let person = self.people.user(user);
        let unindexed = self.people.unindexed.iter().filter(|it| it.certificate.user == *user);
        let mut holdings = Holdings {
            unindexed: unindexed.cloned().collect(),
            profile: self.profiles.get(user).cloned(),
            is_password_closed: person.is_some_and(|person| person.settings.closed_elsewhere),
            ..Holdings::new(user.clone())
        };
        for device in unexpired_devices(self.people, user).iter().filter(|it| !it.is_unindexed) {
            self.add_device(&mut holdings, device);
        }
        holdings
    }

    fn add_device(&self, holdings: &mut Holdings, device: &Device) {
        let Some(serial) = serial(device.id) else { return };
        if self.facts.has_discarded_root(device, &self.state) {
            holdings.discarded.push(serial);
        } else if device.is_fingerprint {
            holdings.fingerprints.extend(device.older.key);
        } else if let Some(created_at) = device.created_at {
            holdings.devices.push(HeldDevice { name: device.name(), serial, created_at });
        } else {
            let place = device.pki_dir.clone().map(OlderPlace::Row);
            let mut namesakes = self.people.older.called(device.older.name(&device.user).as_str());
            let has_namesake = namesakes.any(|other| {
                other.certificate.user != device.user
                    && other.is_valid(self.people.now)
                    && Some(&other.place) == place.as_ref()
            });
            holdings.certificates.push(HeldCertificate {
                serial,
                not_after: device.expires_at,
                pki: device.pki_dir.as_deref().map(ToOwned::to_owned),
                is_revoked: device.revoked_at.is_some(),
                is_requested: device.revocation_request.is_some(),
                older: device.older.clone(),
                has_namesake,
            });
        }
    }
}

/// Returns `true` if devices of `user` were revoked within the last day.
pub(crate) fn is_recently_revoked(state: &State, user: &UserName, now: UnixSeconds) -> bool {
    state.access().revoked_at(user).is_some_and(|at| now < at.plus(RECENT_S))
}

fn serial(id: DeviceId) -> Option<PkiSerial> {
    match id {
        DeviceId::Jeton(download) => PkiSerial::from_bytes(&download.serial()),
        DeviceId::Pki(serial) => Some(serial),
    }
}

pub(super) fn unexpired_devices<'a>(people: &'a People, user: &UserName) -> Vec<&'a Device> {
    let devices = people.user(user).into_iter().flat_map(|person| &person.devices);
    devices.filter(|device| people.now < device.expires_at).collect()
}

/// Returns the certificates of `user` for which a revocation in the PKI is recorded. Revoked
/// certificates are among them, because their revocation may not have reached the CRL.
pub(crate) fn pki_certificates(people: &People, user: &UserName) -> Vec<PkiDevice> {
    unexpired_devices(people, user).into_iter().filter_map(Device::pki_certificate).collect()
}

/// Returns the revocations in the PKI that a block of `user` records.
pub(crate) fn requests_of_block(people: &People, user: &UserName) -> Vec<RegistryChange> {
    let cause = RevocationCause::Block;
    let certificates = pki_certificates(people, user).into_iter();
    certificates.map(|certificate| RegistryChange::RevokeInPki { certificate, cause }).collect()
}

/// Finds the other users who may be the same person as a blocked user.
pub(crate) struct OtherNames<'a> {
    people: &'a People,
    index: OnceLock<NameIndex>,
    known: OnceLock<KnownUsers>,
    /// How many older certificates work without an owner.
    unassigned: OnceLock<usize>,
    /// The users with access, by the mailbox of their stored address.
    by_mailbox: OnceLock<HashMap<String, Vec<&'a UserName>>>,
}

impl<'a> OtherNames<'a> {
    pub(crate) const fn new(people: &'a People) -> Self {
        Self {
            people,
            index: OnceLock::new(),
            known: OnceLock::new(),
            unassigned: OnceLock::new(),
            by_mailbox: OnceLock::new(),
        }
    }

    /// Returns the doubts about the older certificates that may be those of `user`.
    pub(super) fn owner_doubts(&self, user: &UserName, facts: &AccessFacts) -> Vec<Doubt> {
        let unassigned = self.unassigned.get_or_init(|| facts.unassigned(self.people).len());
        facts.owner_doubts(user, self.people, *unassigned)
    }

    /// Returns a doubt if exactly one other user with access has the address of `judged`, as after a
    /// change of login. A mailbox that several others share, such as that of routers, means nothing.
    pub(super) fn same_address_doubt(&self, judged: &JudgedUser) -> Option<Doubt> {
        let address = self.people.user(&judged.name)?.settings.email.as_ref()?;
        let sharing = self.by_mailbox().get(&address.mailbox())?;
        let mut others = sharing.iter().filter(|other| ***other != judged.name);
        let other = *others.next()?;
        // The verdict already asks about a related name.
        (others.next().is_none() && !judged.related.contains(other))
            .then(|| Doubt::SameAddress { user: judged.name.clone(), other: other.clone() })
    }

    fn by_mailbox(&self) -> &HashMap<String, Vec<&'a UserName>> {
        self.by_mailbox.get_or_init(|| {
            let mut users = HashMap::<_, Vec<_>>::new();
            for person in self.people.users().filter(|person| self.people.can_connect(person)) {
                if let Some(address) = &person.settings.email {
                    users.entry(address.mailbox()).or_default().push(&person.name);
                }
            }
            users
        })
    }

    pub(super) fn judged_user(&self, user: &UserName) -> JudgedUser {
        let person = self.people.user(user);
        let mut judged = JudgedUser {
            is_past_last_day: person.is_some_and(|it| it.must_be_out() && !it.is_blocked),
            is_known: self.people.knows(user),
            related: self.related_with_access(user),
            older_certificates: self.older_certificates(user),
            ..JudgedUser::new(user.clone())
        };
        if !judged.is_known {
            let resolved = self.resolve(user);
            judged.near = resolved.near.iter().map(|near| near.user.clone()).collect();
            judged.mistyped = resolved.near_with_access().next().map(|near| near.user.clone());
        }
        judged
    }

    /// Returns whom `user` means as the name in a request.
    pub(crate) fn resolve(&self, user: &UserName) -> ResolvedName {
        let known = self.known.get_or_init(|| self.people.known_users());
        known.resolve(user, NameQuestion::to_end(NameSource::Program))
    }

    fn related_with_access(&self, user: &UserName) -> Vec<UserName> {
        let related = self.index().related(user.as_str()).into_iter().map(|other| other.user);
        related.filter(|other| self.can_connect(other)).cloned().collect()
    }

    fn index(&self) -> &NameIndex {
        self.index.get_or_init(|| self.people.name_index())
    }

    /// Returns the names that contain the words of `user`, have a working certificate of the PKI, and
    /// have nothing from jeton.
    fn older_certificates(&self, user: &UserName) -> Vec<UserName> {
        let names = self.people.names_in_pki.containing(user.as_str()).into_iter();
        names
            .filter_map(|name| self.people.user(name))
            .filter(|person| person.is_only_in_pki() && !person.is_placeholder())
            .filter(|person| person.working_devices().next().is_some())
            .map(|person| person.name.clone())
            .collect()
    }

    fn can_connect(&self, user: &UserName) -> bool {
        self.people.user(user).is_some_and(|person| self.people.can_connect(person))
    }
}
