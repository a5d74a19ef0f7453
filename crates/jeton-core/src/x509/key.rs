//! The algorithm and size of a public key. Pure.

use std::fmt;

use x509_cert::der::Decode as _;
use x509_cert::der::asn1::UintRef;
use x509_cert::der::oid::db::{rfc5912, rfc8410};
use x509_cert::spki::SubjectPublicKeyInfoOwned;

use super::ObjectIdentifier;

/// The names of algorithms and curves that keys of other programs have.
const NAMES: [(&str, &str); 15] = [
    ("1.2.840.113549.1.1.1", "RSA"),
    ("1.2.840.113549.1.1.10", "RSA-PSS"),
    ("1.2.840.113549.1.3.1", "Diffie-Hellman"),
    ("1.2.840.10040.4.1", "DSA"),
    ("1.2.840.10045.2.1", "ECDSA"),
    ("1.3.101.110", "X25519"),
    ("1.3.101.111", "X448"),
    ("1.3.101.113", "Ed448"),
    ("1.2.840.10045.3.1.1", "prime192v1"),
    ("1.3.132.0.10", "secp256k1"),
    ("1.3.132.0.33", "secp224r1"),
    ("1.3.132.0.39", "sect571r1"),
    ("1.3.36.3.3.2.8.1.1.7", "brainpoolP256r1"),
    ("1.3.36.3.3.2.8.1.1.11", "brainpoolP384r1"),
    ("1.3.36.3.3.2.8.1.1.13", "brainpoolP512r1"),
];

/// What kind of key a certificate has.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum KeyKind {
    Rsa {
        bits: usize,
    },
    /// ECDSA on P-256, P-384 or P-521, with the name that TLS has for the curve.
    NistCurve(&'static str),
    OtherCurve(ObjectIdentifier),
    /// ECDSA with the parameters of the curve in place of its name.
    ExplicitCurve,
    Ed25519,
    Other(ObjectIdentifier),
}

impl KeyKind {
    pub(super) fn from_public_key(key: &SubjectPublicKeyInfoOwned) -> Self {
        match key.algorithm.oid {
            rfc5912::RSA_ENCRYPTION => Self::Rsa { bits: modulus_bits(key).unwrap_or(0) },
            rfc5912::ID_EC_PUBLIC_KEY => match named_curve(key) {
                Some(rfc5912::SECP_256_R_1) => Self::NistCurve("secp256r1"),
                Some(rfc5912::SECP_384_R_1) => Self::NistCurve("secp384r1"),
                Some(rfc5912::SECP_521_R_1) => Self::NistCurve("secp521r1"),
                Some(curve) => Self::OtherCurve(curve),
                None => Self::ExplicitCurve,
            },
            rfc8410::ID_ED_25519 => Self::Ed25519,
            algorithm => Self::Other(algorithm),
        }
    }

    /// Returns `true` if aws-lc-rs signs and verifies with keys of this kind.
    pub const fn is_supported(self) -> bool {
        matches!(self, Self::Rsa { bits: 2048..=8192 } | Self::NistCurve(_) | Self::Ed25519)
    }
}

impl fmt::Display for KeyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rsa { bits } => write!(f, "RSA with {bits} bits"),
            Self::NistCurve(curve) => write!(f, "ECDSA on the curve {curve}"),
            Self::OtherCurve(curve) => match known_name(*curve) {
                Some(name) => write!(f, "ECDSA on the curve {name}"),
                None => write!(f, "ECDSA on the curve {curve}"),
            },
            Self::ExplicitCurve => f.write_str("ECDSA with explicit curve parameters"),
            Self::Ed25519 => f.write_str("Ed25519"),
            Self::Other(algorithm) => match known_name(*algorithm) {
                Some(name) => f.write_str(name),
                None => write!(f, "the algorithm {algorithm}"),
            },
        }
    }
}

fn known_name(oid: ObjectIdentifier) -> Option<&'static str> {
    let oid = oid.to_string();
    NAMES.into_iter().find(|(known, _)| *known == oid).map(|(_, name)| name)
}

fn named_curve(key: &SubjectPublicKeyInfoOwned) -> Option<ObjectIdentifier> {
    key.algorithm.parameters.as_ref()?.decode_as().ok()
}

/// Source: RFC 8017, appendix A.1.1.
fn modulus_bits(key: &SubjectPublicKeyInfoOwned) -> Option<usize> {
    let numbers = Vec::<UintRef<'_>>::from_der(key.subject_public_key.raw_bytes()).ok()?;
    let modulus = numbers.first()?.as_bytes();
    let unused_bits = usize::try_from(modulus.first()?.leading_zeros()).ok()?;
    Some(modulus.len() * 8 - unused_bits)
}

/// The curve of a client's key.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum KeyCurve {
    /// Every client can use it.
    #[default]
    P256,
    P384,
    P521,
    /// For a server that takes none of the others. Clients with mbed TLS cannot use it.
    Ed25519,
}
