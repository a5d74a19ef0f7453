//! Sorts the CAs of an inspected server into the kinds of a [`ServerTrust`].

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileStamp;
use jeton_core::profile::PkiLayout;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, PkiSerial, is_jeton_ca_name, is_jeton_crl};

use super::retired::RetiredCas;
use super::roots::{accepted_cas, is_from_discarded_ca};
use super::server_trust::{CaKind, FormerCa, ServerPki, ServerTrust, TrustedCa};
use crate::findings::reading::inspection::ServerInspection;
use crate::findings::reading::pki_inspection::PkiInspection;
use crate::findings::reading::published::ca_chains;
use crate::findings::server_checks::authority::{first_in, is_from_former_ca};
use crate::server::VpnServer;

/// For how many seconds after the date of its last CRL a CA may have signed certificates. A CRL is
/// dated a minute back, and is renewed once a minute.
const CRL_LAG_S: u64 = CRL_BACKDATED_S + MAYBE_USED_S;
const CRL_BACKDATED_S: u64 = 60;

/// The last seconds before [`FormerCa::used_until`], in which the next CA may already have signed.
pub(super) const MAYBE_USED_S: u64 = 120;

/// The certificates of jeton's own CAs.
#[derive(Default)]
pub(in crate::findings) struct OwnCas {
    pub(in crate::findings) present: Option<Certificate>,
    /// Those of the present and the former CAs, and of the CAs above them.
    pub(in crate::findings) chains: Vec<Certificate>,
    /// When the file of the present CA last changed.
    pub(in crate::findings) installed_at: UnixSeconds,
}

impl OwnCas {
    /// Reads the CAs in and around `ca_file`. Root's `publication` has those that this user cannot read.
    pub(in crate::findings) fn read(ca_file: Option<&Path>, publication: Option<&Path>) -> Self {
        let Some(file) = ca_file else { return Self::default() };
        let installed_at = FileStamp::new(file).changed_at().unwrap_or_default();
        Self { present: first_in(file), chains: ca_chains(file, publication), installed_at }
    }
}

impl ServerTrust {
    /// Reads what `server` trusts. `ca_file` has the certificate of jeton's present CA.
    pub fn read(
        server: &VpnServer,
        named_pkis: &[PathBuf],
        ca_file: Option<&Path>,
        now: UnixSeconds,
    ) -> Self {
        let inspection = ServerInspection::read_with_pkis(server.clone(), named_pkis);
        Self::new(&inspection, &OwnCas::read(ca_file, None), now)
    }

    pub(in crate::findings) fn new(
        inspection: &ServerInspection,
        own: &OwnCas,
        now: UnixSeconds,
    ) -> Self {
        let in_files = inspection.trusted_cas.as_deref().and_then(Certificate::decode);
        let readable = in_files.as_deref().unwrap_or_default();
        let accepted = accepted_cas(readable, &[]);
        let mut trust = Self {
            cas: Vec::new(),
            crls: Crl::decode(inspection.crls.as_deref().unwrap_or_default()),
            replaced_crls: Crl::decode(&inspection.replaced_crls),
            own_chains: own.chains.iter().chain(&own.present).cloned().collect(),
            retired: RetiredCas::find(readable, &own.chains, &inspection.untrusted_pkis),
            lapsing: BTreeSet::new(),
            now,
        };

        for pki in inspection.pkis() {
            trust.add_inspected_pki(inspection, pki, &accepted);
        }
        if let Some(present) = &own.present
            && trust.cas.iter().all(|ca| !ca.has_key_of(present))
        {
            trust.add_present(present, &accepted);
        }
        let former_crls =
            trust.crls.iter().filter(|it| is_from_former_ca(it, own.present.as_ref()));
        let mut former_cas = Vec::new();
        for crl in former_crls {
            let former = trust.former_ca(inspection, crl, in_files.as_deref());
            let signers = accepted.iter().copied().filter(|ca| crl.may_be_signed_by(ca));
            former_cas.push((former, signers.cloned().collect()));
        }
        for (former, certificates) in former_cas {
            trust.add(format!("{:?}", former.name), CaKind::Former(former), certificates);
        }
        trust.add_renewed(own, &accepted);
        trust.add_others(&accepted);
        trust.lapsing = trust.find_lapsing();
        if in_files.is_none() {
            trust.add("in a file that jeton cannot read".to_owned(), CaKind::Unlisted, Vec::new());
        }
        if !reads_its_crl(inspection) {
            trust.cas.iter_mut().for_each(|ca| ca.revoked.clear());
        }
        trust
    }

    fn add_inspected_pki(
        &mut self,
        inspection: &ServerInspection,
        pki: &PkiInspection,
        accepted: &[&Certificate],
    ) {
        let ca = pki.ca_certificate();
        let name = ca.as_ref().map_or_else(|| pki.dir.display().to_string(), Certificate::label);
        let certificates = ca.map(|ca| copies_or_own(&ca, accepted)).unwrap_or_default();
        // jeton's own CAs are in no index until they are revoked there.
        let own: BTreeSet<_> =
            self.own_chains.iter().filter_map(|ca| PkiSerial::from_bytes(ca.serial())).collect();

        let mut revoked = self.revoked_under(&certificates);
        if !reads_its_crl(inspection) {
            revoked.clear();
        }
        let (mut enforced, mut unenforced) = (BTreeSet::new(), Vec::new());
        for row in pki.revoked_rows() {
            let Some(serial) = PkiSerial::from_bytes(&row.serial) else { continue };
            if inspection.has_serial_file(&row.serial) {
                revoked.insert(serial);
            }
            if revoked.contains(&serial) {
                enforced.insert(serial);
            } else {
                unenforced.push(row.clone());
            }
        }

        let kind = CaKind::Pki(Box::new(ServerPki {
            dir: pki.dir.clone(),
            copies: pki.copies.clone(),
            issued_dir: if pki.has_other_layout {
                pki.dir.clone()
            } else {
                PkiLayout::new(&pki.dir).issued()
            },
            is_of_user: pki.owner.is_some(),
            lacks_ca_key: pki.has_ca_key == Some(false),
            missing_rows: pki.missing_rows.clone(),
            has_outdated_index: !pki.unknown_serials.is_subset(&own),
            enforced,
            unenforced,
            easy_rsa: pki.recipe.clone(),
        }));
        self.cas.push(TrustedCa { name, kind, certificates, revoked });
    }

    /// Adds jeton's `present` CA, if the server has it or its issuer.
    fn add_present(&mut self, present: &Certificate, accepted: &[&Certificate]) {
        let of_pkis = self.cas.iter().flat_map(|ca| &ca.certificates);
        let is_trusted = (accepted.iter().copied().chain(of_pkis))
            .any(|ca| ca.has_same_key(present) || present.names_issuer(ca));
        if is_trusted {
            self.add(present.label(), CaKind::Present, copies_or_own(present, accepted));
        }
    }

    /// Adds an earlier certificate of jeton's present CA as a former CA, if jeton's CRL does not name
    /// it. That is so after a renewal that has changed the key identifier.
    fn add_renewed(&mut self, own: &OwnCas, accepted: &[&Certificate]) {
        let Some(present) = &own.present else { return };
        let is_own = |crl: &&Crl| is_jeton_crl(crl) && crl.is_issued_by(present);
        let Some(crl) = self.crls.iter().find(is_own) else { return };
        // The server uses its own copy of a root, whichever a device sends.
        let mut earlier =
            own.chains.iter().filter(|ca| !ca.is_root()).chain(accepted.iter().copied());
        let is_missed = |ca: &&Certificate| {
            ca.has_same_key(present) && self.now < ca.not_after() && !crl.names_issuer(ca)
        };
        let Some(missed) = earlier.find(is_missed) else { return };
        let former = FormerCa {
            name: missed.common_name().unwrap_or_default(),
            used_until: own.installed_at.plus(MAYBE_USED_S),
            revoked: BTreeSet::new(),
            is_revoked: self.refuses_certificate(missed),
            is_discarded: self.retired.contain(missed),
        };
        self.add(missed.label(), CaKind::Former(former), vec![missed.clone()]);
    }

    /// Adds the `accepted` CAs that have no kind yet. A root above a PKI's CA is among them, because
    /// it may have signed other CAs.
    fn add_others(&mut self, accepted: &[&Certificate]) {
        for ca in accepted {
            if self.cas.iter().any(|known| known.has_key_of(ca)) {
                continue;
            }
            // The name alone may be that of another installation's root.
            let is_own_root = ca.is_root()
                && ca.common_name().is_some_and(|name| is_jeton_ca_name(&name))
                && self.own_chains.iter().any(|own| own.has_same_key(ca));
            let kind = if is_own_root { CaKind::OwnRoot } else { CaKind::Unlisted };
            self.add(ca.label(), kind, copies_or_own(ca, accepted));
        }
    }

    /// Describes the former CA that has left `crl`. The PKIs must have been added.
    fn former_ca(
        &self,
        inspection: &ServerInspection,
        crl: &Crl,
        in_files: Option<&[Certificate]>,
    ) -> FormerCa {
        let name = crl.issuer_common_name().unwrap_or_default();
        let mut is_revoked = false;
        let mut revoked_at = None;
        if let Some(pki) = inspection.pkis().find(|pki| pki.revoked_users.contains(&name)) {
            let rows = pki.revoked_rows().iter().filter(|row| row.name == name);
            let serials = rows.filter_map(|row| PkiSerial::from_bytes(&row.serial));
            is_revoked = inspection.server.crl_file().is_some()
                && serials.clone().all(|serial| self.refuses(serial, Some(&pki.dir)));
            revoked_at = serials.filter_map(|serial| self.revoked_at(serial, &pki.dir)).max();
        }
        FormerCa {
            used_until: last_use(crl.this_update(), revoked_at.filter(|_| is_revoked)),
            revoked: crl.revoked().collect(),
            is_revoked,
            is_discarded: is_from_discarded_ca(crl, &self.own_chains, in_files),
            name,
        }
    }
}

/// Returns `false` if the server cannot find its CRL file, and so goes on with the CRL that it has. A
/// server that finds a closed file has either loaded that file as root, or refuses everyone.
fn reads_its_crl(inspection: &ServerInspection) -> bool {
    inspection.crl_obstacle.is_none() || inspection.is_crl_file_closed()
}

/// Returns the `accepted` certificates with the key of `ca`, which OpenSSL prefers to the certificate
/// that a client sends, or else `ca` itself.
fn copies_or_own(ca: &Certificate, accepted: &[&Certificate]) -> Vec<Certificate> {
    let copies: Vec<_> =
        accepted.iter().copied().filter(|it| it.has_same_key(ca)).cloned().collect();
    if copies.is_empty() { vec![ca.clone()] } else { copies }
}

/// Returns until when a CA may have signed certificates. jeton stops downloads when its CA is revoked,
/// so the revocation ends that time, unless the CA has signed a CRL since.
fn last_use(last_crl: UnixSeconds, revoked_at: Option<UnixSeconds>) -> UnixSeconds {
    let by_crl = last_crl.plus(CRL_LAG_S);
    revoked_at
        .filter(|at| last_crl.plus(CRL_BACKDATED_S) <= *at)
        .map_or(by_crl, |at| at.min(by_crl))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_revocation_ends_the_use_of_a_ca_that_has_signed_no_crl_since() {
        for (revoked_at, expected) in
            [(None, 180), (Some(59), 180), (Some(60), 60), (Some(999), 180)]
        {
            let found = last_use(UnixSeconds::new(0), revoked_at.map(UnixSeconds::new));
            assert_eq!(found, UnixSeconds::new(expected), "{revoked_at:?}");
        }
    }
}
