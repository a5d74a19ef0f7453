//! The running OpenVPN servers that trust a CA of the named servers, although no setting names them.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use jeton_core::os::file_version::FileStamp;
use jeton_core::x509::{Certificate, Crl};
use jeton_ledger::PkiSerial;
use serde::{Deserialize, Serialize};

use super::inspection::ServerInspection;
use crate::pki::share_a_key;
use crate::server::{CrlVerify, VpnServer};

/// A server for which jeton writes nothing, and at which it closes no tunnel.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnnamedServer {
    /// Its configuration.
    pub file: PathBuf,
    pub pid: u32,
    /// The only certificates that it refuses. It is `None` if jeton cannot tell, or if the server
    /// reads the files of a named server.
    pub refuses_only: Option<BTreeSet<PkiSerial>>,
}

impl UnnamedServer {
    /// Returns the servers beside the `named` ones. Adds the files that it reads to `watched`.
    pub(super) fn find_all(named: &[&ServerInspection], watched: &mut Vec<FileStamp>) -> Vec<Self> {
        let known: Vec<_> = named.iter().map(|inspection| &inspection.server).collect();
        let owners = known.iter().filter_map(|server| server.file.metadata().ok());
        let owners: Vec<_> = owners.map(|file| file.uid()).collect();
        let cas: Vec<_> = named.iter().flat_map(|inspection| trusted_cas(inspection)).collect();
        if cas.is_empty() {
            return Vec::new();
        }

        let mut found = Vec::new();
        for (pid, server) in VpnServer::running_beside(&known, &owners) {
            let inspection = ServerInspection::read(server);
            if !accepts_clients_of(&trusted_cas(&inspection), &cas) {
                continue;
            }
            watched.extend(inspection.stamps.iter().cloned());
            let refuses_only = own_revocations(&inspection, &known);
            found.push(Self { file: inspection.server.file, pid, refuses_only });
        }
        found
    }

    /// Returns what a message calls the server.
    pub fn label(&self) -> String {
        format!("the OpenVPN server of {} (process {})", self.file.display(), self.pid)
    }
}

fn trusted_cas(inspection: &ServerInspection) -> Vec<Certificate> {
    inspection.trusted_cas.as_deref().and_then(Certificate::decode).unwrap_or_default()
}

/// Returns `true` if a server that trusts `trusted` accepts some clients of `cas`.
fn accepts_clients_of(trusted: &[Certificate], cas: &[Certificate]) -> bool {
    let signs = |issuers: &[Certificate], others: &[Certificate]| {
        others.iter().any(|other| issuers.iter().any(|issuer| other.is_issued_by(issuer)))
    };
    share_a_key(trusted, cas) || signs(trusted, cas) || signs(cas, trusted)
}

fn own_revocations(
    inspection: &ServerInspection,
    named: &[&VpnServer],
) -> Option<BTreeSet<PkiSerial>> {
    let server = &inspection.server;
    let crl_file = |server: &VpnServer| server.crl_file()?.canonicalize().ok();
    let own_file = crl_file(server);
    let is_shared = own_file.is_some() && named.iter().any(|named| crl_file(named) == own_file);
    let has_directory =
        server.crl.as_ref().is_some_and(|line| matches!(line.value, CrlVerify::Directory(_)));
    if is_shared || has_directory || server.asks_gate() || !inspection.unread.is_empty() {
        return None;
    }

    let crls = Crl::decode(inspection.crls.as_deref().unwrap_or_default());
    Some(crls.iter().flat_map(Crl::serials).filter_map(PkiSerial::from_bytes).collect())
}
