//! Why a certificate or its key cannot be used.

use std::io;
use std::path::PathBuf;

use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use thiserror::Error;

/// What is wrong with a certificate. The text continues a sentence.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum CertificateFault {
    /// It becomes valid at this time.
    #[error("is not valid before {0}: clients refuse it")]
    NotYetValid(UnixSeconds),
    /// It stopped being valid at this time.
    #[error("expired at {0}: clients refuse it")]
    Expired(UnixSeconds),
    /// Clients connect to a host that it does not name.
    #[error("is not for the host of `public_url`: clients refuse it")]
    OtherHost,
    /// It expires at this time, should have been renewed, and is an error from the second time on.
    #[error("expires at {0} and has not been renewed")]
    ExpiresSoon(UnixSeconds, UnixSeconds),
}

impl CertificateFault {
    /// Returns `true` if clients refuse the certificate already.
    pub const fn is_refused(self) -> bool {
        !matches!(self, Self::ExpiresSoon(..))
    }

    /// Returns the problem of the certificate that messages call `what`.
    pub fn to_problem(self, what: &str) -> Problem {
        let cause = format!("{what} {self}");
        match self {
            Self::ExpiresSoon(_, error_from) => Problem::warning(cause)
                .named(ProblemName::LinksCertificateOverdue)
                .becoming_error_at(error_from),
            Self::NotYetValid(_) | Self::Expired(_) | Self::OtherHost => {
                Problem::fault(cause).named(ProblemName::LinksCertificateRefused)
            }
        }
    }
}

/// Why a certificate or its key is rejected. Contains no part of the key.
#[derive(Debug, Error)]
pub enum TlsError {
    /// A file cannot be read.
    #[error("cannot read {path}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// Users other than the owner have access to the key file.
    #[error("{path} is a private key with mode {mode:03o}, which gives other users access")]
    KeyMode {
        /// The file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The file contains no certificate.
    #[error("{path} contains no PEM certificate")]
    NoCertificate {
        /// The file.
        path: PathBuf,
    },
    /// The file contains no unencrypted private key.
    #[error("{path} contains no PEM private key without a passphrase")]
    NoKey {
        /// The file.
        path: PathBuf,
    },
    /// The file is not PEM.
    #[error("{path} is damaged: {cause}")]
    Pem {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        cause: &'static str,
    },
    /// The first certificate of the chain cannot be parsed.
    #[error("the first certificate in {path} cannot be parsed")]
    Certificate {
        /// The file.
        path: PathBuf,
        /// The parser's error.
        source: x509_cert::der::Error,
    },
    /// The key cannot be used, or does not match the certificate.
    #[error("the key in {key} does not match the certificate in {chain}")]
    Pair {
        /// The file of the certificate.
        chain: PathBuf,
        /// The file of the key.
        key: PathBuf,
        /// The error of rustls.
        source: rustls::Error,
    },
    /// Clients would refuse the new certificate, but accept the current one.
    #[error("the certificate in {path} {fault}")]
    Unusable {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        fault: CertificateFault,
    },
    /// The provider lacks something that TLS needs.
    #[error("cannot set up TLS")]
    Setup(#[source] rustls::Error),
}
