//! What the older certificates mean for the verdict about a user. Pure.
//!
//! No rule can tell whose `client1` is. So `out` needs an owner for each certificate that works, or
//! whose successor does.

use std::collections::HashSet;
use std::path::Path;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::DeviceId;

use super::doubt::{Doubt, Limitation, NAMES_MAX, NamedCertificate};
use super::facts::AccessFacts;
use crate::people::{Device, OlderCertificate, OlderPlace, People};

impl AccessFacts {
    /// Returns `true` if a server accepts the certificate. Without a server, its PKI decides.
    fn accepts(&self, one: &OlderCertificate, now: UnixSeconds) -> bool {
        let pki: Option<&Path> = match &one.place {
            OlderPlace::Fingerprint => return one.is_valid(now),
            OlderPlace::Row(pki) => Some(pki),
            OlderPlace::File => None,
        };
        if self.servers.is_empty() {
            return one.is_valid(now);
        }
        now < one.certificate.not_after && self.is_admitted(one.certificate.serial, pki)
    }

    /// Returns `true` if the holder of the certificate can connect: with the certificate itself, or
    /// with a successor whose holder is just as unknown.
    fn gives_access(&self, one: &OlderCertificate, people: &People) -> bool {
        self.accepts(one, people.now) || people.has_ownerless_successor(one)
    }

    /// Returns the certificates that give access and have no owner. Copies of a PKI give each only
    /// once.
    pub(crate) fn unassigned<'a>(&self, people: &'a People) -> Vec<&'a OlderCertificate> {
        let mut seen = HashSet::new();
        let working = people.older.unassigned().filter(|one| self.gives_access(one, people));
        let mut is_first =
            |one: &OlderCertificate| one.details.key.is_none_or(|it| seen.insert(it));
        working.filter(|one| !one.may_have_copy || is_first(one)).collect()
    }

    /// Returns those of [`Self::unassigned`] that `people` covers, as devices.
    pub(crate) fn unassigned_devices<'a>(&self, people: &'a People) -> Vec<&'a Device> {
        let as_device = |one: &OlderCertificate| {
            let id = DeviceId::Pki(one.certificate.serial);
            let devices = &people.user(&one.certificate.user)?.devices;
            devices.iter().find(|device| device.id == id && device.older.key == one.details.key)
        };
        self.unassigned(people).into_iter().filter_map(as_device).collect()
    }

    /// Returns the doubts about `user`, given that `unassigned` certificates work in all.
    pub(super) fn owner_doubts(
        &self,
        user: &UserName,
        people: &People,
        unassigned: usize,
    ) -> Vec<Doubt> {
        let older = &people.older;
        let works = |one: &&OlderCertificate| self.gives_access(one, people);
        let by_alias: Vec<_> = older.with_alias_like(user).into_iter().filter(works).collect();

        // The block covers those with the user's own name, and the verdict reports each that is left.
        let own = older.called(user.as_str()).filter(works).filter(|one| !one.details.has_owner());
        let own: HashSet<_> = own.map(|one| one.details.key).collect();
        let count = unassigned.saturating_sub(own.len());

        let mut doubts = Vec::new();
        let is_accepted = Limitation::Unassigned.is_among(&self.ignore);
        if count > 0 && !is_accepted {
            let names = people.names_in_pki.containing(user.as_str());
            let by_name = names.iter().flat_map(|name| older.called(name.as_str())).filter(works);
            let similar = by_name.chain(by_alias.iter().copied());
            let similar = of_others(similar.filter(|one| !one.details.has_owner()), user);
            doubts.push(Doubt::Unassigned { count, similar });
        }

        // An owner of another name was chosen on purpose, but one of the same name may not have been.
        let as_named = by_alias.into_iter().filter(|one| *one.own_name() == one.certificate.user);
        let similar =
            of_others(as_named.filter(|one| is_accepted || one.details.has_owner()), user);
        if !similar.is_empty() {
            doubts.push(Doubt::SimilarFiles { user: user.clone(), similar });
        }
        doubts
    }

    /// Returns the other users who own a working certificate with the common name `user`.
    pub(super) fn other_owners(&self, user: &UserName, people: &People) -> Vec<UserName> {
        let named = people.older.called(user.as_str()).filter(|one| self.accepts(one, people.now));
        let mut owners: Vec<_> = of_others(named, user).into_iter().map(|one| one.user).collect();
        owners.dedup();
        owners
    }
}

/// Returns the first of the `certificates` that are not listed under `user`.
fn of_others<'a>(
    certificates: impl Iterator<Item = &'a OlderCertificate>,
    user: &UserName,
) -> Vec<NamedCertificate> {
    let others =
        certificates.filter(|one| one.certificate.user != *user).map(|one| NamedCertificate {
            user: one.certificate.user.clone(),
            device: one.device_name(),
            file_name: one.details.file_name.clone(),
        });
    let mut named: Vec<_> = others.collect();
    named.sort();
    named.dedup();
    named.truncate(NAMES_MAX);
    named
}
