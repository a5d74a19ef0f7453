//! Finds the revocations that a server's CRL had, and has lost.
//!
//! A later CRL replaces an earlier one whatever it lists, for example one from an old copy of the PKI.
//! If the index lacks the revocation too, only jeton's copy of the earlier CRL still shows it.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use jeton_core::os::input;
use jeton_core::profile::{PkiLayout, indexed_certificates};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::openssl::crls_in;
use jeton_core::x509::{Crl, PkiSerial};
use serde::{Deserialize, Serialize};

use crate::pki::read_certificates;

/// A certificate that an earlier CRL has revoked, and that the server admits again.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::findings) struct DroppedRevocation {
    pub(in crate::findings) serial: PkiSerial,
    /// The common name and the expiry; `None` if the PKI has neither its row nor its file.
    pub(in crate::findings) certificate: Option<(String, UnixSeconds)>,
}

/// Returns the CRLs in jeton's copy at `path` that are not `in_file`, which are in base64.
pub(super) fn read_earlier_crls(path: &Path, in_file: &[String]) -> Vec<Crl> {
    let mut kept = crls_in(&input::regular(path, input::LIST_MAX).unwrap_or_default());
    kept.retain(|crl| !in_file.contains(crl));
    Crl::decode(&kept)
}

/// Looks up the dropped `serials` in `pki`. Leaves out those that its index has as revoked, because
/// a new CRL of the PKI brings them back.
pub(super) fn look_up(pki: &Path, serials: BTreeSet<PkiSerial>) -> Vec<DroppedRevocation> {
    if serials.is_empty() {
        return Vec::new();
    }
    let layout = PkiLayout::new(pki);
    let index = input::text(&layout.index(), input::INDEX_MAX).unwrap_or_default();
    let rows = indexed_certificates(&index).unwrap_or_default();
    let rows: HashMap<_, _> =
        rows.iter().filter_map(|row| Some((PkiSerial::from_bytes(&row.serial)?, row))).collect();

    let mut dropped = Vec::new();
    for serial in serials {
        let certificate = match rows.get(&serial) {
            Some(row) if row.revoked_at.is_some() => continue,
            Some(row) => Some((row.name.clone(), row.not_after)),
            None => read_certificates(&layout.revoked_certificate(serial))
                .first()
                .map(|file| (file.common_name().unwrap_or_default(), file.not_after())),
        };
        dropped.push(DroppedRevocation { serial, certificate });
    }
    dropped
}
