//! Counts the revocations that a new CRL of a PKI would undo.
//!
//! The index of a PKI is missing revocations if the PKI is an old copy, or if its revoked rows were
//! deleted. easy-rsa and OpenSSL make a CRL from the index alone.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::profile::RevokedEntry;
use jeton_core::text::counted;
use jeton_core::x509::PkiSerial;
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
    /// Compares the `revoked` rows of `pki` with the certificates that a server's CRLs have `listed`.
    pub(in crate::findings) fn find(
        pki: &Path,
        revoked: &[RevokedEntry],
        listed: BTreeSet<PkiSerial>,
    ) -> Option<Self> {
        let mut missing = listed;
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
