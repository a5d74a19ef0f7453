//! The running OpenVPN servers that may trust a CA of the named servers or jeton's CA, although no
//! setting names them.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::os::file_version::FileStamp;
use jeton_core::x509::{CLIENT_AUTH, Certificate, Crl, PkiSerial};
use serde::{Deserialize, Serialize};

use super::inspection::ServerInspection;
use crate::findings::cas::roots::chains_around;
use crate::findings::pair::is_same_file;
use crate::findings::server_checks::authority::first_in;
use crate::pki::share_a_key;
use crate::server::process::ProcessId;
use crate::server::{CrlVerify, OtherProcess, VpnServer};

/// A server for which jeton writes nothing, and at which it closes no tunnel.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnnamedServer {
    /// Its configuration.
    pub file: PathBuf,
    pub pid: u32,
    /// The only certificates that it refuses. It is `None` if jeton cannot tell, or if the server
    /// reads the files of a named server.
    pub refuses_only: Option<BTreeSet<PkiSerial>>,
    /// Whether jeton cannot read which CAs it trusts.
    #[serde(default)]
    pub has_unknown_cas: bool,
    /// Whether it runs the configuration of a named server, as a second container may.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_twin: bool,
    /// The digest of its process, as a report of that server would have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<String>,
}

impl UnnamedServer {
    /// Returns the servers beside those with the configuration `files`, of which the `named` ones could
    /// be read. Without such files, jeton's CA in `ca_file` decides which servers matter. Adds the files
    /// that it reads to `watched`.
    pub(in crate::findings) fn find_all(
        files: &[PathBuf],
        named: &[&ServerInspection],
        ca_file: Option<&Path>,
        watched: &mut Vec<FileStamp>,
    ) -> Vec<Self> {
        let known: Vec<_> = named.iter().map(|inspection| &inspection.server).collect();
        let owners = known.iter().filter_map(|server| server.file.metadata().ok());
        let owners: Vec<_> = owners.map(|file| file.uid()).collect();
        let mut cas: Vec<_> = named.iter().flat_map(|inspection| trusted_cas(inspection)).collect();
        if let Some(file) = ca_file.filter(|_| files.is_empty()) {
            watched.push(FileStamp::new(file));
            cas.extend(first_in(file));
        }
        // A server that was replaced may still run with the root of jeton's former CA.
        let chains = ca_file.into_iter().flat_map(chains_around);
        cas.extend(chains.filter(|ca| ca.has_purpose(CLIENT_AUTH) == Some(true)));
        if cas.is_empty() {
            return Vec::new();
        }

        let mut found = Vec::new();
        for (id, other) in VpnServer::running_beside(&known, &owners) {
            match other {
                OtherProcess::Server(server) => {
                    let inspection = ServerInspection::read(*server);
                    watched.extend(inspection.stamps.iter().cloned());
                    found.extend(Self::judge(id, inspection, &known, &cas));
                }
                // Elsewhere, it is more likely a client whose profile jeton cannot see.
                OtherProcess::Unreadable(file) if lies_beside(&file, files) => {
                    watched.push(FileStamp::new(&file));
                    found.push(Self::with_unknown_cas(file, id));
                }
                OtherProcess::Unreadable(_) => {}
            }
        }
        found
    }

    /// Returns `None` if the server is known to accept no client of `cas`.
    fn judge(
        id: ProcessId,
        inspection: ServerInspection,
        named: &[&VpnServer],
        cas: &[Certificate],
    ) -> Option<Self> {
        if inspection.trusted_cas.is_none() {
            // A tunnel between two sites usually trusts a fingerprint, and no CA.
            let may_trust = inspection.server.is_multi_client;
            return may_trust.then(|| Self::with_unknown_cas(inspection.server.file, id));
        }
        accepts_clients_of(&trusted_cas(&inspection), cas).then(|| Self {
            refuses_only: own_revocations(&inspection, named),
            is_twin: named.iter().any(|it| is_same_file(&it.file, &inspection.server.file)),
            file: inspection.server.file,
            pid: id.pid,
            has_unknown_cas: false,
            process: Some(id.digest()),
        })
    }

    fn with_unknown_cas(file: PathBuf, id: ProcessId) -> Self {
        let process = Some(id.digest());
        Self { file, pid: id.pid, has_unknown_cas: true, process, ..Self::default() }
    }

    /// Returns what a message calls the server.
    pub fn label(&self) -> String {
        format!("the OpenVPN server of {} (process {})", self.file.display(), self.pid)
    }
}

/// Returns `true` if `file` is in the directory of one of the `named` files, and is none of them.
fn lies_beside(file: &Path, named: &[PathBuf]) -> bool {
    let directory = |file: &Path| durable::parent(file).canonicalize().ok();
    let Some(own) = directory(file) else { return false };
    let neighbors = named.iter().filter(|named| directory(named).as_ref() == Some(&own));
    let names: Vec<_> = neighbors.map(|named| named.file_name()).collect();
    !names.is_empty() && !names.contains(&file.file_name())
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
    // A point-to-point server may take packets from one address only.
    let may_refuse_more = has_directory || server.asks_gate() || !server.is_multi_client;
    if is_shared || may_refuse_more || !inspection.unread.is_empty() {
        return None;
    }

    let crls = Crl::decode(inspection.crls.as_deref().unwrap_or_default());
    Some(crls.iter().flat_map(Crl::serials).filter_map(PkiSerial::from_bytes).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_an_unreadable_file_for_a_server_only_beside_a_named_one() {
        let temp = tempfile::tempdir().unwrap();
        std::fs::create_dir(temp.path().join("server")).unwrap();
        let named = ["server/udp.conf", "server/tcp.conf"].map(|name| temp.path().join(name));
        for (file, expected) in [
            ("server/removed.conf", true),
            ("server/tcp.conf", false),
            ("client.ovpn", false),
            ("hidden/client.ovpn", false),
        ] {
            assert_eq!(lies_beside(&temp.path().join(file), &named), expected, "{file}");
        }
    }
}
