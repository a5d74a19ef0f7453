//! Finds a certificate in a PKI, checks that it is a client's, and moves its files as easy-rsa does.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::profile::PkiLayout;
use jeton_core::token::UserName;
use jeton_core::x509::{CLIENT_AUTH, Certificate, SERVER_AUTH};
use jeton_ledger::PkiSerial;
use jeton_openvpn::pki::{certificates_at, issued_files, read_certificates};
use jeton_openvpn::server::VpnServer;

/// The directories and extensions of the exports that `easyrsa revoke` deletes.
const EXPORTS: [(&str, &str); 7] = [
    ("", "creds"),
    ("inline", "inline"),
    ("inline/private", "inline"),
    ("issued", "p7b"),
    ("private", "p12"),
    ("private", "p8"),
    ("private", "p1"),
];

/// Finds certificates by their serial numbers in one PKI.
pub(super) struct CertificateSearch<'a> {
    pki: &'a Path,
    /// The files in `issued`, which need not be named after their users. They are read at most once,
    /// or many searches would take quadratic time.
    issued: OnceCell<BTreeMap<PkiSerial, PathBuf>>,
}

impl<'a> CertificateSearch<'a> {
    pub(super) const fn new(pki: &'a Path) -> Self {
        Self { pki, issued: OnceCell::new() }
    }

    pub(super) fn find(&self, serial: PkiSerial, user: &UserName) -> Option<CertificateFile> {
        let (pki, read) = (PkiLayout::new(self.pki), |path| CertificateFile::read(path, serial));
        let by_name = pki.certificates_by_name(user.as_str());
        if let Some(file) = by_name.into_iter().find_map(read) {
            return Some(file);
        }
        let under_other_name = self.issued().get(&serial).cloned();
        let by_serial = pki.certificates_by_serial(serial);
        under_other_name.into_iter().chain(by_serial).find_map(read)
    }

    fn issued(&self) -> &BTreeMap<PkiSerial, PathBuf> {
        self.issued.get_or_init(|| {
            let mut paths = BTreeMap::new();
            for path in issued_files(self.pki) {
                let certificate = read_certificates(&path).into_iter().next();
                if let Some(serial) = certificate.and_then(|it| PkiSerial::from_bytes(it.serial()))
                {
                    paths.entry(serial).or_insert(path);
                }
            }
            paths
        })
    }
}

/// A certificate, and the file in the PKI that has it.
pub(super) struct CertificateFile {
    serial: PkiSerial,
    pub(super) path: PathBuf,
    pub(super) certificate: Certificate,
}

impl CertificateFile {
    /// Finds a certificate among the files of those that the PKI has revoked.
    pub(super) fn find_revoked(pki: &Path, serial: PkiSerial) -> Option<Self> {
        Self::read(PkiLayout::new(pki).revoked_certificate(serial), serial)
    }

    fn read(path: PathBuf, serial: PkiSerial) -> Option<Self> {
        let certificate = read_certificates(&path).into_iter().next()?;
        let is_wanted = PkiSerial::from_bytes(certificate.serial()) == Some(serial);
        is_wanted.then_some(Self { serial, path, certificate })
    }

    /// Returns `true` unless a CA or a server may depend on the certificate.
    pub(super) fn is_of_client(&self, servers: &[VpnServer]) -> bool {
        let certificate = &self.certificate;
        let mut in_use = servers.iter().flat_map(|server| certificates_at(server.cert.as_ref()));
        !certificate.is_ca()
            && certificate.has_purpose(SERVER_AUTH) != Some(true)
            && certificate.has_purpose(CLIENT_AUTH) != Some(false)
            && !in_use.any(|own| own.has_same_key(certificate))
    }

    /// Moves the files to `revoked`, so that the installer can use the name again. The exports go to
    /// `attic`, because jeton deletes nothing. The certificate goes last, so that this can be repeated.
    pub(super) fn retire(&self, pki: &Path, attic: &Path) -> io::Result<()> {
        let dir = durable::parent(&self.path);
        let layout = PkiLayout::new(pki);
        if layout.directories_by_name().iter().all(|place| place != dir) {
            // The PKI's own tools leave a file that is named by its serial number in place.
            return keep_as_revoked(pki, self.serial, &self.certificate);
        }

        let serial = self.serial;
        let revoked = layout.revoked();
        // The key and the request of a renewed certificate belong to its successor, too.
        if dir == layout.issued() {
            let name = self.path.file_stem().unwrap_or_default().display();
            for (dir, end) in [("private", "key"), ("reqs", "req")] {
                let to = revoked.join(format!("{dir}_by_serial/{serial}.{end}"));
                move_file(&pki.join(format!("{dir}/{name}.{end}")), &to)?;
            }
            for (dir, end) in EXPORTS {
                let file = Path::new(dir).join(format!("{name}.{end}"));
                move_file(&pki.join(&file), &attic.join(serial.to_string()).join(&file))?;
            }
        }
        move_file(&self.path, &layout.revoked_certificate(serial))
    }
}

/// Puts a copy of `certificate` among the revoked files, unless one is there. It is root's evidence
/// of the revocation if the row is deleted.
pub(super) fn keep_as_revoked(
    pki: &Path,
    serial: PkiSerial,
    certificate: &Certificate,
) -> io::Result<()> {
    let file = PkiLayout::new(pki).revoked_certificate(serial);
    if file.exists() {
        return Ok(());
    }
    durable::create_dirs(durable::parent(&file), 0o700)?;
    durable::update(&file, 0o600, certificate.to_pem().as_bytes())
}

/// Moves a file if it exists, and never replaces another file.
fn move_file(from: &Path, to: &Path) -> io::Result<()> {
    if !from.exists() || to.exists() {
        return Ok(());
    }
    durable::create_dirs(durable::parent(to), 0o700)?;
    durable::rename(from, to)?;
    durable::sync_name(from)
}
