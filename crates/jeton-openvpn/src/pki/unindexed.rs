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
use jeton_core::token::UserName;
use jeton_core::x509::{CLIENT_AUTH, Certificate, PkiDevice, PkiSerial, SignatureCheck};
use serde::{Deserialize, Serialize};

use super::is_world_writable;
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
    clients: HashMap<PathBuf, (FileStamp, Option<PkiDevice>)>,
}

impl CertificateFiles {
    /// Returns the client certificates of the CA in `pki` whose serial numbers are not `indexed`.
    /// Searches below `pki` and below `server_dirs`.
    pub(super) fn unindexed(
        &mut self,
        pki: &Path,
        server_dirs: &[PathBuf],
        indexed: &HashSet<PkiSerial>,
    ) -> Vec<UnindexedCertificate> {
        let Some(ca) = read_certificates(&ca_certificate_file(pki)).into_iter().next() else {
            return Vec::new();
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

        let mut found = Vec::new();
        let mut seen = HashSet::new();
        for file in certificate_files(pki, server_dirs).filter(|file| !is_named_after_entry(file)) {
            if let Some(certificate) = self.client_in(&file, &ca)
                && !indexed.contains(&certificate.serial)
                && read_certificates(&file).iter().any(|one| !one.is_ca() && may_be_from(one, &ca))
                && seen.insert(certificate.serial)
            {
                found.push(UnindexedCertificate { certificate, pki: pki.to_owned(), file });
            }
        }
        found.sort_by_key(|unindexed| unindexed.certificate.serial);
        found
    }

    fn client_in(&mut self, file: &Path, ca: &Certificate) -> Option<PkiDevice> {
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

fn as_client(certificate: &Certificate, ca: &Certificate) -> Option<PkiDevice> {
    if certificate.is_ca()
        || certificate.has_purpose(CLIENT_AUTH) == Some(false)
        || !certificate.names_issuer(ca)
    {
        return None;
    }
    Some(PkiDevice {
        serial: PkiSerial::from_bytes(certificate.serial())?,
        user: UserName::new(certificate.common_name()?.as_str()).ok()?,
        not_after: certificate.not_after().plus(1),
    })
}
