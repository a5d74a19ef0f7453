//! Which device replaces which, as lists and verdicts name them. Pure.

use jeton_api::json::people::Predecessor;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceId, Note, State};
use jeton_openvpn::pki::PkiIndex;

use super::device::{Device, Successor};
use super::older::{OlderCertificate, OlderCertificates, with_owners};
use super::view::People;

/// Follows the ledger's chains of renewals, whichever users a view covers.
#[derive(Clone, Copy)]
pub(super) struct RenewalChains<'a> {
    pub(super) state: &'a State,
    pub(super) older: &'a OlderCertificates,
    pub(super) now: UnixSeconds,
}

impl<'a> RenewalChains<'a> {
    /// Returns the device whose renewal link has delivered `device`, whoever owns it by now.
    pub(super) fn predecessor(self, device: &Device) -> Option<Predecessor> {
        let id = self.first_predecessor(device)?;
        let name = id.name(self.state.user_of(id)?);
        Some(Predecessor { name, common_name: self.other_name(id).map(str::to_owned) })
    }

    /// Returns the label or the common name of the nearest predecessor of `device` that has one.
    pub(super) fn inherited_label(self, device: &Device) -> Option<Note> {
        let mut id = self.first_predecessor(device)?;
        // A PKI may deliver an earlier certificate again, which closes a circle.
        let mut seen = vec![device.id];
        // The label of another user's device means nothing to this user, and may be private.
        while self.state.user_of(id).is_none_or(|user| *user == device.user) {
            let label = self.state.registry().device(id).map(|details| &details.label);
            if let Some(label) = label.filter(|label| !label.is_empty()) {
                return Some(label.clone());
            }
            if let Some(name) = self.other_name(id) {
                return Note::new(name).ok();
            }
            seen.push(id);
            id = self.state.successions().predecessors(id).find(|old| !seen.contains(old))?;
        }
        None
    }

    fn first_predecessor(self, device: &Device) -> Option<DeviceId> {
        // A certificate of another PKI may have the serial number of one that jeton has delivered.
        self.state.successions().predecessors(device.id).find(|_| device.is_from_jeton())
    }

    /// Returns the common name of the older certificate `id`, unless that is the name of its user.
    fn other_name(self, id: DeviceId) -> Option<&'a str> {
        let DeviceId::Pki(serial) = id else { return None };
        let user = self.state.user_of(id)?;
        let listed = self.older.with_serial(serial).find(|one| one.certificate.user == *user)?;
        Some(listed.details.common_name(user)).filter(|name| *name != user.as_str())
    }

    /// Returns the successors of `device`.
    pub(super) fn successors(self, device: &Device) -> Vec<Successor> {
        if device.details.replaced_at.is_none() {
            return Vec::new();
        }
        self.successors_of(device.id, device.older.name(&device.user))
    }

    /// Returns the successors of the certificate `old`, which is listed under `own_name` while it has
    /// no owner.
    fn successors_of(self, old: DeviceId, own_name: &UserName) -> Vec<Successor> {
        if !self.state.has_unknown_successor(old) {
            let recorded = self.state.successions().descendants(old).into_iter();
            return recorded
                .filter_map(|id| self.working(id, self.state.user_of(id)?, true))
                .collect();
        }

        // An upgrade finds a successor only by its time, so it misses one that shares its minute
        // with another download. The renewal link was for the certificate's own name.
        let issued = self.state.downloads().of_user(own_name).map(|it| DeviceId::Jeton(it.id));
        let namesakes = self.older.called(own_name.as_str());
        let namesakes = namesakes.filter(|one| one.certificate.user == *own_name);
        let possible = issued.chain(namesakes.map(|one| DeviceId::Pki(one.certificate.serial)));
        possible
            .filter(|id| *id != old)
            .filter_map(|id| self.working(id, own_name, false))
            .collect()
    }

    /// Returns the device `id` of `user` as a successor, unless it is revoked or has expired.
    fn working(self, id: DeviceId, user: &UserName, is_certain: bool) -> Option<Successor> {
        let (expires_at, is_revoked) = match id {
            DeviceId::Jeton(id) => {
                let record = self.state.downloads().get(id)?;
                (record.not_after, record.ended_at.is_some())
            }
            DeviceId::Pki(serial) => {
                let listed =
                    self.older.with_serial(serial).filter(|it| it.certificate.user == *user);
                if let Some(one) = listed.max_by_key(|one| one.is_valid(self.now)) {
                    (one.certificate.not_after, one.revoked_at.is_some())
                } else {
                    // Only the ledger has an export, or a certificate from the PKI of another node.
                    let record = self.state.registry().pki_device(serial)?;
                    (record.certificate.not_after, record.revocation.is_some())
                }
            }
        };
        (!is_revoked && self.now < expires_at).then(|| Successor {
            device: id.name(user),
            user: user.clone(),
            id,
            expires_at,
            is_certain,
        })
    }

    /// Returns the successors of the older certificate `one`, if it has no owner. Nobody has said who
    /// holds them either, so they keep it in need of an owner after its own end.
    pub(super) fn ownerless_successors(self, one: &OlderCertificate) -> Vec<Successor> {
        let (id, name) = (DeviceId::Pki(one.certificate.serial), &one.certificate.user);
        // A certificate of another PKI may have the serial number of one that was renewed.
        if one.details.has_owner() || self.state.user_of(id) != Some(name) {
            return Vec::new();
        }
        let mut successors = self.successors_of(id, name);
        // A successor from the PKI may have been assigned by itself.
        successors.retain(|new| new.user == *name);
        successors
    }
}

/// Returns how many certificates in `pkis` have no owner, and are valid at `now` or have a successor.
pub fn count_unassigned(pkis: &[PkiIndex], state: &State, now: UnixSeconds) -> usize {
    let older = &OlderCertificates::new(&with_owners(pkis.to_vec(), state));
    let chains = RenewalChains { state, older, now };
    let unassigned = older.unassigned();
    unassigned
        .filter(|one| one.is_valid(now) || !chains.ownerless_successors(one).is_empty())
        .count()
}

impl Device {
    /// Returns the successors that a block of `owner` would miss. They come from a renewal before the
    /// certificate was assigned, or before its owner was corrected.
    pub fn stray_successors(&self, owner: &UserName) -> impl Iterator<Item = &Successor> {
        self.successors.iter().filter(move |new| new.user != *owner)
    }

    /// Returns the names of the devices that are known to be successors.
    pub fn replaced_by(&self) -> Vec<String> {
        let certain = self.successors.iter().filter(|new| new.is_certain);
        certain.map(|new| new.device.clone()).collect()
    }

    /// Returns those of [`Self::replaced_by`] that belong to the same user, who may see no others.
    pub fn own_successors(&self) -> Vec<String> {
        let own = self.successors.iter().filter(|new| new.is_certain && new.user == self.user);
        own.map(|new| new.device.clone()).collect()
    }
}

impl People {
    /// Returns `true` if `one` has no owner, and lives on in a successor under its own name.
    pub(crate) fn has_ownerless_successor(&self, one: &OlderCertificate) -> bool {
        let chains = RenewalChains { state: &self.state, older: &self.older, now: self.now };
        !chains.ownerless_successors(one).is_empty()
    }

    /// Returns the devices of other users that have replaced a certificate of `user`.
    pub(crate) fn stray_successors(&self, user: &UserName) -> Vec<&Successor> {
        let devices = self.user(user).into_iter().flat_map(|person| &person.devices);
        let mut strays: Vec<_> = devices.flat_map(|it| it.stray_successors(user)).collect();
        // Several certificates may lead to one device, and one of them may do so for certain.
        strays.sort_by_key(|new| (&new.device, !new.is_certain));
        strays.dedup_by_key(|new| &new.device);
        strays
    }

    /// Returns the names of the stray successors of `user` that would still work at `until`.
    pub fn strays_outlasting(&self, user: &UserName, until: UnixSeconds) -> Vec<String> {
        let outlasts = |new: &&Successor| {
            let own_end = self.state.registry().access_until(&new.user);
            until < new.expires_at && own_end.is_none_or(|end| until < end)
        };
        let strays = self.stray_successors(user).into_iter();
        strays.filter(outlasts).map(|new| new.device.clone()).collect()
    }
}
