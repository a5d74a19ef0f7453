//! The certificates that jeton did not issue, and who owns them. Pure.
//!
//! [`with_owners`] puts the name of each owner in the place of the certificate's own. Everything that
//! is built from the indexes afterwards, from lists to blocks, therefore follows the owner.

use std::collections::{BTreeSet, HashMap};
use std::mem;
use std::path::Path;
use std::sync::Arc;

use jeton_api::names::NamesByWords;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{DeviceId, PkiDevice, PkiSerial, State};
use jeton_openvpn::pki::{OlderDetails, PkiClient, PkiIndex};

/// Returns `pkis` with each certificate under the name of its owner, if it has one.
pub fn with_owners(mut pkis: Vec<PkiIndex>, state: &State) -> Vec<PkiIndex> {
    for pki in &mut pkis {
        let allows_sharing = pki.allows_sharing;
        for (certificate, details) in pki.certificates_mut() {
            let owner = owner(certificate, details, allows_sharing, state);
            set_owner(certificate, details, owner);
        }
    }
    pkis
}

/// Returns the user to whom `certificate` is assigned, or else to whom jeton has delivered it.
fn owner<'a>(
    certificate: &PkiDevice,
    details: &OlderDetails,
    allows_sharing: bool,
    state: &'a State,
) -> Option<&'a UserName> {
    let assigned = match &details.key {
        Some(key) => state.owners().get(key),
        None => state.owners().of_any_ca(certificate.serial, certificate.not_after).next(),
    };
    assigned.or_else(|| {
        let record = state.registry().pki_device(certificate.serial)?;
        let delivered = &record.certificate;
        // The expiry tells two PKIs apart. That of a file without a row is a second later.
        let is_same = delivered.not_after.get().abs_diff(certificate.not_after.get()) <= 1;
        // The ledger knows only the first recipient, whose block must not lock out all others.
        let may_be_shared = allows_sharing && delivered.user != *details.name(&certificate.user);
        (record.details.origin.is_some() && is_same && !may_be_shared).then_some(&delivered.user)
    })
}

/// Lists a certificate under the name of its `owner`, or else under its own.
fn set_owner(certificate: &mut PkiDevice, details: &mut OlderDetails, owner: Option<&UserName>) {
    if let Some(own_name) = details.own_name.take() {
        certificate.user = own_name;
    }
    details.own_name = owner.map(|owner| mem::replace(&mut certificate.user, owner.clone()));
}

/// Where jeton has found an older certificate.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum OlderPlace {
    /// In the index of this PKI.
    Row(Arc<Path>),
    /// In a file that the index lacks.
    File,
    Fingerprint,
}

/// One certificate that jeton did not issue.
#[derive(Clone, Debug)]
pub struct OlderCertificate {
    /// Its user is its owner, if it has one.
    pub(crate) certificate: PkiDevice,
    pub details: OlderDetails,
    pub(crate) place: OlderPlace,
    /// When its PKI revoked it; for a file without a row, the start of the epoch.
    pub(crate) revoked_at: Option<UnixSeconds>,
    /// Whether another one has its serial number, as in a copy of its PKI.
    pub(crate) may_have_copy: bool,
    /// [`PkiIndex::allows_sharing`] of its PKI.
    allows_sharing: bool,
}

impl OlderCertificate {
    /// Returns the name under which it is listed without an owner.
    pub(crate) fn own_name(&self) -> &UserName {
        self.details.name(&self.certificate.user)
    }

    pub(crate) fn device_name(&self) -> String {
        device_name(self.certificate.serial, &self.certificate.user, &self.details)
    }

    /// Returns `true` if it is neither expired nor revoked in its PKI.
    pub(crate) fn is_valid(&self, now: UnixSeconds) -> bool {
        self.revoked_at.is_none() && now < self.certificate.not_after
    }

    /// Returns the names that may show whose it is, besides its own listed name.
    fn aliases(&self) -> impl Iterator<Item = UserName> {
        let names = self.details.file_name.iter().chain(&self.details.odd_name);
        names.filter_map(|name| UserName::new(name.replace(['\\', '/'], "_")).ok())
    }
}

/// Returns the name in lists of a certificate that is listed under `user`.
pub(super) fn device_name(serial: PkiSerial, user: &UserName, details: &OlderDetails) -> String {
    if details.is_nameless() {
        return user.as_str().to_owned();
    }
    DeviceId::Pki(serial).name(user)
}

/// All older certificates, whichever users a view covers.
#[derive(Clone, Debug, Default)]
pub struct OlderCertificates {
    /// Sorted by their own names.
    all: Vec<OlderCertificate>,
    /// The positions in `all` of those without an owner.
    unassigned: BTreeSet<usize>,
    by_serial: HashMap<PkiSerial, Vec<usize>>,
    by_odd_name: HashMap<String, Vec<usize>>,
    by_alias: HashMap<UserName, Vec<usize>>,
    aliases: NamesByWords,
}

impl OlderCertificates {
    /// Collects the certificates of `pkis`. [`Self::follow_owner`] adds their owners.
    pub(super) fn new(pkis: &[PkiIndex]) -> Self {
        let mut all: Vec<_> = pkis.iter().flat_map(certificates_of).collect();
        all.sort_by(|left, right| left.own_name().cmp(right.own_name()));

        let mut found = Self::default();
        for (position, one) in all.iter().enumerate() {
            if !one.details.has_owner() {
                found.unassigned.insert(position);
            }
            found.by_serial.entry(one.certificate.serial).or_default().push(position);
            for name in one.details.odd_name.iter().chain(&one.details.tunnel_name) {
                found.by_odd_name.entry(name.clone()).or_default().push(position);
            }
            for alias in one.aliases() {
                found.by_alias.entry(alias).or_default().push(position);
            }
        }
        for one in &mut all {
            one.may_have_copy = found.positions(one.certificate.serial).count() > 1;
        }
        found.aliases.extend(found.by_alias.keys());
        Self { all, ..found }
    }

    /// Gives the certificate at `position` in [`Self::all`] the owner that it has in `state`, and
    /// returns it if that is a change. Copies the list only then, and only if a view still has it.
    pub(super) fn follow_owner<'a>(
        self: &'a mut Arc<Self>,
        position: usize,
        state: &State,
    ) -> Option<&'a OlderCertificate> {
        let OlderCertificate { certificate, details, allows_sharing, .. } =
            self.all.get(position)?;
        let owner = owner(certificate, details, *allows_sharing, state);
        if owner == details.has_owner().then_some(&certificate.user) {
            return None;
        }

        let Self { all, unassigned, .. } = Arc::make_mut(self);
        if owner.is_some() {
            unassigned.remove(&position);
        } else {
            unassigned.insert(position);
        }
        let one = all.get_mut(position)?;
        set_owner(&mut one.certificate, &mut one.details, owner);
        Some(one)
    }

    /// Returns the positions in [`Self::all`] of those with this serial number.
    pub(super) fn positions(&self, serial: PkiSerial) -> impl Iterator<Item = usize> {
        self.by_serial.get(&serial).into_iter().flatten().copied()
    }

    pub(crate) fn all(&self) -> &[OlderCertificate] {
        &self.all
    }

    /// Returns those without an owner, in any state.
    pub(crate) fn unassigned(&self) -> impl Iterator<Item = &OlderCertificate> {
        self.unassigned.iter().filter_map(|position| self.all.get(*position))
    }

    /// Returns those with `name` as their common name, tunnel name or own listed name, whoever owns them.
    pub(crate) fn called(&self, name: &str) -> impl Iterator<Item = &OlderCertificate> + use<'_> {
        let start = self.all.partition_point(|one| one.own_name().as_str() < name);
        let end = self.all.partition_point(|one| one.own_name().as_str() <= name);
        self.all.get(start..end).into_iter().flatten().chain(self.at(self.by_odd_name.get(name)))
    }

    /// Returns those with this serial number, which each PKI may have given out.
    pub(crate) fn with_serial(&self, serial: PkiSerial) -> impl Iterator<Item = &OlderCertificate> {
        self.positions(serial).filter_map(|position| self.all.get(position))
    }

    /// Returns those whose file name, or whose common name that is no user name, contains the words
    /// of `user`.
    pub(crate) fn with_alias_like(&self, user: &UserName) -> Vec<&OlderCertificate> {
        let aliases = self.aliases.containing(user.as_str()).into_iter().chain([user]);
        aliases.flat_map(|alias| self.at(self.by_alias.get(alias))).collect()
    }

    fn at<'a>(
        &'a self,
        positions: Option<&'a Vec<usize>>,
    ) -> impl Iterator<Item = &'a OlderCertificate> {
        positions.into_iter().flatten().filter_map(|position| self.all.get(*position))
    }
}

fn certificates_of(pki: &PkiIndex) -> impl Iterator<Item = OlderCertificate> {
    let listed = |client: &PkiClient, place| OlderCertificate {
        certificate: client.certificate.clone(),
        details: client.older.clone(),
        place,
        revoked_at: client.revoked_at,
        may_have_copy: false,
        allows_sharing: pki.allows_sharing,
    };
    let dir = Arc::<Path>::from(pki.dir.as_path());
    let rows = pki.clients.iter().map(move |row| listed(row, OlderPlace::Row(Arc::clone(&dir))));
    let entries = pki.fingerprints.iter().map(move |entry| listed(entry, OlderPlace::Fingerprint));
    let files = pki.unindexed.iter().map(|file| OlderCertificate {
        certificate: file.certificate.clone(),
        details: file.older.clone(),
        place: OlderPlace::File,
        revoked_at: file.was_revoked().then(UnixSeconds::default),
        may_have_copy: false,
        allows_sharing: pki.allows_sharing,
    });
    rows.chain(entries).chain(files)
}
