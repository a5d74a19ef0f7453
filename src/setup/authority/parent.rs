//! The PKI whose authority signs the one of jeton.

use std::fs;
use std::path::{Path, PathBuf};

use crate::ca::{CaError, CertificateAuthority, CertificateChain};
use crate::failure::Failure;
use crate::mint::signing::passphrase::Passphrase;
use crate::setup::authority::files::{CERTIFICATE, KEY};
use crate::token::UnixSeconds;

/// The authority of a PKI, with its key.
pub(crate) struct Parent {
    pub(crate) authority: CertificateAuthority,
    certificate: PathBuf,
}

impl Parent {
    /// Opens the authority of the easy-rsa PKI in `pki`, or the one that `jeton ca new` created
    /// there.
    pub(crate) fn open(
        pki: &Path,
        passphrase: &Passphrase,
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        let certificate = pki.join(CERTIFICATE);
        let keys = [pki.join("private").join(KEY), pki.join(KEY)];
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
        let key = keys.iter().find(|key| key.try_exists().unwrap_or(true)).ok_or_else(|| {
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
        let passphrase = passphrase.opening(key).map_err(CaError::from)?;
        let authority = CertificateAuthority::read(&certificate, key, passphrase.as_str(), now);
        Ok(Self { authority: authority?, certificate })
    }

    /// Returns `pem`, which this authority signed, with all certificates of its PKI's `ca.crt`.
    pub(crate) fn complete(&self, pem: &str) -> Result<String, Failure> {
        let above = fs::read_to_string(&self.certificate)
            .map_err(|source| CaError::Io { path: self.certificate.clone(), source })?;
        let chain = format!("{pem}\n{above}");
        let chain = CertificateChain::parse(chain.as_bytes(), &self.certificate);
        Ok(chain?.to_pem()?)
    }
}
