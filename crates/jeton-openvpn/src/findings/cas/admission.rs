//! Says which clients each server admits, so that the ways in of a user can be judged.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jeton_core::profile::Passwords;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use rustix::process::geteuid;

use super::roots::replaced_certificates;
use super::server_trust::ServerTrust;
use super::trust_reading::OwnCas;
use crate::findings::pair::Calendar;
use crate::findings::reading::access_files::AccessFiles;
use crate::findings::reading::inspection::{FileObstacle, ServerInspection};
use crate::findings::reading::loading::LoadedServers;
use crate::findings::reading::published;
use crate::findings::reading::unnamed::UnnamedServer;
use crate::findings::server_checks::permissions::let_enter;
use crate::server::{CrlVerify, Restart};

/// Which clients the servers of this machine admit.
#[derive(Clone, Debug, Default)]
pub struct Admissions {
    /// The servers whose configuration could be read.
    pub servers: Vec<ServerAdmission>,
    /// The running servers that may trust the same CA, and that no setting names.
    pub unnamed: Vec<UnnamedServer>,
    /// The servers that jeton cannot see, each as a sentence.
    pub blind_spots: Vec<String>,
    /// The start of the oldest certificate of jeton's present CA.
    pub ca_since: Option<UnixSeconds>,
    /// The common name and the expiry of that CA.
    pub ca: Option<(String, UnixSeconds)>,
}

/// Which clients one server admits.
#[derive(Clone, Debug, Default)]
pub struct ServerAdmission {
    pub name: String,
    pub file: PathBuf,
    /// Whether a process runs with that file, and with no option that jeton has not read.
    pub is_running: bool,
    /// Whether a process runs with that file, with any options.
    pub has_process: bool,
    /// Whether the server asks for no certificate at all.
    pub ignores_certificates: bool,
    /// Whether the server checks certificates against a CA.
    pub has_ca: bool,
    /// Whether the gate checks the TLS key of every client.
    pub has_gate: bool,
    pub trust: ServerTrust,
    /// Why the server may ignore a CRL in its file, with the remedy.
    pub too_old: Option<String>,
    /// The names by which `easyrsa revoke` may find the server's own certificate.
    pub own_names: Vec<String>,
    /// Where the server looks for revoked certificates.
    pub crl: Option<CrlVerify>,
    /// What must change before a revocation in the PKI can reach the server.
    pub crl_prerequisite: Option<String>,
    /// `None` if jeton cannot read them.
    pub roots: Option<TrustedRoots>,
    /// The fingerprints that are enough to connect, each with the file that has it.
    pub fingerprints: BTreeMap<String, PathBuf>,
    /// The line that lets clients connect without a certificate.
    pub password_line: Option<String>,
    /// The line that lets several people use one profile, each with a password.
    pub sharing_line: Option<String>,
    /// The line by which a client without a certificate gets a session token.
    pub token_line: Option<String>,
    /// Whether the running server has loaded what this value describes.
    pub restart: Restart,
    pub files: AccessFiles,
}

/// The root CAs in the files of a server.
#[derive(Clone, Debug, Default)]
pub struct TrustedRoots {
    /// Their public keys.
    pub keys: Vec<Vec<u8>>,
    /// The start of the oldest root, or of the server's certificate if that is earlier. Renewing a
    /// root changes its start, and leaves the server's certificate alone.
    pub since: UnixSeconds,
}

/// Reads the servers with the configuration `files`, or what root has published of them. `ca_file`
/// has the certificate of jeton's present CA.
pub fn read_admission(
    files: &[PathBuf],
    named_pkis: &[PathBuf],
    publication: Option<&Path>,
    ca_file: Option<&Path>,
    now: UnixSeconds,
) -> Admissions {
    let loaded = LoadedServers::load(files, named_pkis, publication, &Calendar::at(now));
    let own = OwnCas::read(ca_file, publication);
    let mut facts = Admissions::default();
    for inspection in &loaded.inspections {
        facts.servers.push(admission(inspection, &own, now));
    }
    facts.blind_spots.extend(loaded.findings.iter().map(ToString::to_string));

    // The service may not see the processes of other users.
    let published =
        publication.filter(|_| !geteuid().is_root()).and_then(published::unnamed_servers);
    let named: Vec<_> = loaded.inspections.iter().collect();
    facts.unnamed = published
        .unwrap_or_else(|| UnnamedServer::find_all(files, &named, ca_file, &mut Vec::new()));

    if let Some((ca, file)) = own.present.as_ref().zip(ca_file) {
        let replaced = replaced_certificates(file);
        let with_same_key = replaced.iter().filter(|old| old.has_same_key(ca));
        let all = with_same_key.chain([ca]);
        facts.ca_since = all.clone().map(Certificate::not_before).min();
        facts.ca = ca.common_name().zip(all.map(Certificate::not_after).max());
    }
    facts
}

pub(in crate::findings) fn admission(
    inspection: &ServerInspection,
    own: &OwnCas,
    now: UnixSeconds,
) -> ServerAdmission {
    let server = &inspection.server;
    let login = &server.login;
    let sharing =
        server.sharing_line().filter(|_| server.passwords() == Passwords::AskedWithCertificate);
    let tokens = login.certificate_optional.as_ref().and(login.generates_tokens.as_ref());

    let mut admission = ServerAdmission {
        name: server.name(),
        file: server.file.clone(),
        is_running: inspection.started_at.is_some() && !inspection.has_other_options,
        has_process: inspection.started_at.is_some(),
        ignores_certificates: login.ignores_certificates,
        sharing_line: sharing.map(ToString::to_string),
        token_line: tokens.map(ToString::to_string),
        has_ca: !server.trusts_only_fingerprints() && !server.login.ignores_certificates,
        has_gate: server.asks_gate() && server.control_keys.len() == 1,
        trust: ServerTrust::new(inspection, own, now),
        too_old: inspection.too_old().map(|it| format!("{}; {}", it.cause, it.remedy)),
        own_names: own_names(inspection),
        crl: server.crl.as_ref().map(|line| line.value.clone()),
        crl_prerequisite: crl_prerequisite(inspection),
        roots: trusted_roots(inspection),
        password_line: server.login.certificate_optional.as_ref().map(ToString::to_string),
        restart: inspection.restart().for_access(),
        files: inspection.access.clone(),
        ..ServerAdmission::default()
    };
    if server.trusts_only_fingerprints()
        && let Some(listed) = &server.peer.fingerprints
    {
        for fingerprint in &listed.value {
            admission.fingerprints.insert(fingerprint.clone(), listed.place.file.clone());
        }
    }
    admission
}

/// Returns the name of the server's certificate in the PKI, and its common name, which is the usual
/// name of that file if the server has a renamed copy.
fn own_names(inspection: &ServerInspection) -> Vec<String> {
    let chain = inspection.certificates.as_deref().and_then(Certificate::decode);
    let common_name = chain.and_then(|chain| chain.first()?.common_name());
    inspection.pkis().filter_map(|pki| pki.server_name.clone()).chain(common_name).collect()
}

fn crl_prerequisite(inspection: &ServerInspection) -> Option<String> {
    let server = &inspection.server;
    // Root makes a closed file readable when it writes a revocation.
    if let Some(FileObstacle::Closed(dir)) = &inspection.crl_obstacle
        && !inspection.is_crl_file_closed()
    {
        return Some(format!("let the server read its CRL: {}", let_enter(server, dir)));
    }
    match server.crl.as_ref().map(|line| &line.value) {
        Some(CrlVerify::File(_) | CrlVerify::Directory(_)) => None,
        Some(CrlVerify::Inline(_)) | None => Some(inspection.before_new_crl_line(format!(
            "write `crl-verify crl.pem` in {}, run `{}` with the PKI's CRL, and restart the server",
            server.file.display(),
            crate::pki::install_crl(&server.file, "FILE")
        ))),
    }
}

fn trusted_roots(inspection: &ServerInspection) -> Option<TrustedRoots> {
    let mut roots = Certificate::decode(inspection.trusted_cas.as_deref()?)?;
    roots.retain(Certificate::is_self_issued);
    let own = inspection.certificates.as_deref().and_then(Certificate::decode).unwrap_or_default();
    let since = roots.iter().map(Certificate::not_before).min()?;
    Some(TrustedRoots {
        keys: roots.iter().map(|root| root.public_key_bytes().to_vec()).collect(),
        since: own.iter().map(Certificate::not_before).fold(since, Ord::min),
    })
}
