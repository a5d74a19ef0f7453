//! What to do about each error of an authority.

use crate::ca::CaError;
use crate::failure::Failure;
use crate::keyring::{KeyFileError, KeyringError};

impl From<CaError> for Failure {
    fn from(error: CaError) -> Self {
        let hint = match &error {
            CaError::ExpiredCrl(_) => {
                "start a node that signs a new one; check this machine's clock"
            }
            CaError::FutureCrl(_) => "check the clock of this machine, and those of the nodes",
            CaError::LinkedCrl(_) => "`realpath` prints it; the server can go on using the link",
            CaError::DamagedCrl(_) => {
                "write the list of the PKI there again: `easyrsa --days=3650 gen-crl`"
            }
            CaError::Key(error) => return Self::new(error, key_hint(error)),
            CaError::Io { .. } => "check the path and its permissions",
            CaError::NoCertificate(_) => "expected `-----BEGIN CERTIFICATE-----` and what follows",
            CaError::NotAnAuthority(_) => {
                "name the certificate of an authority: `easyrsa sign-req ca NAME` signs one"
            }
            CaError::Incomplete(_) => {
                "add the certificates above it, up to the root, to that file; `jeton ca install` also \
                 takes them from further files"
            }
            CaError::PathLength(_) => {
                "use the root as the parent, or create another root: `jeton ca new`"
            }
            CaError::SameName(_) => "choose another one: `jeton ca new --name NAME`",
            CaError::NotRenewed(_) => {
                "`jeton ca show` shows the old one; for another authority, name a new directory with \
                 --dir"
            }
            CaError::OtherIssuer(_) => "name the PKI of that authority with --parent",
            CaError::Expired { .. } => "renew it first: no certificate below it is valid any more",
            CaError::KeyAlgorithm(_) => "use another parent, or create a root: `jeton ca new`",
            CaError::OtherKey { .. } => {
                "find the certificate of this key, or the key of this certificate"
            }
            CaError::Request(_) => {
                "create it with `jeton ca new --request` or `jeton ca renew --request`"
            }
            CaError::ForeignCrl(_) => {
                "if the authority was replaced, use its new certificate here and at the nodes"
            }
            CaError::NoCrl => "expected `-----BEGIN X509 CRL-----` and what follows",
            CaError::NameTooLong(..) => "choose a shorter one",
            CaError::Signature | CaError::Encoding(_) | CaError::Build(_) => {
                return Self::bug(&error);
            }
        };
        Self::new(&error, hint)
    }
}

const fn key_hint(error: &KeyringError) -> &'static str {
    match error {
        KeyringError::File { source: KeyFileError::PassphraseNeeded, .. } => {
            "pass it with --passphrase-file FILE or in the variable JETON_PASSPHRASE"
        }
        KeyringError::File { source: KeyFileError::WrongPassphrase, .. } => {
            "is it the passphrase of another key? `jeton ca new --parent-passphrase-file FILE` names that \
             of the parent's"
        }
        KeyringError::File { .. } => {
            "if OpenSSL reads it, convert it: openssl pkcs8 -topk8 -v2 aes256 -in FILE -out NEW"
        }
        KeyringError::Exposed(_) => "find out who could have read it",
        KeyringError::Io { .. }
        | KeyringError::NotAFile(_)
        | KeyringError::TooLarge(_)
        | KeyringError::Writable(_)
        | KeyringError::NoPurpose { .. }
        | KeyringError::Duplicate { .. }
        | KeyringError::NoSigningKey { .. }
        | KeyringError::NoPrivateKey { .. }
        | KeyringError::Ambiguous { .. }
        | KeyringError::Exists(_) => "run this as the owner of the key, or as root",
    }
}
