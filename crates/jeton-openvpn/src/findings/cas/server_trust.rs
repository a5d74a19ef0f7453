//! The CAs that one server trusts, each with its kind, its PKI and its CRLs. Pure.
//!
//! Verdicts, lists and findings ask this type which certificates a server refuses. [`CaCrls`] decides
//! between several CRLs of one CA, also for the code that writes them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::profile::RevokedEntry;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CLIENT_AUTH, CaCrls, Certificate, Crl, PkiSerial};

use super::retired::RetiredCas;
use super::roots::may_have_signed;
use crate::findings::reading::access_files::EasyRsaRecipe;
use crate::findings::reading::missing_rows::MissingRows;

/// The length in bytes from which a serial number counts as random, so that no two CAs share it.
const RANDOM_SERIAL_LEN: usize = 8;

/// What one server trusts.
#[derive(Clone, Debug, Default)]
pub struct ServerTrust {
    pub cas: Vec<TrustedCa>,
    /// The CRLs in the server's files.
    pub(in crate::findings) crls: Vec<Crl>,
    /// The CRLs that have left those files, and that the process may still prefer.
    pub(in crate::findings) replaced_crls: Vec<Crl>,
    /// The certificates of jeton's present and former CAs, and of the CAs above them.
    pub(in crate::findings) own_chains: Vec<Certificate>,
    pub(in crate::findings) retired: RetiredCas,
    /// The revoked certificates that another CRL in the server's file will admit again.
    pub(in crate::findings) lapsing: BTreeSet<PkiSerial>,
    pub(in crate::findings) now: UnixSeconds,
}

/// One CA, which is one key.
#[derive(Clone, Debug)]
pub struct TrustedCa {
    /// What a message calls it.
    pub name: String,
    pub kind: CaKind,
    /// The server's copies of its certificate, or else the certificate that clients send. It is empty
    /// if jeton has neither.
    pub certificates: Vec<Certificate>,
    /// The certificates that the server certainly refuses. It is empty for jeton's present and former
    /// CAs, whose revocations the ledger has.
    pub revoked: BTreeSet<PkiSerial>,
}

/// What jeton knows about the certificates of a CA.
#[derive(Clone, Debug)]
pub enum CaKind {
    /// The CA with which jeton signs devices.
    Present,
    Former(FormerCa),
    /// A root that jeton has made, and with which it has signed only its own CAs.
    OwnRoot,
    /// jeton reads its index.
    Pki(Box<ServerPki>),
    /// jeton cannot list its certificates.
    Unlisted,
}

/// A PKI on this machine whose clients a server accepts.
#[derive(Clone, Debug, Default)]
pub struct ServerPki {
    pub dir: PathBuf,
    /// The canonical paths of that directory and of the other copies in use.
    pub copies: Vec<PathBuf>,
    /// The directory with the files of its certificates.
    pub issued_dir: PathBuf,
    /// Whether its index belongs to another user than root.
    pub is_of_user: bool,
    /// Whether it is known not to have the key of its CA.
    pub lacks_ca_key: bool,
    /// The revocations that a new CRL of it would undo.
    pub missing_rows: Option<MissingRows>,
    /// Whether the server's files show certificates that it does not know, as in an old copy.
    pub has_outdated_index: bool,
    /// The certificates that its index has as revoked, and that the server refuses.
    pub enforced: BTreeSet<PkiSerial>,
    /// The rows that its index has as revoked, and that the server does not refuse.
    pub unenforced: Vec<RevokedEntry>,
    pub easy_rsa: Option<EasyRsaRecipe>,
}

impl ServerPki {
    /// Returns `true` if `dir` is this PKI or a copy of it.
    pub fn is_in(&self, dir: &Path) -> bool {
        self.dir == dir || self.copies.iter().any(|copy| copy == dir)
    }
}

/// A CA that jeton had before, known by the CRL that it has left at a server.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct FormerCa {
    pub name: String,
    /// The CA has signed no certificate after this time, as far as its last CRL shows.
    pub used_until: UnixSeconds,
    /// The serial numbers in that CRL.
    pub revoked: BTreeSet<PkiSerial>,
    /// Whether the server refuses the CA itself.
    pub is_revoked: bool,
    /// Whether the server's files no longer contain the root above the CA.
    pub is_discarded: bool,
}

impl FormerCa {
    /// Returns `true` if the server's files admit the devices of this CA.
    pub const fn is_trusted(&self) -> bool {
        !self.is_revoked && !self.is_discarded
    }

    /// Returns `true` if the CA may have signed the certificate of a device, and has not revoked it.
    /// The ledger does not say which CA has signed a device, so the time of the download decides.
    pub fn may_vouch_for(&self, serial: PkiSerial, created_at: UnixSeconds) -> bool {
        created_at <= self.used_until && !self.revoked.contains(&serial)
    }
}

impl TrustedCa {
    pub fn pki(&self) -> Option<&ServerPki> {
        if let CaKind::Pki(pki) = &self.kind { Some(pki) } else { None }
    }

    /// Returns `true` if `certificate` is one of this CA, before or after a renewal.
    pub fn has_key_of(&self, certificate: &Certificate) -> bool {
        self.certificates.iter().any(|own| own.has_same_key(certificate))
    }
}

impl ServerTrust {
    pub fn pkis(&self) -> impl Iterator<Item = &ServerPki> {
        self.cas.iter().filter_map(TrustedCa::pki)
    }

    /// Returns the PKI in `dir`, if the server is known to trust it.
    pub fn pki(&self, dir: &Path) -> Option<&ServerPki> {
        self.ca_of(dir)?.pki()
    }

    /// Returns the CA of the PKI in `dir`.
    pub fn ca_of(&self, dir: &Path) -> Option<&TrustedCa> {
        self.cas.iter().find(|ca| ca.pki().is_some_and(|pki| pki.is_in(dir)))
    }

    pub fn former_cas(&self) -> impl Iterator<Item = &FormerCa> {
        self.cas.iter().filter_map(|ca| match &ca.kind {
            CaKind::Former(former) => Some(former),
            CaKind::Present | CaKind::OwnRoot | CaKind::Pki(_) | CaKind::Unlisted => None,
        })
    }

    /// Returns the CAs whose certificates jeton cannot list.
    pub fn unlisted(&self) -> impl Iterator<Item = &TrustedCa> {
        self.cas.iter().filter(|ca| matches!(ca.kind, CaKind::Unlisted))
    }

    pub fn has_unlisted(&self) -> bool {
        self.unlisted().next().is_some()
    }

    /// Returns the CRLs by which the server may admit a chain with the certificate `ca`. A CRL with a
    /// bad signature revokes nothing: it locks out everyone, but only until it is removed.
    pub fn crls_of(&self, ca: &Certificate) -> CaCrls<'_> {
        let is_of_ca = |crl: &&Crl| crl.may_be_signed_by(ca);
        CaCrls::new(self.crls.iter().filter(is_of_ca), self.now)
            .with_replaced(self.replaced_crls.iter().filter(is_of_ca))
    }

    /// Returns `true` if the server certainly refuses the certificate `serial`, which comes from the
    /// PKI in `pki` if that is known. Only a revocation or a retired root counts, and no refusal that
    /// can pass, such as that of an expired CRL.
    pub fn refuses(&self, serial: PkiSerial, pki: Option<&Path>) -> bool {
        let has_revoked =
            |ca: &TrustedCa| ca.revoked.contains(&serial) && !self.lapsing.contains(&serial);
        if let Some(ca) = pki.and_then(|dir| self.ca_of(dir)) {
            return has_revoked(ca);
        }
        if pki.is_some_and(|dir| self.retired.have_pki(dir)) {
            return true;
        }
        if serial.as_bytes().len() >= RANDOM_SERIAL_LEN || self.pkis().next().is_none() {
            return self.cas.iter().any(has_revoked);
        }
        // CAs that count from 01 share numbers, so the CRL of another CA proves nothing.
        if pki.is_some() && self.has_unlisted() {
            return self.unlisted().any(has_revoked);
        }
        self.cas.iter().filter(|ca| ca.pki().is_some()).all(has_revoked)
    }

    /// Returns `true` if the CA that has issued `certificate` has certainly revoked it at the server.
    pub fn refuses_certificate(&self, certificate: &Certificate) -> bool {
        let Some(serial) = PkiSerial::from_bytes(certificate.serial()) else { return false };
        self.cas.iter().any(|ca| {
            ca.revoked.contains(&serial)
                && ca.certificates.iter().any(|issuer| may_have_signed(issuer, certificate))
        })
    }

    /// Returns when the CA of the PKI in `dir` revoked `serial`, if its CRL at the server says so.
    pub fn revoked_at(&self, serial: PkiSerial, dir: &Path) -> Option<UnixSeconds> {
        let ca = self.ca_of(dir)?.certificates.first()?;
        self.crls_of(ca).in_effect()?.revoked_at(serial)
    }

    /// Adds the CAs that the PKI in `dir` has `signed`. A client sends such a certificate itself, so
    /// the server accepts that CA's clients although its files do not mention it.
    pub fn add_intermediates(&mut self, dir: &Path, signed: &[Certificate]) {
        if self.ca_of(dir).is_none() {
            return;
        }
        for ca in signed {
            let is_known = self.cas.iter().any(|known| known.has_key_of(ca))
                || self.own_chains.iter().any(|own| own.has_same_key(ca))
                || self.former_cas().any(|former| ca.common_name().as_ref() == Some(&former.name));
            let can_sign_clients =
                self.now < ca.not_after() && ca.has_purpose(CLIENT_AUTH) != Some(false);
            if !is_known && can_sign_clients && !self.refuses_certificate(ca) {
                self.add(ca.label(), CaKind::Unlisted, vec![ca.clone()]);
            }
        }
    }

    pub(in crate::findings) fn add(
        &mut self,
        name: String,
        kind: CaKind,
        certificates: Vec<Certificate>,
    ) {
        let revoked = match kind {
            CaKind::Present | CaKind::Former(_) => BTreeSet::new(),
            CaKind::OwnRoot | CaKind::Pki(_) | CaKind::Unlisted => {
                self.revoked_under(&certificates)
            }
        };
        self.cas.push(TrustedCa { name, kind, certificates, revoked });
    }

    /// Returns the revocations that hold under each of the valid `certificates` of one CA. A CRL may
    /// name only one of them, and the server then ignores it for a client that leads to another.
    pub(super) fn revoked_under(&self, certificates: &[Certificate]) -> BTreeSet<PkiSerial> {
        let is_valid = |ca: &Certificate| self.now < ca.not_after();
        let are_all_expired = !certificates.iter().any(is_valid);
        let usable = certificates.iter().filter(|ca| are_all_expired || is_valid(ca));
        let each = usable.map(|ca| self.crls_of(ca).certainly_revoked());
        each.reduce(|all, more| &all & &more).unwrap_or_default()
    }

    /// Returns the revocations that hold now, and that end without any change to the server's files.
    pub(super) fn find_lapsing(&self) -> BTreeSet<PkiSerial> {
        let mut lapsing = BTreeSet::new();
        for ca in self.cas.iter().flat_map(|ca| &ca.certificates) {
            // Most CAs have one CRL, which may be too long to read again for nothing.
            if self.crls.iter().filter(|crl| crl.names_issuer(ca)).count() > 1 {
                let crls = self.crls_of(ca);
                lapsing.extend(crls.certainly_revoked().difference(&crls.lastingly_revoked()));
            }
        }
        lapsing
    }
}

#[cfg(feature = "test-support")]
#[expect(clippy::expect_used, clippy::missing_panics_doc, reason = "only tests call these")]
impl ServerTrust {
    /// Returns the value for a server that trusts only the PKI in `dir`, and refuses `revoked`.
    pub fn of_pki(dir: impl Into<PathBuf>, revoked: impl IntoIterator<Item = PkiSerial>) -> Self {
        let mut trust = Self::default();
        trust.add_pki(dir, revoked);
        trust
    }

    pub fn add_pki(
        &mut self,
        dir: impl Into<PathBuf>,
        revoked: impl IntoIterator<Item = PkiSerial>,
    ) {
        let kind = CaKind::Pki(Box::new(ServerPki { dir: dir.into(), ..ServerPki::default() }));
        let (name, revoked) = ("PKI".to_owned(), revoked.into_iter().collect());
        self.cas.push(TrustedCa { name, kind, certificates: Vec::new(), revoked });
    }

    pub fn add_unlisted(&mut self, name: &str) {
        self.add(name.to_owned(), CaKind::Unlisted, Vec::new());
    }

    pub fn add_former(&mut self, ca: FormerCa) {
        self.add(ca.name.clone(), CaKind::Former(ca), Vec::new());
    }

    /// Lets the server have moved from the root `old`, whose index has these `rows`, to the root `new`.
    pub fn retire(
        &mut self,
        old: &Certificate,
        new: &Certificate,
        rows: &[(PkiSerial, UnixSeconds)],
    ) {
        let rows = rows.iter().copied().collect();
        let pki = crate::pki::UntrustedPki { dir: "/retired".into(), chain: old.to_pem(), rows };
        self.retired = RetiredCas::find(std::slice::from_ref(new), &[], &[pki]);
    }

    /// Returns the revocations of the first CA.
    pub fn revoked_mut(&mut self) -> &mut BTreeSet<PkiSerial> {
        &mut self.cas.first_mut().expect("the server has a CA").revoked
    }

    /// Lets the server refuse a certificate of the first CA.
    pub fn revoke(&mut self, serial: PkiSerial) {
        self.revoked_mut().insert(serial);
    }

    /// Returns the first PKI.
    pub fn pki_mut(&mut self) -> &mut ServerPki {
        let mut pkis = self
            .cas
            .iter_mut()
            .filter_map(|ca| if let CaKind::Pki(pki) = &mut ca.kind { Some(pki) } else { None });
        pkis.next().expect("the server has a PKI")
    }
}
