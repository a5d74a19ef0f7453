//! Parses X.509 certificates and certificate revocation lists (CRLs, RFC 5280). Pure.
//!
//! This module returns facts, and leaves the decisions to its callers. Above all, the check of a
//! signature has three results. jeton's CA accepts only a valid signature. `openssl` predicts what
//! OpenSSL does, so it also accepts a signature whose algorithm jeton does not know.

#[cfg(feature = "program")]
mod ca_crls;
mod certificate;
mod certificate_key;
mod crl;
mod key;
pub mod name;
#[cfg(feature = "program")]
mod name_hash;
#[cfg(feature = "program")]
pub mod openssl;
#[cfg(feature = "program")]
pub mod params;
pub mod pem;
mod pki_serial;
mod secret_keys;
#[cfg(feature = "program")]
mod signature;
#[cfg(test)]
#[cfg(feature = "program")]
mod tests;

use thiserror::Error;
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::{self, Decode as _, Tag};
use x509_cert::time::Time;

#[cfg(feature = "program")]
pub use self::ca_crls::CaCrls;
pub use self::certificate::Certificate;
pub use self::certificate_key::{CertificateKey, CertificateKeyError};
pub use self::crl::{Crl, EXPIRIES, is_jeton_ca_name, is_jeton_crl};
pub use self::key::KeyCurve;
pub(crate) use self::key::KeyKind;
#[cfg(feature = "program")]
pub use self::name_hash::name_hash;
pub use self::pem::blocks_labeled;
pub use self::pki_serial::{PkiDevice, PkiSerial, PkiSerialError};
pub use self::secret_keys::{KeySearch, SecretKind};
#[cfg(feature = "program")]
pub use self::signature::{SignatureCheck, check_signature};
use crate::token::UnixSeconds;
pub use x509_cert::der::asn1::ObjectIdentifier;
pub use x509_cert::der::oid::db::rfc5280::{
    ID_KP_CLIENT_AUTH as CLIENT_AUTH, ID_KP_SERVER_AUTH as SERVER_AUTH,
};

/// Why a certificate or a CRL cannot be parsed.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum ParseError {
    #[error("a PEM block is missing a whole BEGIN or END line")]
    Truncated,
    #[error("a PEM block is not plain base64")]
    Base64,
    #[error(transparent)]
    Der(#[from] der::Error),
}

/// Splits a certificate, a CRL or a request into its content, signature algorithm and signature.
fn signed_parts(der: &[u8]) -> der::Result<[AnyRef<'_>; 3]> {
    let parts = Vec::<AnyRef<'_>>::from_der(der)?;
    parts.try_into().map_err(|_| Tag::Sequence.length_error().into())
}

fn unix_seconds(time: Time) -> UnixSeconds {
    UnixSeconds::new(time.to_unix_duration().as_secs())
}
