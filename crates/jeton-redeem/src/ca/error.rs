//! Why a CA cannot be used.

use std::io;
use std::path::PathBuf;

use jeton_core::keyring::KeyringError;
use jeton_core::token::UnixSeconds;
use thiserror::Error;
use x509_cert::{builder, der};

/// Why a CA cannot be used, or cannot issue a certificate.
#[derive(Debug, Error)]
pub enum CaError {
    /// A file cannot be read or written.
    #[error("cannot use {path}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A file contains no certificate, or a damaged one.
    #[error("{0} contains no certificate in PEM format, or a damaged one")]
    NoCertificate(PathBuf),
    /// The first certificate belongs to a client or a server.
    #[error("the first certificate in {0} is not a CA certificate")]
    NotAnAuthority(PathBuf),
    /// The key usage of a CA certificate lacks something that jeton needs.
    #[error("the CA in {path} may not sign {what}: its key usage does not allow that")]
    KeyUsage {
        /// The file.
        path: PathBuf,
        /// `certificates` or `CRLs`.
        what: &'static str,
    },
    /// jeton cannot sign with keys of the kind that the CA has.
    #[error(
        "the key of the CA in {path} uses {kind}, but jeton signs only with RSA of 2048 to 8192 \
         bits, ECDSA on P-256, P-384 or P-521, and Ed25519"
    )]
    UnsupportedKey {
        /// The file of the certificate.
        path: PathBuf,
        /// The algorithm, with its size or curve.
        kind: String,
    },
    /// The issuer of a certificate is in the file, but jeton cannot check its signature.
    #[error("jeton cannot verify the certificate of {subject} in {path}: it is signed with {how}")]
    UnknownSignature {
        /// The file.
        path: PathBuf,
        /// The subject of the certificate.
        subject: String,
        /// The issuer's kind of key, or the signature algorithm.
        how: String,
    },
    /// The file lacks a certificate between the CA and its root.
    #[error("{0} is missing a certificate of the chain up to the root CA")]
    Incomplete(PathBuf),
    /// A parent does not allow a CA below it (RFC 5280, section 4.2.1.9).
    #[error("a CA in {0} allows no further CA below it: its path length is limited")]
    PathLength(PathBuf),
    /// A CA would have the name of its parent, so OpenVPN could not tell them apart.
    #[error("the parent CA has the same name: {0}")]
    SameName(String),
    /// A certificate from a renewal is not for the same CA.
    #[error(
        "the first certificate in {0} has another name, key or issuer than the old certificate"
    )]
    NotRenewed(PathBuf),
    /// A certificate from a renewal has another key identifier than the old certificate.
    #[error(
        "the first certificate in {path} does not keep the key identifier {expected}, so the VPN \
         server would admit revoked devices again"
    )]
    OtherKeyIdentifier {
        /// The file.
        path: PathBuf,
        /// The identifier of the old certificate, in hexadecimal.
        expected: String,
    },
    /// A certificate was issued by another CA, which has this name.
    #[error("the certificate was issued by another CA: {0}")]
    OtherIssuer(String),
    /// The certificate has expired.
    #[error("the CA certificate {path} expired at {at}")]
    Expired {
        /// The file.
        path: PathBuf,
        /// The first moment at which it is no longer valid.
        at: UnixSeconds,
    },
    /// The private key cannot be read.
    #[error(transparent)]
    Key(#[from] KeyringError),
    /// The private key cannot be parsed as a key that jeton signs with.
    #[error("the key in {0} is damaged, or is another kind of key than the CA certificate has")]
    KeyAlgorithm(PathBuf),
    /// The private key belongs to another certificate.
    #[error("the key in {key} does not belong to the first certificate in {certificate}")]
    OtherKey {
        /// The key.
        key: PathBuf,
        /// The certificate.
        certificate: PathBuf,
    },
    /// The common name would be longer than OpenVPN reads.
    #[error("the name of {0} is too long for a certificate: it has more than {1} bytes")]
    NameTooLong(String, usize),
    /// A signature cannot be made.
    #[error("cannot sign")]
    Signature,
    /// A certificate cannot be encoded.
    #[error("cannot encode a certificate")]
    Encoding(#[from] der::Error),
    /// A certificate cannot be built.
    #[error("cannot build a certificate: {0}")]
    Build(builder::Error),
    /// A text has no CRL.
    #[error("that is not a CRL")]
    NoCrl,
    /// A CRL is not from the CA with this name.
    #[error("{0} did not sign this CRL")]
    ForeignCrl(String),
    /// A CRL expired at this time. A VPN server would refuse every client.
    #[error("this CRL expired at {0}")]
    ExpiredCrl(UnixSeconds),
    /// A CRL has this date, which is in the future.
    #[error("this CRL is dated {0}, which is in the future on this machine")]
    FutureCrl(UnixSeconds),
    /// The file for CRLs is a symbolic link.
    #[error("{0} is a symbolic link: expected the name of the file that it leads to")]
    LinkedCrl(PathBuf),
    /// A certificate request is not valid.
    #[error("the certificate request is not valid")]
    Request(#[from] super::RequestError),
}

impl From<builder::Error> for CaError {
    fn from(error: builder::Error) -> Self {
        Self::Build(error)
    }
}
