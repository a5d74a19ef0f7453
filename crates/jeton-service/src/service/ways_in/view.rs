//! The users together with what the servers admit.

use std::collections::BTreeMap;

use jeton_core::token::{ProfileKind, UserName, look_alike};
use jeton_core::x509::Certificate;
use jeton_ledger::{DeviceId, PkiDevice, PkiSerial};

use crate::base::api::ways_in::{UserAccess, WayIn};
use crate::people::ways_in::{AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings};
use crate::people::{Device, People, Person};
use crate::redeem::ProfileStore;

pub(crate) struct AccessView<'a> {
    pub(super) people: &'a People,
    pub(crate) facts: AccessFacts,
    /// The profiles of the users who were asked for.
    pub(super) profiles: BTreeMap<UserName, HeldProfile>,
}

impl AccessView<'_> {
    pub(crate) fn judge(&self, user: &UserName) -> UserAccess {
        self.facts.judge(&self.holdings(user))
    }

    /// Returns how the revoked device `id` of `user` can still connect.
    pub(crate) fn judge_device(&self, user: &UserName, id: DeviceId) -> Vec<WayIn> {
        self.facts.certificate_ways(&self.holdings(user), |held| Some(held) == serial(id))
    }

    fn holdings(&self, user: &UserName) -> Holdings {
        let person = self.people.user(user);
        let mut holdings = Holdings {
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

/// Returns the user with access whose name is like that of `user`, unless `user` ever had access.
pub(crate) fn meant_instead(
    people: &People,
    user: &UserName,
    serves_any_user: bool,
) -> Option<UserName> {
    let has_own_profile = |person: &Person| person.has_profile && !serves_any_user;
    if let Some(person) = people.user(user)
        && (has_own_profile(person) || person.is_bound() || !person.devices.is_empty())
    {
        return None;
    }

    let lower_case = user.as_str().to_lowercase();
    let is_similar = |name: &UserName| {
        name != user && (name.as_str().to_lowercase() == lower_case || look_alike(name, user))
    };
    let can_connect = |person: &Person| {
        let can_download =
            has_own_profile(person) || person.is_bound() || person.live_links().next().is_some();
        person.working_devices().next().is_some() || (can_download && person.has_access(people.now))
    };
    let meant = people.users().find(|person| is_similar(&person.name) && can_connect(person));
    meant.map(|person| person.name.clone())
}

/// Returns what all downloads of `user` have in common. This blocks.
pub(super) fn read_profile(store: &ProfileStore, user: &UserName) -> Option<HeldProfile> {
    if store.serves_any_user() {
        return None;
    }

    let mut held = None;
    for kind in ProfileKind::ALL {
        let Ok(profile) = store.load(user, kind) else { continue };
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
