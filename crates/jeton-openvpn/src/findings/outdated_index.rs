//! Finds evidence that the PKI which jeton reads is an old copy, and so may lack certificates of users.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::{FileMemo, FileStamp};
use jeton_core::os::input;
use jeton_core::profile::indexed_certificates;
use jeton_core::x509::{Certificate, Crl, PkiSerial, is_jeton_crl};

use super::inspection::ServerInspection;
use crate::pki;
use crate::server::VpnServer;

impl ServerInspection {
    /// Looks up the server's certificate, and the entries of its CRLs, in the PKI in `dir`. Its other
    /// copies, near the server or among the `named` ones, count too, because jeton lists them all.
    pub(super) fn find_unknown_serials(
        &mut self,
        server: &VpnServer,
        dir: &Path,
        named: &[PathBuf],
    ) {
        let Some(ca) = Certificate::decode(self.pki_ca.as_slice()).unwrap_or_default().pop() else {
            return;
        };
        let crls = Crl::decode(self.crls.as_deref().unwrap_or_default());
        let of_pki = crls.iter().filter(|crl| !is_jeton_crl(crl) && crl.is_from_key_of(&ca));
        let chain = self.certificates.as_deref().and_then(Certificate::decode).unwrap_or_default();
        let own = chain.first().filter(|own| !own.is_self_issued() && pki::may_be_from(own, &ca));
        let serials = of_pki.flat_map(Crl::serials).chain(own.map(Certificate::serial));
        let mut unknown: BTreeSet<_> = serials.filter_map(PkiSerial::from_bytes).collect();

        remove_known(&mut unknown, dir);
        if !unknown.is_empty() {
            for copy in pki::find_copies(server).in_use.iter().chain(named) {
                if copy != dir && pki::have_same_ca(copy, dir) {
                    self.stamps.push(FileStamp::new(&copy.join("index.txt")));
                    remove_known(&mut unknown, copy);
                }
            }
        }
        self.unknown_serials = unknown;
    }
}

/// Removes the `serials` that `pki` lists, or keeps among its revoked files. Such a file shows that
/// only its row was deleted. An index that cannot be read causes a doubt of its own.
fn remove_known(serials: &mut BTreeSet<PkiSerial>, pki: &Path) {
    static LAST: FileMemo<BTreeSet<PkiSerial>> = FileMemo::empty();
    let index = pki.join("index.txt");
    let read = || {
        let bytes = input::regular_or_linked(&index, input::INDEX_MAX).ok()?;
        let rows =
            indexed_certificates(&String::from_utf8_lossy(&bytes).replace("\r\n", "\n")).ok()?;
        Some(rows.iter().filter_map(|row| PkiSerial::from_bytes(&row.serial)).collect())
    };
    let listed = LAST.get(&index, read);
    serials.retain(|serial| {
        listed.as_ref().is_some_and(|listed| !listed.contains(serial))
            && matches!(pki::revoked_file(pki, *serial).try_exists(), Ok(false))
    });
}
