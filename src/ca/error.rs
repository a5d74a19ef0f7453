//! Why an authority cannot be used.

use std::io;
use std::path::PathBuf;

use thiserror::Error;
use x509_cert::{builder, der};

use crate::keyring::KeyringError;
use crate::token::UnixSeconds;

/// Why an authority cannot be used, or cannot issue a certificate.
#[derive(Debug, Error)]
#[non_exhaustive]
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
    /// The first certificate is not one of an authority, or may not sign certificates and CRLs.
    #[error("the first certificate in {0} is not one of an authority")]
    NotAnAuthority(PathBuf),
    /// The file lacks a certificate between the authority and its root.
    #[error("{0} lacks the certificate that issued another one in it")]
    Incomplete(PathBuf),
    /// An authority above does not allow this one below it (RFC 5280, section 4.2.1.9).
    #[error("an authority in {0} may not have this one below it: its path length is limited")]
    PathLength(PathBuf),
    /// An authority would have the name of the one above it, so no one could tell them apart.
    #[error("the authority above has the same name: {0}")]
    SameName(String),
    /// A certificate that should renew another one is not for the same authority.
    #[error(
        "the first certificate in {0} has another name, key or issuer than the one that it replaces"
    )]
    NotRenewed(PathBuf),
    /// A certificate was issued by another authority, which has this name.
    #[error("the authority above is another one: {0}")]
    OtherIssuer(String),
    /// The certificate has expired.
    #[error("the authority's certificate {path} expired at {at}")]
    Expired {
        /// The file.
        path: PathBuf,
        /// The first moment at which it is no longer valid.
        at: UnixSeconds,
    },
    /// The private key cannot be read.
    #[error(transparent)]
    Key(#[from] KeyringError),
    /// The private key is of an unknown kind.
    #[error("the key in {0} is neither RSA nor ECDSA nor Ed25519")]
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
    /// A text has no list of revoked certificates.
    #[error("that is not a list of revoked certificates")]
    NoCrl,
    /// A list of revoked certificates is not that of the authority with this name.
    #[error("{0} did not sign this list of revoked certificates")]
    ForeignCrl(String),
    /// A list of revoked certificates expired at this time. A VPN server would refuse every client.
    #[error("this list of revoked certificates expired at {0}")]
    ExpiredCrl(UnixSeconds),
    /// A list of revoked certificates has this date, which is in the future.
    #[error("this list is dated {0}, which is in the future on this machine")]
    FutureCrl(UnixSeconds),
    /// The file for lists of revoked certificates is a symbolic link.
    #[error("{0} is a symbolic link: expected the name of the file that it leads to")]
    LinkedCrl(PathBuf),
    /// The file has a list of revoked certificates that is not valid PEM.
    #[error("{0} has a damaged list of revoked certificates")]
    DamagedCrl(PathBuf),
    /// A certificate request is not valid.
    #[error("the certificate request is not valid")]
    Request(#[from] super::RequestError),
}

impl From<builder::Error> for CaError {
    fn from(error: builder::Error) -> Self {
        Self::Build(error)
    }
}
