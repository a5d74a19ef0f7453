//! The client certificates that a PKI has as files, although its index lacks them.
//!
//! To issue a name again, administrators remove its line from `index.txt`. The first certificate
//! then stays valid, and no CRL ever lists it.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileStamp;
use jeton_core::token::UserName;
use jeton_core::x509::{CLIENT_AUTH, Certificate, PkiDevice, PkiSerial};
use serde::{Deserialize, Serialize};

use super::trusted::{ca_certificate_file, read_certificates};

/// Where easy-rsa 3, `openssl ca` and easy-rsa 2 keep the certificates that they have issued.
pub(super) const DIRECTORIES: [&str; 8] = [
    "issued",
    "certs_by_serial",
    "renewed/issued",
    "renewed/certs_by_serial",
    "revoked/certs_by_serial",
    "expired",
    "newcerts",
    "",
];

/// The most files of one directory that are looked at.
const FILES_MAX: usize = 200_000;

/// A certificate of a user that the index lacks.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnindexedCertificate {
    pub certificate: PkiDevice,
    /// The directory of the PKI.
    pub pki: PathBuf,
    pub file: PathBuf,
}

/// Looks at the certificate files of PKIs, and opens each only once.
#[derive(Debug, Default)]
pub(super) struct CertificateFiles(HashMap<PathBuf, (FileStamp, Option<PkiDevice>)>);

impl CertificateFiles {
    /// Returns the client certificates of the CA in `pki` whose serial numbers are not `indexed`.
    pub(super) fn unindexed(
        &mut self,
        pki: &Path,
        indexed: &HashSet<PkiSerial>,
    ) -> Vec<UnindexedCertificate> {
        let Some(ca) = read_certificates(&ca_certificate_file(pki)).into_iter().next() else {
            return Vec::new();
        };
        let is_named_after_entry = |file: &Path| {
            let stem = file.file_stem().and_then(|stem| stem.to_str()?.parse::<PkiSerial>().ok());
            !file.with_file_name("").ends_with("issued")
                && stem.is_some_and(|serial| indexed.contains(&serial))
        };

        let mut found = Vec::new();
        let mut seen = HashSet::new();
        for file in certificate_files(pki).filter(|file| !is_named_after_entry(file)) {
            if let Some(certificate) = self.client_in(&file, &ca)
                && !indexed.contains(&certificate.serial)
                && seen.insert(certificate.serial)
            {
                found.push(UnindexedCertificate { certificate, pki: pki.to_owned(), file });
            }
        }
        found.sort_by_key(|unindexed| unindexed.certificate.serial);
        found
    }

    fn client_in(&mut self, file: &Path, ca: &Certificate) -> Option<PkiDevice> {
        if let Some((stamp, client)) = self.0.get(file)
            && stamp.is_current()
        {
            return client.clone();
        }
        let stamp = FileStamp::new(file);
        let client = read_certificates(file).first().and_then(|first| as_client(first, ca));
        self.0.insert(file.to_owned(), (stamp, client.clone()));
        client
    }
}

fn certificate_files(pki: &Path) -> impl Iterator<Item = PathBuf> {
    let entries =
        move |dir| fs::read_dir(pki.join(dir)).into_iter().flatten().flatten().take(FILES_MAX);
    let paths = DIRECTORIES.into_iter().flat_map(entries).map(|entry| entry.path());
    paths.filter(|path| path.extension().is_some_and(|end| end == "crt" || end == "pem"))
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
