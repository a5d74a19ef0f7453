//! The certificate that this node has received from another node, in `https/certificate.pem` of the
//! ledger's directory.
//!
//! ```text
//! jeton https certificate 1
//! FINGERPRINT HOST               the configured certificate that it replaces; what it is for
//! the key and the chain, PEM
//! ```
//!
//! Once the administrator changes the configured certificate or the public URL, the file no longer
//! applies.

use std::io;
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_core::text::format_version::NewerFormat;
use jeton_core::x509::Certificate;
use zeroize::Zeroizing;

const MAGIC: &str = "jeton https certificate 1\n";

/// Where a node keeps a received certificate for `host`.
#[derive(Debug)]
pub struct CertificateStore {
    file: PathBuf,
    pub(super) host: String,
}

impl CertificateStore {
    pub fn new(ledger_dir: &Path, host: &str) -> Self {
        Self { file: ledger_dir.join("https/certificate.pem"), host: host.to_owned() }
    }

    /// Returns the file with the key and the chain, if they replace the certificate in `configured`.
    pub fn file_replacing(&self, configured: &Path) -> Option<&Path> {
        let stored = input::regular(&self.file, input::KEY_MAX).ok()?;
        stored.starts_with(self.header(configured).ok()?.as_bytes()).then_some(&self.file)
    }

    /// Stores `pem`, a key and its chain, as the replacement of the certificate in `configured`.
    pub(super) fn write(&self, configured: &Path, pem: &str) -> io::Result<()> {
        if let Ok(stored) = input::regular(&self.file, input::KEY_MAX) {
            NewerFormat::check(MAGIC, &*stored).map_err(io::Error::other)?;
        }
        let text = Zeroizing::new([&self.header(configured)?, pem].concat());
        durable::create_dirs(durable::parent(&self.file), 0o700)?;
        durable::replace(&self.file, 0o600, text.as_bytes())
    }

    fn header(&self, configured: &Path) -> io::Result<String> {
        let pem = input::regular_or_linked(configured, input::KEY_MAX)?;
        let leaf = Certificate::parse_pem(&pem).flatten().next();
        let leaf = leaf.ok_or_else(|| io::Error::other("`public.tls_cert` has no certificate"))?;
        Ok(format!("{MAGIC}{} {}\n", leaf.fingerprint(), self.host))
    }
}
