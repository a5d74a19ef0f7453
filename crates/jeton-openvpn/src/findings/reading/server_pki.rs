//! The part of an inspection that is about the PKIs whose clients the server accepts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileStamp;
use jeton_core::profile::PkiLayout;
use jeton_core::x509::{Certificate, Crl};

use super::access_files::read_recipe;
use super::dropped;
use super::inspection::ServerInspection;
use super::missing_rows::MissingRows;
use super::outdated_index::unknown_serials;
use super::pki_inspection::PkiInspection;
use crate::pki;
use crate::server::{VpnServer, kept_path};

impl ServerInspection {
    /// Returns the PKIs that the server trusts, one for each CA.
    pub(in crate::findings) fn pkis(&self) -> impl Iterator<Item = &PkiInspection> {
        self.main_pki.iter().chain(&self.other_pkis)
    }

    /// Returns the names that have a revoked certificate in one of the PKIs, and no valid one there.
    pub fn revoked_users(&self) -> BTreeSet<String> {
        self.pkis().flat_map(|pki| &pki.revoked_users).cloned().collect()
    }

    /// Reads the PKIs that the server trusts, which are near the server or among the `named` ones.
    /// No profile needs an index, so it is no error if this user cannot read one.
    pub(super) fn read_pkis(&mut self, server: &VpnServer, named: &[PathBuf]) {
        let found = pki::find_by_ca(server, named);
        if found.is_empty() {
            return;
        }
        let crls = Crl::decode(self.crls.as_deref().unwrap_or_default());
        let chain = self.certificates.as_deref().and_then(Certificate::decode).unwrap_or_default();
        let own = chain.first().filter(|own| !own.is_self_issued());

        let earlier_crls = self.read_earlier_crls(server);

        let mut pkis = Vec::new();
        for copies in found.iter().map(|copies| &copies.in_use) {
            let Some(dir) = copies.first() else { continue };
            let indexes = copies.iter().map(|copy| PkiLayout::new(copy).index());
            self.stamps.extend(indexes.map(|index| FileStamp::new(&index)));

            let (mut pki, own_crls) = PkiInspection::read_index(dir, &crls);
            let earlier = pki.own_crls(&earlier_crls);
            let ca = pki.ca_certificate();
            let issued = own.filter(|own| ca.is_some_and(|ca| pki::may_be_from(own, &ca)));
            pki.unknown_serials =
                unknown_serials(copies, &[own_crls.as_slice(), &earlier].concat(), issued);
            pki.find_dropped(&earlier, &own_crls);
            pki.copies = copies.iter().filter_map(|copy| copy.canonicalize().ok()).collect();
            self.read_tools(server, &mut pki);
            pkis.insert(if issued.is_some() { 0 } else { pkis.len() }, pki);
        }
        self.set_pkis(pkis);
    }

    /// Returns the CRLs that jeton's copy has, and the server's file does not.
    fn read_earlier_crls(&mut self, server: &VpnServer) -> Vec<Crl> {
        let Some((file, in_file)) = server.crl_file().zip(self.crls.as_deref()) else {
            return Vec::new();
        };
        let stamp = FileStamp::new(&kept_path(&pki::follow_link(file)));
        let earlier = dropped::read_earlier_crls(&stamp.path, in_file);
        // A CRL becomes an earlier one when the file changes, which is watched anyway.
        if !earlier.is_empty() {
            self.stamps.push(stamp);
        }
        earlier
    }

    /// Finds out which commands work in `pki`.
    fn read_tools(&mut self, server: &VpnServer, pki: &mut PkiInspection) {
        let dir = &pki.dir;
        self.stamps.push(FileStamp::new(&PkiLayout::new(dir).issued()));
        pki.owner = pki::PkiOwner::find(dir);
        pki.has_other_layout = !pki::has_easy_rsa_3_layout(dir);
        pki.has_ca_key = pki::has_ca_key(dir);
        if pki.has_ca_key.is_some() {
            self.unpublished_stamps.push(FileStamp::new(&PkiLayout::new(dir).ca_key()));
        }
        let commands = pki::PkiCommands::new(Some(dir.clone()));
        pki.easy_rsa = Some(commands.call_from_anywhere());
        pki.can_renew = commands.can_renew();
        pki.recipe = read_recipe(server, dir);
        pki.server_name = pki::issued_name(server, dir);
    }

    fn set_pkis(&mut self, pkis: Vec<PkiInspection>) {
        let mut pkis = pkis.into_iter();
        self.main_pki = pkis.next();
        self.other_pkis = pkis.collect();
    }

    /// Takes the PKIs that this inspection has not found from root's `earlier` one, if the server
    /// still trusts the same CAs. The service can often read a server's files, but not enter a PKI.
    pub(super) fn keep_pkis_of(&mut self, earlier: Self) {
        if self.trusted_cas != earlier.trusted_cas {
            return;
        }
        self.untrusted_pkis = earlier.untrusted_pkis;
        let mut pkis: Vec<_> = self.main_pki.take().into_iter().collect();
        pkis.append(&mut self.other_pkis);
        for of_root in earlier.main_pki.into_iter().chain(earlier.other_pkis) {
            match pkis.iter_mut().find(|own| own.ca == of_root.ca || own.dir == of_root.dir) {
                Some(own) => own.complete_with(of_root),
                None => pkis.push(of_root),
            }
        }
        self.set_pkis(pkis);
    }
}

/// Returns the revocations at `server` that a new CRL of the PKI in `dir` would undo.
pub fn read_missing_rows(server: &VpnServer, dir: &Path) -> Option<MissingRows> {
    let mut inspection = ServerInspection::default();
    inspection.read_crls(server);
    let crls = Crl::decode(inspection.crls.as_deref().unwrap_or_default());
    PkiInspection::read_index(dir, &crls).0.missing_rows
}
