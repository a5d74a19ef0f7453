//! Finds evidence that the PKI which jeton reads is an old copy, and so may lack certificates of users.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileMemo;
use jeton_core::os::input;
use jeton_core::profile::{PkiLayout, indexed_serials};
use jeton_core::x509::{Certificate, Crl, PkiSerial};

/// Returns the entries of a CA's `crls`, and the serial number of the server's certificate if that CA
/// has `issued` it, as far as none of the `copies` of its PKI knows them.
pub(super) fn unknown_serials(
    copies: &[PathBuf],
    crls: &[&Crl],
    issued: Option<&Certificate>,
) -> BTreeSet<PkiSerial> {
    let serials = crls.iter().flat_map(|crl| crl.serials()).chain(issued.map(Certificate::serial));
    let mut unknown: BTreeSet<_> = serials.filter_map(PkiSerial::from_bytes).collect();
    for copy in copies {
        if !unknown.is_empty() {
            remove_known(&mut unknown, copy);
        }
    }
    unknown
}

/// Removes the `serials` that `pki` lists, or keeps among its revoked files. Such a file shows that
/// only its row was deleted. An index that cannot be read causes a doubt of its own.
fn remove_known(serials: &mut BTreeSet<PkiSerial>, pki: &Path) {
    static LAST: FileMemo<BTreeSet<PkiSerial>> = FileMemo::empty();
    let index = PkiLayout::new(pki).index();
    let read = || {
        let bytes = input::regular_or_linked(&index, input::INDEX_MAX).ok()?;
        indexed_serials(&String::from_utf8_lossy(&bytes).replace("\r\n", "\n")).ok()
    };
    let listed = LAST.get(&index, read);
    serials.retain(|serial| {
        listed.as_ref().is_some_and(|listed| !listed.contains(serial))
            && matches!(PkiLayout::new(pki).revoked_certificate(*serial).try_exists(), Ok(false))
    });
}
