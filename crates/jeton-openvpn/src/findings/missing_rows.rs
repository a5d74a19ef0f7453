//! Counts the revocations that a new CRL of a PKI would undo.
//!
//! The index of a PKI is missing revocations if the PKI is an old copy, or if its revoked rows were
//! deleted. easy-rsa and OpenSSL make a CRL from the index alone.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use jeton_core::profile::RevokedEntry;
use jeton_core::text::counted;
use jeton_core::x509::{Certificate, Crl, PkiSerial, is_jeton_crl};
use serde::{Deserialize, Serialize};

/// The certificates that a server's CRL lists, and that the index of a PKI does not list as revoked.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct MissingRows {
    /// The canonical path of the PKI.
    pub pki: PathBuf,
    /// At least 1.
    pub count: usize,
}

impl MissingRows {
    /// Compares the `revoked` rows of `pki` with the latest CRL of its `ca` among a server's `crls`.
    pub(super) fn find(
        pki: &Path,
        ca: &Certificate,
        revoked: &[RevokedEntry],
        crls: &[Crl],
    ) -> Option<Self> {
        let of_pki = crls.iter().filter(|crl| !is_jeton_crl(crl) && crl.is_from_key_of(ca));
        let crl = of_pki.max_by_key(|crl| crl.this_update())?;

        let mut missing: HashSet<_> = crl.serials().filter_map(PkiSerial::from_bytes).collect();
        for serial in revoked.iter().filter_map(|row| PkiSerial::from_bytes(&row.serial)) {
            missing.remove(&serial);
        }
        if missing.is_empty() {
            return None;
        }
        Some(Self { pki: pki.canonicalize().ok()?, count: missing.len() })
    }

    /// Returns `steps` that make a CRL of the PKI, with a warning before them. They continue its last
    /// sentence, because they do harm in a copy.
    pub fn warn_before(&self, steps: &str) -> String {
        let pki = self.pki.display();
        format!(
            "A CRL of {pki} would let up to {} back in. If {pki} is a copy, revoke in the original \
             and install its CRL. Otherwise, first put the revoked rows back into index.txt, and \
             then {steps}",
            counted(self.count, "revoked certificate")
        )
    }
}
