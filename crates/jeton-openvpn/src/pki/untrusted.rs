//! The PKIs around a server whose clients it does not accept, such as the old PKI after a move.
//!
//! The ledger outlives such a move, and does not say which CA has issued a certificate. The old index
//! does.

use std::collections::BTreeSet;
use std::path::PathBuf;

use jeton_core::profile::PkiLayout;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, PkiSerial};
use serde::{Deserialize, Serialize};

use super::reader::read_entries;
use super::trusted::{ca_certificate_file, read_certificates};
use super::{PkiSearch, has_index, other_places, server_directories, usual_places};
use crate::server::VpnServer;

/// A PKI whose CA is not in the files of a server.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct UntrustedPki {
    /// Its canonical path.
    pub(crate) dir: PathBuf,
    /// The certificates of its CA and of the CAs above it, in PEM.
    pub(crate) chain: String,
    /// The serial number and the expiry of each certificate in its index.
    pub(crate) rows: BTreeSet<(PkiSerial, UnixSeconds)>,
}

impl UntrustedPki {
    /// Reads the untrusted PKIs that are near `server`, or among the `named` ones.
    pub(crate) fn read_all(server: &VpnServer, named: &[PathBuf]) -> Vec<Self> {
        let mut places = named.to_vec();
        for dir in server_directories(server) {
            places.extend(usual_places(&dir));
            places.extend(other_places(&dir));
        }
        let search = PkiSearch::new(server);
        places.retain(|pki| has_index(pki) && search.trusts(pki) == Some(false));
        let dirs: BTreeSet<_> = places.iter().filter_map(|pki| pki.canonicalize().ok()).collect();
        dirs.into_iter().map(Self::read).collect()
    }

    fn read(dir: PathBuf) -> Self {
        let chain = read_certificates(&ca_certificate_file(&dir));
        let entries = read_entries(&PkiLayout::new(&dir).index()).unwrap_or_default();
        let rows = entries
            .iter()
            .filter_map(|it| Some((PkiSerial::from_bytes(&it.serial)?, it.not_after)));
        Self { chain: chain.iter().map(Certificate::to_pem).collect(), rows: rows.collect(), dir }
    }
}
