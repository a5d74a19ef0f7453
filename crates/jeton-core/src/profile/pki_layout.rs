//! Where a PKI keeps its files. Pure.
//!
//! These are the names that easy-rsa 3 uses. Certificates are also looked up in the places of
//! easy-rsa 2 and `openssl ca`.

use std::path::{Path, PathBuf};

use crate::x509::PkiSerial;

const ISSUED: &str = "issued";

/// Where easy-rsa 3 and jeton keep the certificates that they have revoked.
const REVOKED: &str = "revoked/certs_by_serial";

/// The directories whose certificates are named after their users.
const BY_NAME: [&str; 3] = [ISSUED, "renewed/issued", "expired"];

/// The directories whose certificates are named after their serial numbers, with the extensions.
const BY_SERIAL: [(&str, &str); 4] = [
    ("certs_by_serial", "pem"),
    ("renewed/certs_by_serial", "crt"),
    ("newcerts", "pem"),
    ("", "pem"),
];

/// The paths in the directory of a PKI, whether or not they exist.
#[derive(Clone, Copy, Debug)]
pub struct PkiLayout<'a>(&'a Path);

impl<'a> PkiLayout<'a> {
    /// Describes the PKI in `dir`.
    #[must_use]
    pub const fn new(dir: &'a Path) -> Self {
        Self(dir)
    }

    /// Returns `true` if `file` has the name of an index.
    #[must_use]
    pub fn is_index(file: &Path) -> bool {
        file.ends_with(PkiLayout(Path::new("")).index())
    }

    /// Returns the file that lists every certificate with its status.
    #[must_use]
    pub fn index(self) -> PathBuf {
        self.0.join("index.txt")
    }

    /// Returns the file of the CA's certificate.
    #[must_use]
    pub fn ca_certificate(self) -> PathBuf {
        self.0.join("ca.crt")
    }

    /// Returns the file of the CA's private key.
    #[must_use]
    pub fn ca_key(self) -> PathBuf {
        self.key("ca")
    }

    /// Returns the file that `easyrsa gen-crl` writes.
    #[must_use]
    pub fn crl(self) -> PathBuf {
        self.0.join("crl.pem")
    }

    /// Returns the file with the number of the next CRL.
    #[must_use]
    pub fn crl_number(self) -> PathBuf {
        self.0.join("crlnumber")
    }

    /// Returns the file with the serial number of the next certificate.
    #[must_use]
    pub fn next_serial(self) -> PathBuf {
        self.0.join("serial")
    }

    /// Returns the file that exists while easy-rsa changes the PKI.
    #[must_use]
    pub fn lock(self) -> PathBuf {
        self.0.join("lock.file")
    }

    /// Returns the directory of the current certificates.
    #[must_use]
    pub fn issued(self) -> PathBuf {
        self.0.join(ISSUED)
    }

    /// Returns the directory of the private keys.
    #[must_use]
    pub fn private(self) -> PathBuf {
        self.0.join("private")
    }

    /// Returns the directory of the certificate requests.
    #[must_use]
    pub fn requests(self) -> PathBuf {
        self.0.join("reqs")
    }

    /// Returns the directory to which a revocation moves a certificate, its key and its request.
    #[must_use]
    pub fn revoked(self) -> PathBuf {
        self.0.join("revoked")
    }

    /// Returns the file of the current certificate for `name`.
    #[must_use]
    pub fn certificate(self, name: &str) -> PathBuf {
        self.issued().join(format!("{name}.crt"))
    }

    /// Returns the file of the private key for `name`.
    #[must_use]
    pub fn key(self, name: &str) -> PathBuf {
        self.private().join(format!("{name}.key"))
    }

    /// Returns the file of the certificate `serial` once it is revoked.
    #[must_use]
    pub fn revoked_certificate(self, serial: PkiSerial) -> PathBuf {
        self.0.join(REVOKED).join(format!("{serial}.crt"))
    }

    /// Returns the directories whose certificates are named after their users.
    #[must_use]
    pub fn directories_by_name(self) -> [PathBuf; 3] {
        BY_NAME.map(|dir| self.0.join(dir))
    }

    /// Returns the files in which a certificate for `name` may be, the current one first.
    #[must_use]
    pub fn certificates_by_name(self, name: &str) -> [PathBuf; 3] {
        self.directories_by_name().map(|dir| dir.join(format!("{name}.crt")))
    }

    /// Returns the files in which the certificate `serial` may be, other than its revoked file.
    #[must_use]
    pub fn certificates_by_serial(self, serial: PkiSerial) -> [PathBuf; 4] {
        BY_SERIAL.map(|(dir, extension)| self.0.join(dir).join(format!("{serial}.{extension}")))
    }

    /// Returns the subdirectories that contain certificates, beginning with the revoked ones.
    /// easy-rsa 2 keeps its certificates in the PKI's directory itself.
    pub fn certificate_subdirectories(self) -> impl Iterator<Item = PathBuf> {
        let by_serial = BY_SERIAL.into_iter().map(|(dir, _)| dir).filter(|dir| !dir.is_empty());
        [REVOKED].into_iter().chain(BY_NAME).chain(by_serial).map(|dir| self.0.join(dir))
    }
}
