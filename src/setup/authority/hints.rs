//! What to do about each error of a CA.

use std::io::ErrorKind;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::{KeyFileError, KeyringError};
use jeton_core::os::durable;
use jeton_core::text::shell;
use jeton_service::certificates::ca::CaError;

/// The ways to go on if the CA of a PKI cannot certify jeton's CA.
const WITHOUT_THIS_CA: &str = "create a second root CA with `jeton ca new --dir DIR`, append \
                               DIR/ca.crt to the VPN server's `ca` file, restart the server, and \
                               give `jeton setup` the option --pki DIR. Or, with a PKI of \
                               easy-rsa 3, hand out its own certificates: `jeton setup \
                               --certificates pki` (with `jeton init`, leave out --issue)";

impl From<CaError> for Failure {
    fn from(error: CaError) -> Self {
        let hint = match &error {
            CaError::ExpiredCrl(_) => {
                "start jeton where the CA's key is, so that it signs a new CRL; check this \
                 machine's clock"
            }
            CaError::FutureCrl(_) => {
                "check the clocks of this machine and of the machine that serves the links"
            }
            CaError::LinkedCrl(_) => "`realpath` prints it; the server can go on using the link",
            CaError::DamagedCrl(_) => {
                "write the CRL of the PKI there again: `easyrsa --days=3650 gen-crl`"
            }
            CaError::Key(error) => return Self::new(error, key_hint(error)),
            CaError::Io { .. } => "check the path and its permissions",
            CaError::NoCertificate(_) => "expected `-----BEGIN CERTIFICATE-----` and what follows",
            CaError::NotAnAuthority(_) => {
                "name the ca.crt of the PKI; to answer a request with easy-rsa, use `easyrsa sign-req \
                 ca NAME`"
            }
            CaError::Incomplete(_) => {
                "add the certificates of the CAs above it to that file; `jeton ca install` also takes \
                 them from further files"
            }
            CaError::PathLength(_)
            | CaError::KeyUsage { .. }
            | CaError::UnsupportedKey { .. }
            | CaError::UnknownSignature { .. } => WITHOUT_THIS_CA,
            CaError::SameName(_) => "choose another name: `jeton ca new --name NAME`",
            CaError::NotRenewed(_) => {
                "`jeton ca show` shows the old certificate; for another CA, name a new directory with \
                 --dir"
            }
            CaError::OtherIssuer(_) => "name the PKI of that CA with --parent",
            CaError::Expired { .. } => "renew it first: no certificate below it is valid any more",
            CaError::KeyAlgorithm(_) | CaError::OtherKey { .. } => {
                "the right key prints the same with `openssl pkey -pubout -in KEY` as the certificate \
                 with `openssl x509 -noout -pubkey -in CERTIFICATE`; --ca-key FILE names the key of a \
                 parent CA"
            }
            CaError::Request(_) => {
                "create it with `jeton ca new --request` or `jeton ca renew --request`"
            }
            CaError::ForeignCrl(_) => {
                "if the CA was replaced, use its new certificate here and wherever jeton runs"
            }
            CaError::NoCrl => "expected `-----BEGIN X509 CRL-----` and what follows",
            CaError::NameTooLong(..) => "choose a shorter name",
            CaError::Signature | CaError::Encoding(_) | CaError::Build(_) => {
                return Self::bug(&error);
            }
        };
        Self::new(&error, hint)
    }
}

fn key_hint(error: &KeyringError) -> String {
    let hint = match error {
        KeyringError::File { path, source } => return key_file_hint(path, source),
        KeyringError::Exposed(_) => "find out who could have read it",
        KeyringError::Io { source, .. } if source.kind() == ErrorKind::PermissionDenied => {
            "run this as the owner of the key, or as root"
        }
        KeyringError::Io { .. }
        | KeyringError::NotAFile(_)
        | KeyringError::TooLarge(_)
        | KeyringError::Writable(_)
        | KeyringError::NoPurpose { .. }
        | KeyringError::Duplicate { .. }
        | KeyringError::NoSigningKey { .. }
        | KeyringError::NoPrivateKey { .. }
        | KeyringError::Ambiguous { .. }
        | KeyringError::Exists(_) => {
            "check that this path names the file with the CA's private key"
        }
    };
    hint.to_owned()
}

fn key_file_hint(path: &Path, error: &KeyFileError) -> String {
    let hint = match error {
        KeyFileError::PassphraseNeeded => {
            "pass it with --passphrase-file FILE or in the variable JETON_PASSPHRASE"
        }
        KeyFileError::WrongPassphrase => {
            "give the passphrase of this key; if `jeton ca new` needs two, --parent-passphrase-file \
             FILE has the passphrase of the parent CA"
        }
        KeyFileError::Der => return conversion("openssl pkey -inform DER -aes256", path),
        KeyFileError::Pkcs12 => {
            let hint = conversion("openssl pkcs12 -nocerts -aes256", path);
            return format!("{hint}. For an old archive, OpenSSL 3 also needs -legacy");
        }
        KeyFileError::Encryption(_) | KeyFileError::DerivationCost => {
            return conversion("openssl pkey -aes256", path);
        }
        KeyFileError::SeveralKeys => {
            "copy the CA's key into a file of its own; --ca-key FILE names the key of a parent CA"
        }
        KeyFileError::NoKey | KeyFileError::Label { .. } => {
            "find the file with the CA's private key; --ca-key FILE names the key of a parent CA"
        }
        KeyFileError::Pem
        | KeyFileError::DamagedBlock
        | KeyFileError::Malformed
        | KeyFileError::Algorithm(_)
        | KeyFileError::PublicHalf
        | KeyFileError::PublicKey(_) => "copy the file again, or restore it from a backup",
    };
    hint.to_owned()
}

/// Returns the hint to convert `key` with `command`, which writes an encrypted copy beside it.
fn conversion(command: &str, key: &Path) -> String {
    let copy = shell::path(&durable::parent(key).join("ca-converted.key"));
    format!(
        "convert it with `{command} -in {} -out {copy}`, and use that copy: --ca-key {copy} for a \
         parent CA, or `profiles.ca_key` for jeton's own",
        shell::path(key)
    )
}
