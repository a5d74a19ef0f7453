//! The client certificates that a PKI has as files, although its index lacks them.
//!
//! To issue a name again, administrators remove its line from `index.txt`. The first certificate
//! then stays valid, and no CRL ever lists it. Some playbooks sign with `openssl x509`, which writes
//! no line at all and keeps no copy, so the files that jeton finds may not be all of them.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::os::file_version::FileStamp;
use jeton_core::x509::{
    CLIENT_AUTH, Certificate, CertificateKey, PkiDevice, PkiSerial, SignatureCheck,
    is_jeton_ca_name,
};
use serde::{Deserialize, Serialize};

use super::is_world_writable;
use super::older::OlderDetails;
use super::trusted::{ca_certificate_file, read_certificates};

/// Where easy-rsa 3 and jeton keep the certificates that they have revoked.
const REVOKED: &str = "revoked/certs_by_serial";

/// Where easy-rsa 3, `openssl ca` and easy-rsa 2 keep the certificates that they have issued. Of two
/// files with one certificate the first is reported, so the revoked files come first.
pub(super) const DIRECTORIES: [&str; 8] = [
    REVOKED,
    "issued",
    "certs_by_serial",
    "renewed/issued",
    "renewed/certs_by_serial",
    "expired",
    "newcerts",
    "",
];

/// The most files of one directory that are looked at.
const FILES_MAX: usize = 200_000;

/// How deep, and in how many directories, to search for certificates outside [`DIRECTORIES`].
const DEPTH_MAX: usize = 2;
const OTHER_DIRECTORIES_MAX: usize = 1_000;

/// Directories that contain no certificate which is not also in [`DIRECTORIES`].
const SKIPPED: [&str; 7] =
    ["ccd", "inline", "jeton-revocations", "private", "renewed", "reqs", "revoked"];

/// A certificate of a user that the index lacks.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnindexedCertificate {
    pub certificate: PkiDevice,
    /// The directory of the PKI.
    pub pki: PathBuf,
    pub file: PathBuf,
    #[serde(default)]
    pub older: OlderDetails,
}

/// Returns the file in which `pki` keeps the certificate `serial` once that is revoked.
pub fn revoked_file(pki: &Path, serial: PkiSerial) -> PathBuf {
    pki.join(REVOKED).join(format!("{serial}.crt"))
}

impl UnindexedCertificate {
    /// Returns `true` if the PKI had revoked the certificate before its line was removed.
    pub fn was_revoked(&self) -> bool {
        self.file == revoked_file(&self.pki, self.certificate.serial)
    }

    /// Returns `true` if the PKI's own tools have kept the file, so that only its line was removed.
    pub(super) fn was_indexed(&self) -> bool {
        let mut own = DIRECTORIES.into_iter().filter(|dir| !dir.is_empty());
        own.any(|dir| self.file.parent() == Some(&self.pki.join(dir)))
            || self.pki.join(format!("{}.pem", self.certificate.serial)).exists()
    }
}

/// Looks at the certificate files of one PKI, and opens each only once.
#[derive(Debug, Default)]
pub(super) struct CertificateFiles {
    ca: Option<Certificate>,
    clients: HashMap<PathBuf, (FileStamp, Option<(PkiDevice, OlderDetails)>)>,
}

/// What the certificate files of a PKI add to its index.
#[derive(Debug, Default)]
pub(super) struct FileSurvey {
    pub(super) unindexed: Vec<UnindexedCertificate>,
    /// The names of the files in which easy-rsa keeps the indexed certificates, without the extension.
    pub(super) file_names: HashMap<PkiSerial, String>,
}

impl CertificateFiles {
    /// Searches below `pki` and below `server_dirs` for the client certificates of the CA in `pki`.
    pub(super) fn survey(
        &mut self,
        pki: &Path,
        server_dirs: &[PathBuf],
        indexed: &HashSet<PkiSerial>,
    ) -> FileSurvey {
        let Some(ca) = read_certificates(&ca_certificate_file(pki)).into_iter().next() else {
            return FileSurvey::default();
        };
        if self.ca.as_ref() != Some(&ca) {
            *self = Self { ca: Some(ca.clone()), ..Self::default() };
        }
        let is_named_after_entry = |file: &Path| {
            let stem = file.file_stem().and_then(|stem| stem.to_str()?.parse::<PkiSerial>().ok());
            let dir = durable::parent(file);
            (dir == pki || dir.ends_with("certs_by_serial") || dir.ends_with("newcerts"))
                && stem.is_some_and(|serial| indexed.contains(&serial))
        };

        let mut found = FileSurvey::default();
        let mut seen = HashSet::new();
        for file in certificate_files(pki, server_dirs).filter(|file| !is_named_after_entry(file)) {
            let Some((certificate, mut older)) = self.client_in(&file, &ca) else { continue };
            let name = chosen_name(&file, certificate.serial);
            if indexed.contains(&certificate.serial) {
                // Elsewhere, a file may be any copy.
                let dir = durable::parent(&file);
                if let Some(name) = name.filter(|_| dir == pki || dir.ends_with("issued")) {
                    found.file_names.entry(certificate.serial).or_insert(name);
                }
            } else if read_certificates(&file)
                .iter()
                .any(|it| may_be_client(it) && may_be_from(it, &ca))
                && seen.insert(certificate.serial)
            {
                older.file_name = name.filter(|name| name != older.common_name(&certificate.user));
                let pki = pki.to_owned();
                found.unindexed.push(UnindexedCertificate { certificate, pki, file, older });
            }
        }
        found.unindexed.sort_by_key(|unindexed| unindexed.certificate.serial);
        found
    }

    fn client_in(&mut self, file: &Path, ca: &Certificate) -> Option<(PkiDevice, OlderDetails)> {
        if let Some((stamp, client)) = self.clients.get(file)
            && stamp.is_current()
        {
            return client.clone();
        }
        let stamp = FileStamp::new(file);
        let client = read_certificates(file).iter().find_map(|one| as_client(one, ca));
        self.clients.insert(file.to_owned(), (stamp, client.clone()));
        client
    }
}

/// Returns `true` unless another CA has signed `certificate`. A former CA may have the same name.
pub fn may_be_from(certificate: &Certificate, ca: &Certificate) -> bool {
    certificate.names_issuer(ca) && certificate.check_signature(ca) != SignatureCheck::Invalid
}

/// Returns the files that may contain a certificate, beginning with those in [`DIRECTORIES`].
fn certificate_files(pki: &Path, server_dirs: &[PathBuf]) -> impl Iterator<Item = PathBuf> {
    let mut dirs: Vec<_> = DIRECTORIES.iter().map(|dir| pki.join(dir)).collect();
    add_subdirectories(pki, DEPTH_MAX, &mut dirs);
    for dir in server_dirs {
        add_directory(dir, DEPTH_MAX, &mut dirs);
    }
    let paths = dirs.into_iter().flat_map(|dir| entries(&dir)).map(|entry| entry.path());
    paths.filter(|path| {
        path.extension().is_some_and(|end| end == "crt" || end == "pem" || end == "ovpn")
    })
}

fn add_directory(dir: &Path, depth: usize, dirs: &mut Vec<PathBuf>) {
    let is_wanted = dirs.len() < OTHER_DIRECTORIES_MAX
        && !dirs.iter().any(|known| known == dir)
        && !SKIPPED.iter().any(|name| dir.ends_with(name))
        && !dir.join("index.txt").exists()
        && !is_world_writable(dir);
    if is_wanted {
        dirs.push(dir.to_owned());
        add_subdirectories(dir, depth, dirs);
    }
}

fn add_subdirectories(dir: &Path, depth: usize, dirs: &mut Vec<PathBuf>) {
    let Some(depth) = depth.checked_sub(1) else { return };
    for entry in entries(dir).filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())) {
        add_directory(&entry.path(), depth, dirs);
    }
}

fn entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten().take(FILES_MAX)
}

/// Returns the name of `file` without the extension, unless that is the `serial` number.
fn chosen_name(file: &Path, serial: PkiSerial) -> Option<String> {
    let stem = file.file_stem()?.to_string_lossy();
    (stem.parse() != Ok(serial)).then(|| stem.into_owned())
}

/// Returns `true` if a server may accept `certificate` from a client. That includes one which is marked
/// as a CA, unless its key usage is only that of a CA.
///
/// Source: OpenSSL 3.0, `check_purpose_ssl_client` in `crypto/x509/v3_purp.c`.
pub(super) fn may_be_client(certificate: &Certificate) -> bool {
    if certificate.has_purpose(CLIENT_AUTH) == Some(false) {
        return false;
    }
    !certificate.is_ca()
        || (!certificate.is_self_issued()
            && !certificate.common_name().is_some_and(|name| is_jeton_ca_name(&name))
            && certificate
                .key_usage()
                .is_none_or(|it| it.digital_signature() || it.key_agreement()))
}

fn as_client(certificate: &Certificate, ca: &Certificate) -> Option<(PkiDevice, OlderDetails)> {
    if !may_be_client(certificate) || !certificate.names_issuer(ca) {
        return None;
    }
    let serial = PkiSerial::from_bytes(certificate.serial())?;
    let name = certificate.common_name().unwrap_or_default();
    let (user, not_after) = (serial.listed_name(&name), certificate.not_after().plus(1));
    let older = OlderDetails::new(Some(CertificateKey::issued_by(ca, serial)), &name);
    Some((
        PkiDevice { serial, user, not_after },
        OlderDetails { is_ca: certificate.is_ca(), ..older },
    ))
}
