//! The PKI whose CA certifies jeton's CA.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_mint::keys::passphrase::Passphrase;
use jeton_openvpn::pki::{ca_certificate_file, ca_key_file};
use jeton_redeem::ca::{CertificateAuthority, CertificateChain, read_pem};
use zeroize::Zeroizing;

/// The CA of a PKI, with its key.
pub(crate) struct Parent {
    pub(crate) authority: CertificateAuthority,
    certificate: PathBuf,
    /// Further certificates in PEM, for a PKI whose own file does not reach up to a root.
    above: String,
}

impl Parent {
    /// Opens the CA in `pki`, which is a directory or the file of its certificate. Without `key`,
    /// the private key must have one of the usual names.
    ///
    /// If the key is encrypted and there is no passphrase, this asks on the terminal.
    pub(crate) fn open(
        pki: &Path,
        key: Option<&Path>,
        passphrase: &Passphrase,
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        let certificate = ca_certificate_file(pki);
        // A file that may exist but cannot be accessed is reported when it is read.
        if !certificate.try_exists().unwrap_or(true) {
            return Err(Failure::say(
                format!("{} is not the PKI of a CA: ca.crt is missing", pki.display()),
                "name the directory with ca.crt and private/ca.key, or the file of the CA \
                 certificate. Install scripts leave the PKI at /etc/openvpn/server/easy-rsa/pki or \
                 /etc/openvpn/easy-rsa/pki",
            ));
        }
        let Some(key) = key.map(Path::to_owned).or_else(|| ca_key_file(pki)) else {
            // If the file is a PKCS #12 archive, say, that is the better reason.
            read_pem(&certificate)?;
            return Err(missing_key(pki));
        };

        let ask = || {
            let passphrase = passphrase.opening(&key)?;
            Ok(passphrase.as_str().map(|text| Zeroizing::new(text.to_owned())))
        };
        let authority = CertificateAuthority::read_parent(&certificate, &key, ask, now)?;
        Ok(Self { authority, certificate, above: String::new() })
    }

    /// Returns this CA with the certificates in `pem`, which may include its parents.
    pub(crate) fn below(self, pem: &str) -> Self {
        Self { above: pem.to_owned(), ..self }
    }

    /// Returns `pem`, which this CA signed, with all certificates of its PKI's `ca.crt`.
    pub(crate) fn complete(&self, pem: &str) -> Result<String, Failure> {
        // The file may have the private key, too.
        let own = read_pem(&self.certificate)?;
        let parse = |parts: &[&str]| {
            let chain = Zeroizing::new(parts.join("\n"));
            CertificateChain::parse(chain.as_bytes(), &self.certificate)
        };

        let chain = parse(&[pem, &own]).or_else(|_| parse(&[pem, &own, &self.above]))?;
        Ok(chain.to_pem()?)
    }
}

fn missing_key(pki: &Path) -> Failure {
    let cause = if pki.is_file() {
        format!("found no private key next to the CA certificate {}", pki.display())
    } else {
        format!("the key of the CA is not in {}: private/ca.key is missing", pki.display())
    };
    Failure::say(
        cause,
        "if the key has another name, add --ca-key FILE. If it is on another machine, create a \
         request with `jeton ca new --request` or `jeton ca renew --request`",
    )
}
