//! Says which clients each server admits, so that the ways in of a user can be judged.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jeton_core::profile::Passwords;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl, PkiSerial};
use rustix::process::geteuid;

use super::access_files::AccessFiles;
use super::authority::{first_in, is_from_former_ca};
use super::inspection::{FileObstacle, ServerInspection};
use super::loading::LoadedServers;
use super::missing_rows::MissingRows;
use super::pair::Calendar;
use super::permissions::let_enter;
use super::published;
use super::roots::{accepted_cas, is_from_discarded_ca, replaced_certificates};
use super::unnamed::UnnamedServer;
use crate::server::{CrlVerify, Restart};

/// For how many seconds after the date of its last CRL a CA may have signed certificates. A CRL is
/// dated a minute back, and is renewed once a minute.
const CRL_LAG_S: u64 = CRL_BACKDATED_S + 120;
const CRL_BACKDATED_S: u64 = 60;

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
    /// The PKI that the server trusts, if it is near the server or a setting names it.
    pub pki: Option<PathBuf>,
    /// Whether the index of that PKI belongs to another user than root.
    pub has_pki_of_user: bool,
    /// Whether that PKI is known not to have the key of its CA.
    pub lacks_ca_key: bool,
    /// The revocations that a new CRL of that PKI would undo.
    pub missing_rows: Option<MissingRows>,
    /// Whether the server's files show certificates that the PKI does not know, as in an old copy.
    pub has_outdated_index: bool,
    /// Why the server may ignore a CRL in its file, with the remedy.
    pub too_old: Option<String>,
    /// The names by which `easyrsa revoke` may find the server's own certificate.
    pub own_names: Vec<String>,
    /// The certificates of that PKI that the server refuses.
    pub revoked: BTreeSet<PkiSerial>,
    /// Where the server looks for revoked certificates.
    pub crl: Option<CrlVerify>,
    /// What must change before a revocation in the PKI can reach the server.
    pub crl_prerequisite: Option<String>,
    pub former_cas: Vec<FormerCa>,
    /// `None` if jeton cannot read them.
    pub roots: Option<TrustedRoots>,
    /// The names of trusted CAs that are neither the PKI's nor jeton's.
    pub foreign_cas: Vec<String>,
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

/// A CA that jeton had before, known by the CRL that it has left at a server.
#[derive(Clone, Debug)]
pub struct FormerCa {
    pub name: String,
    /// The CA has signed no certificate after this time, as far as its last CRL shows.
    pub used_until: UnixSeconds,
    /// The serial numbers in that CRL.
    pub revoked: BTreeSet<PkiSerial>,
    /// Whether the server refuses the CA itself.
    pub is_revoked: bool,
    /// Whether the server's files no longer contain the root above the CA.
    pub is_discarded: bool,
}

impl FormerCa {
    /// Returns `true` if the server's files admit the devices of this CA.
    pub const fn is_trusted(&self) -> bool {
        !self.is_revoked && !self.is_discarded
    }

    /// Returns `true` if the CA may have signed the certificate of a device, and has not revoked it.
    /// The ledger does not say which CA has signed a device, so the time of the download decides.
    pub fn may_vouch_for(&self, serial: PkiSerial, created_at: UnixSeconds) -> bool {
        created_at <= self.used_until && !self.revoked.contains(&serial)
    }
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
    let ca = ca_file.and_then(first_in);
    let chains = ca_file.map(|file| published::ca_chains(file, publication)).unwrap_or_default();
    let mut facts = Admissions::default();
    for inspection in &loaded.inspections {
        facts.servers.push(admission(inspection, ca.as_ref(), &chains, now));
    }
    facts.blind_spots.extend(loaded.findings.iter().map(ToString::to_string));

    // The service may not see the processes of other users.
    let published =
        publication.filter(|_| !geteuid().is_root()).and_then(published::unnamed_servers);
    let named: Vec<_> = loaded.inspections.iter().collect();
    facts.unnamed = published
        .unwrap_or_else(|| UnnamedServer::find_all(files, &named, ca_file, &mut Vec::new()));

    if let Some((ca, file)) = ca.as_ref().zip(ca_file) {
        let replaced = replaced_certificates(file);
        let with_same_key = replaced.iter().filter(|old| old.has_same_key(ca));
        let all = with_same_key.chain([ca]);
        facts.ca_since = all.clone().map(Certificate::not_before).min();
        facts.ca = ca.common_name().zip(all.map(Certificate::not_after).max());
    }
    facts
}

pub(super) fn admission(
    inspection: &ServerInspection,
    own_ca: Option<&Certificate>,
    chains: &[Certificate],
    now: UnixSeconds,
) -> ServerAdmission {
    let server = &inspection.server;
    let crls = Crl::decode(inspection.crls.as_deref().unwrap_or_default());
    let pki_ca = Certificate::decode(inspection.pki_ca.as_slice()).unwrap_or_default().pop();
    let revoked = refused_serials(inspection, &crls, pki_ca.as_ref(), now);
    let former_crls = crls.iter().filter(|crl| is_from_former_ca(crl, own_ca));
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
        pki: inspection.pki.clone(),
        has_pki_of_user: inspection.pki_owner.is_some(),
        lacks_ca_key: inspection.has_ca_key == Some(false),
        missing_rows: inspection.missing_rows.clone(),
        has_outdated_index: has_outdated_index(inspection, chains),
        too_old: inspection.too_old().map(|it| format!("{}; {}", it.cause, it.remedy)),
        own_names: own_names(inspection),
        crl: server.crl.as_ref().map(|line| line.value.clone()),
        crl_prerequisite: crl_prerequisite(inspection),
        former_cas: former_crls
            .map(|crl| former_ca(inspection, crl, &crls, &revoked, chains))
            .collect(),
        roots: trusted_roots(inspection),
        foreign_cas: foreign_cas(inspection, pki_ca.as_ref(), own_ca),
        password_line: server.login.certificate_optional.as_ref().map(ToString::to_string),
        restart: inspection.restart().for_access(),
        files: inspection.access.clone(),
        revoked,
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

/// jeton's own CAs, which are among `chains`, are in no index until they are revoked there.
fn has_outdated_index(inspection: &ServerInspection, chains: &[Certificate]) -> bool {
    let own: BTreeSet<_> =
        chains.iter().filter_map(|ca| PkiSerial::from_bytes(ca.serial())).collect();
    !inspection.unknown_serials.is_subset(&own)
}

/// Returns the name of the server's certificate in the PKI, and its common name, which is the usual
/// name of that file if the server has a renamed copy.
fn own_names(inspection: &ServerInspection) -> Vec<String> {
    let chain = inspection.certificates.as_deref().and_then(Certificate::decode);
    let common_name = chain.and_then(|chain| chain.first()?.common_name());
    inspection.name_in_pki.iter().cloned().chain(common_name).collect()
}

fn serials(crl: &Crl) -> impl Iterator<Item = PkiSerial> {
    crl.serials().filter_map(PkiSerial::from_bytes)
}

/// Returns the certificates of `pki_ca` that the server refuses. If that CA is not known, the CRL of
/// any trusted CA counts.
fn refused_serials(
    inspection: &ServerInspection,
    crls: &[Crl],
    pki_ca: Option<&Certificate>,
    now: UnixSeconds,
) -> BTreeSet<PkiSerial> {
    // A server that cannot find the file goes on with the CRL that it has. One that finds a closed
    // file has either loaded that file as root, or refuses everyone.
    if inspection.crl_obstacle.is_some() && !inspection.is_crl_file_closed() {
        return BTreeSet::new();
    }

    let cas = match pki_ca {
        Some(ca) => vec![ca.clone()],
        None => inspection.trusted_cas.as_deref().and_then(Certificate::decode).unwrap_or_default(),
    };
    let in_crls = cas
        .iter()
        .flat_map(|ca| inspection.refused_by(crls, ca, now))
        .filter_map(PkiSerial::from_bytes);
    let in_index = inspection.pki_revocations.iter().flat_map(|revoked| &revoked.certificates);
    let in_directory = in_index.filter(|entry| inspection.has_serial_file(&entry.serial));
    in_crls.chain(in_directory.filter_map(|entry| PkiSerial::from_bytes(&entry.serial))).collect()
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
        Some(CrlVerify::Inline(_)) | None => Some(format!(
            "write `crl-verify crl.pem` in {}, run `{}` with the PKI's CRL, and restart the server",
            server.file.display(),
            crate::pki::install_crl(&server.file, "FILE")
        )),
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

fn former_ca(
    inspection: &ServerInspection,
    crl: &Crl,
    all_crls: &[Crl],
    refused: &BTreeSet<PkiSerial>,
    chains: &[Certificate],
) -> FormerCa {
    let name = crl.issuer_common_name().unwrap_or_default();
    let in_index = inspection.pki_revocations.iter().flat_map(|revoked| &revoked.certificates);
    let own_serials = in_index
        .filter(|entry| entry.name == name)
        .filter_map(|entry| PkiSerial::from_bytes(&entry.serial));
    let is_revoked = inspection.revoked_users.contains(&name)
        && inspection.server.crl_file().is_some()
        && own_serials.clone().all(|serial| refused.contains(&serial));

    let trusted = inspection.trusted_cas.as_deref().and_then(Certificate::decode);
    let is_discarded = is_from_discarded_ca(crl, chains, trusted.as_deref());
    let revocations =
        own_serials.flat_map(|serial| all_crls.iter().filter_map(move |it| it.revoked_at(serial)));
    let used_until = last_use(crl.this_update(), revocations.max().filter(|_| is_revoked));
    FormerCa { name, used_until, revoked: serials(crl).collect(), is_revoked, is_discarded }
}

/// Returns until when a CA may have signed certificates. jeton stops downloads when its CA is revoked,
/// so the revocation ends that time, unless the CA has signed a CRL since.
fn last_use(last_crl: UnixSeconds, revoked_at: Option<UnixSeconds>) -> UnixSeconds {
    let by_crl = last_crl.plus(CRL_LAG_S);
    revoked_at
        .filter(|at| last_crl.plus(CRL_BACKDATED_S) <= *at)
        .map_or(by_crl, |at| at.min(by_crl))
}

/// Returns the names of the trusted CAs of which jeton has no index. That includes a root above the
/// PKI's CA, which may have signed other CAs.
fn foreign_cas(
    inspection: &ServerInspection,
    pki_ca: Option<&Certificate>,
    own_ca: Option<&Certificate>,
) -> Vec<String> {
    let Some(trusted) = inspection.trusted_cas.as_deref().and_then(Certificate::decode) else {
        return vec!["in a file that jeton cannot read".to_owned()];
    };
    let known = [pki_ca, own_ca];
    let is_known = |ca: &Certificate| known.iter().flatten().any(|known| known.has_same_key(ca));
    accepted_cas(&trusted, &[])
        .into_iter()
        .filter(|ca| !is_known(ca))
        .map(Certificate::label)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_revocation_ends_the_use_of_a_ca_that_has_signed_no_crl_since() {
        for (revoked_at, expected) in
            [(None, 180), (Some(59), 180), (Some(60), 60), (Some(999), 180)]
        {
            let found = last_use(UnixSeconds::new(0), revoked_at.map(UnixSeconds::new));
            assert_eq!(found, UnixSeconds::new(expected), "{revoked_at:?}");
        }
    }
}
