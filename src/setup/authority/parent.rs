//! The PKI whose authority signs the one of jeton.

use std::io;
use std::path::{Path, PathBuf};

use crate::ca::{CaError, CertificateAuthority, CertificateChain};
use crate::failure::Failure;
use crate::mint::signing::passphrase::Passphrase;
use crate::os::input;
use crate::setup::authority::files::CERTIFICATE;
use crate::token::UnixSeconds;

/// The authority of a PKI, with its key.
pub(crate) struct Parent {
    pub(crate) authority: CertificateAuthority,
    certificate: PathBuf,
    /// Further certificates in PEM, for a PKI whose own file does not reach up to a root.
    above: String,
}

/// The names of an authority's certificate: of easy-rsa, of configuration tools, and of OpenSSL.
const CERTIFICATES: [&str; 4] = [CERTIFICATE, "ca.pem", "ca-cert.pem", "cacert.pem"];

/// Returns the certificate of the authority in `pki`, which may be that file itself.
pub(crate) fn certificate_of(pki: &Path) -> PathBuf {
    if pki.is_file() {
        return pki.to_owned();
    }
    let found = CERTIFICATES.map(|name| pki.join(name)).into_iter().find(|file| file.is_file());
    found.unwrap_or_else(|| pki.join(CERTIFICATE))
}

/// Returns the key of that authority, which is beside its certificate or in `private`.
pub(crate) fn key_of(pki: &Path) -> Option<PathBuf> {
    let certificate = certificate_of(pki);
    let stem = certificate.file_stem()?.to_str()?;
    let stem =
        stem.strip_suffix("cert").map_or(stem, |rest| rest.trim_end_matches(['-', '_', '.']));
    let names = [".key", "-key.pem", ".key.pem", "key.pem"].map(|end| format!("{stem}{end}"));
    let dirs = [certificate.with_file_name("private"), certificate.parent()?.to_owned()];
    let mut all = dirs.iter().flat_map(|dir| names.iter().map(move |name| dir.join(name)));
    // A file that may exist but cannot be accessed is reported by what reads it.
    all.find(|key| {
        key.try_exists().unwrap_or_else(|error| error.kind() == io::ErrorKind::PermissionDenied)
    })
}

impl Parent {
    /// Opens the authority of the easy-rsa PKI in `pki`, or the one that `jeton ca new` created
    /// there.
    pub(crate) fn open(
        pki: &Path,
        passphrase: &Passphrase,
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        let certificate = certificate_of(pki);
        let not_a_pki = |what: &str| {
            Failure::say(
                format!("{} is not the PKI of an authority: {what}", pki.display()),
                "name the directory with ca.crt and private/ca.key. Installers leave it at \
                 /etc/openvpn/server/easy-rsa/pki or /etc/openvpn/easy-rsa/pki",
            )
        };
        // A file that may exist but cannot be accessed is reported by what reads it.
        if !certificate.try_exists().unwrap_or(true) {
            return Err(not_a_pki("ca.crt is missing"));
        }
        let key = key_of(pki).ok_or_else(|| {
            let missing = "private/ca.key is missing";
            if !pki.join("issued").is_dir() {
                return not_a_pki(missing);
            }
            Failure::say(
                format!("the key of the authority is not in {}: {missing}", pki.display()),
                "if it is on another machine, create a request for that: `jeton ca new --request`, or \
                 `jeton ca renew --request`",
            )
        })?;
        let passphrase = passphrase.opening(&key).map_err(CaError::from)?;
        let authority = CertificateAuthority::read(&certificate, &key, passphrase.as_str(), now);
        Ok(Self { authority: authority?, certificate, above: String::new() })
    }

    /// Returns this authority with the certificates in `pem`, among which those above it may be.
    pub(crate) fn below(self, pem: &str) -> Self {
        Self { above: pem.to_owned(), ..self }
    }

    /// Returns `pem`, which this authority signed, with all certificates of its PKI's `ca.crt`.
    pub(crate) fn complete(&self, pem: &str) -> Result<String, Failure> {
        let above = input::pem(&self.certificate, input::KEY_MAX)
            .map_err(|source| CaError::Io { path: self.certificate.clone(), source })?;
        let chain = format!("{pem}\n{}", *above);
        let parse = |chain: &str| CertificateChain::parse(chain.as_bytes(), &self.certificate);
        let chain = parse(&chain).or_else(|_| parse(&format!("{chain}\n{}", self.above)));
        Ok(chain?.to_pem()?)
    }
}
