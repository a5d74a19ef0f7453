//! Parses X.509 certificates and certificate revocation lists (CRLs, RFC 5280). Pure.
//!
//! This module returns facts, and leaves the decisions to its callers. Above all, the check of a
//! signature has three results. `ca` accepts only a valid signature. `vpn::findings` predicts what
//! OpenSSL does, so it also accepts a signature whose algorithm jeton does not know.

#![cfg_attr(
    not(feature = "server"),
    expect(dead_code, unused_imports, reason = "the core needs only some of the fields")
)]

mod certificate;
mod crl;
mod key;
pub(crate) mod name;
#[cfg(feature = "server")]
mod name_hash;
pub(crate) mod pem;
pub(crate) mod pem_text;
#[cfg(feature = "server")]
mod signature;
#[cfg(test)]
#[cfg(feature = "server")]
mod tests;

use thiserror::Error;
use x509_cert::der::asn1::AnyRef;
pub(crate) use x509_cert::der::asn1::ObjectIdentifier;
pub(crate) use x509_cert::der::oid::db::rfc5280::{
    ID_KP_CLIENT_AUTH as CLIENT_AUTH, ID_KP_SERVER_AUTH as SERVER_AUTH,
};
use x509_cert::der::{self, Decode as _, Tag};
use x509_cert::time::Time;

pub(crate) use self::certificate::Certificate;
pub(crate) use self::crl::Crl;
pub(crate) use self::key::KeyKind;
#[cfg(feature = "server")]
pub(crate) use self::name_hash::name_hash;
#[cfg(feature = "server")]
pub(crate) use self::signature::{SignatureCheck, check_signature};
use crate::token::UnixSeconds;

/// Why a certificate or a CRL cannot be parsed.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub(crate) enum ParseError {
    #[error("a PEM block lacks a whole BEGIN or END line")]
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
