//! The client certificates that a PKI has as files, although its index lacks them.
//!
//! To issue a name again, administrators remove its line from `index.txt`. The first certificate
//! then stays valid, and no CRL ever lists it. Some playbooks sign with `openssl x509`, which writes
//! no line at all and keeps no copy, so the files that jeton finds may not be all of them.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::os::file_version::FileStamp;
use jeton_core::profile::PkiLayout;
use jeton_core::x509::{
    CLIENT_AUTH, Certificate, CertificateKey, PkiDevice, PkiSerial, SignatureCheck,
    is_jeton_ca_name,
};
use serde::{Deserialize, Serialize};

use super::is_world_writable;
use super::older::OlderDetails;
use super::trusted::{ca_certificate_file, read_certificates};

/// The most files of one directory that are looked at.
const FILES_MAX: usize = 200_000;

/// How deep, and in how many directories, to search for certificates outside the usual places.
const DEPTH_MAX: usize = 2;
const OTHER_DIRECTORIES_MAX: usize = 1_000;

/// Directories that contain no certificate which is not also in a usual place.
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

impl UnindexedCertificate {
    /// Returns `true` if the PKI had revoked the certificate before its line was removed.
    pub fn was_revoked(&self) -> bool {
        self.file == PkiLayout::new(&self.pki).revoked_certificate(self.certificate.serial)
    }

    /// Returns `true` if the PKI's own tools have kept the file, so that only its line was removed.
    pub(super) fn was_indexed(&self) -> bool {
        let mut own = PkiLayout::new(&self.pki).certificate_subdirectories();
        own.any(|dir| self.file.parent() == Some(&dir))
            || self.pki.join(format!("{}.pem", self.certificate.serial)).exists()
    }
}

/// Looks at the certificate files of one PKI, and opens each only once.
#[derive(Debug, Default)]
pub(super) struct CertificateFiles {
    ca: Option<Certificate>,
    opened: HashMap<PathBuf, (FileStamp, FileContent)>,
}

/// The certificates of one CA in a file.
#[derive(Clone, Debug)]
struct FileContent {
    client: Option<(PkiDevice, OlderDetails)>,
    /// Those that can sign others, in PEM.
    intermediates: Vec<String>,
}

/// What the certificate files of a PKI add to its index.
#[derive(Debug, Default)]
pub(super) struct FileSurvey {
    pub(super) unindexed: Vec<UnindexedCertificate>,
    /// The CAs below the PKI's, in PEM.
    pub(super) intermediates: BTreeSet<String>,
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
            let FileContent { client, intermediates } = self.open(&file, &ca);
            found.intermediates.extend(intermediates);
            let Some((certificate, mut older)) = client else { continue };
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

    fn open(&mut self, file: &Path, ca: &Certificate) -> FileContent {
        if let Some((stamp, content)) = self.opened.get(file)
            && stamp.is_current()
        {
            return content.clone();
        }
        let stamp = FileStamp::new(file);
        let certificates = read_certificates(file);
        let intermediates = certificates.iter().filter(|one| is_foreign_intermediate(one, ca));
        let content = FileContent {
            client: certificates.iter().find_map(|one| as_client(one, ca)),
            intermediates: intermediates.map(Certificate::to_pem).collect(),
        };
        self.opened.insert(file.to_owned(), (stamp, content.clone()));
        content
    }
}

/// Returns `true` unless another CA has signed `certificate`. A former CA may have the same name.
pub fn may_be_from(certificate: &Certificate, ca: &Certificate) -> bool {
    certificate.names_issuer(ca) && certificate.check_signature(ca) != SignatureCheck::Invalid
}

/// Returns the files that may contain a certificate, beginning with the usual places. Of two files
/// with one certificate the first is reported, so the revoked files come first.
pub(crate) fn certificate_files(
    pki: &Path,
    server_dirs: &[PathBuf],
) -> impl Iterator<Item = PathBuf> {
    let mut dirs: Vec<_> = PkiLayout::new(pki).certificate_subdirectories().collect();
    dirs.push(pki.to_owned());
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
        && !PkiLayout::new(dir).index().exists()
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

/// Returns `true` if OpenSSL accepts `certificate` as the issuer of other certificates.
pub(super) fn can_sign(certificate: &Certificate) -> bool {
    certificate.is_ca() && certificate.key_usage().is_none_or(|usage| usage.key_cert_sign())
}

/// Returns `true` if `ca` has signed `certificate` as a CA that is not jeton's. Each profile from jeton
/// contains such a certificate, and a former CA of jeton shows itself by its CRL.
fn is_foreign_intermediate(certificate: &Certificate, ca: &Certificate) -> bool {
    can_sign(certificate)
        && !certificate.has_same_key(ca)
        && !certificate.common_name().is_some_and(|name| is_jeton_ca_name(&name))
        && may_be_from(certificate, ca)
}

fn as_client(certificate: &Certificate, ca: &Certificate) -> Option<(PkiDevice, OlderDetails)> {
    if !may_be_client(certificate) || !certificate.names_issuer(ca) {
        return None;
    }
    let serial = PkiSerial::from_bytes(certificate.serial())?;
    let name = certificate.common_name().unwrap_or_default();
    let (user, not_after) = (serial.listed_name(&name), certificate.not_after().plus(1));
    let older = OlderDetails::new(
        Some(CertificateKey::issued_by(ca, serial)),
        &name,
        certificate.tunnel_name(),
    );
    Some((
        PkiDevice { serial, user, not_after },
        OlderDetails { is_ca: certificate.is_ca(), ..older },
    ))
}
