//! The CAs that a server trusts. A file that cannot be read counts as having no certificate.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::input;
use jeton_core::profile::PkiLayout;
use jeton_core::x509::Certificate;

use crate::server::{Located, PemSource, VpnServer};

/// What easy-rsa, configuration tools and OpenSSL call the CA's certificate.
const CA_FILES: [&str; 4] = ["ca.crt", "ca.pem", "ca-cert.pem", "cacert.pem"];

/// The most files of `capath` that are read.
const CA_FILES_MAX: usize = 1_000;

/// The most files of `issued` that are listed.
const ISSUED_MAX: usize = 200_000;

/// Returns the file with the CA's certificate in `pki`. `pki` may also be that file itself.
pub fn ca_certificate_file(pki: &Path) -> PathBuf {
    if pki.is_file() {
        return pki.to_owned();
    }
    let found = CA_FILES.iter().map(|name| pki.join(name)).find(|file| file.is_file());
    found.unwrap_or_else(|| PkiLayout::new(pki).ca_certificate())
}

/// The certificates in `ca` and `capath` of a server.
pub(super) struct TrustedCas(pub(super) Vec<Certificate>);

impl TrustedCas {
    pub(super) fn read(server: &VpnServer) -> Self {
        let mut certificates = certificates_at(server.ca.as_ref());
        if let Some(dir) = &server.ca_directory
            && let Ok(entries) = fs::read_dir(&dir.value)
        {
            for entry in entries.flatten().take(CA_FILES_MAX) {
                certificates.extend(read_certificates(&entry.path()));
            }
        }
        Self(certificates)
    }

    /// Returns whether the CA in `file` is trusted, or was signed by a trusted CA; `None` if either
    /// side has no certificate. Keys are compared, because a renewed certificate keeps its key.
    pub(super) fn accept_clients_of(&self, file: &Path) -> Option<bool> {
        if self.0.is_empty() {
            return None;
        }

        let chain = read_certificates(file);
        let ca = chain.first()?;
        Some(share_a_key(&chain, &self.0) || self.0.iter().any(|issuer| ca.is_issued_by(issuer)))
    }
}

/// Returns the files of the certificates that easy-rsa has issued in `pki`, and has not revoked.
pub fn issued_files(pki: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(PkiLayout::new(pki).issued()).into_iter().flatten().flatten();
    let paths = entries.take(ISSUED_MAX).map(|entry| entry.path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "crt"))
}

/// Returns the certificates in the PEM file at `path`.
pub fn read_certificates(path: &Path) -> Vec<Certificate> {
    // Opening a named pipe could block forever.
    if !path.is_file() {
        return Vec::new();
    }
    input::bytes(path, input::KEY_MAX).map(|pem| parse(&pem)).unwrap_or_default()
}

/// Returns the certificates in the file or the inline block of a server's option.
pub fn certificates_at(source: Option<&Located<PemSource>>) -> Vec<Certificate> {
    match source.map(|source| &source.value) {
        None => Vec::new(),
        Some(PemSource::File(path)) => read_certificates(path),
        Some(PemSource::Inline(text)) => parse(text.as_bytes()),
    }
}

fn parse(pem: &[u8]) -> Vec<Certificate> {
    Certificate::parse_pem(pem).flatten().collect()
}

/// Returns `true` if a certificate in `left` has the public key of a certificate in `right`.
pub fn share_a_key(left: &[Certificate], right: &[Certificate]) -> bool {
    left.iter().any(|certificate| right.iter().any(|other| certificate.has_same_key(other)))
}
