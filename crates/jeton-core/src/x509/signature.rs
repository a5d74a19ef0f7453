//! Checks the signature of a certificate, a CRL or a certificate request. Pure.

use rustls::crypto::aws_lc_rs::default_provider;
use x509_cert::der::asn1::{AnyRef, BitStringRef};
use x509_cert::der::{self, Decode as _, Encode as _, Tag, Tagged as _};
use x509_cert::spki::SubjectPublicKeyInfoOwned;

use super::{Certificate, Crl, KeyKind, signed_parts};

/// The result of checking a signature.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum SignatureCheck {
    Valid,
    Invalid,
    /// jeton does not know the algorithm, or the key is too weak. OpenSSL may still accept it.
    Unknown,
}

impl Certificate {
    /// Checks the signature with the key of `ca`.
    pub fn check_signature(&self, ca: &Self) -> SignatureCheck {
        if !self.has_matching_algorithms() {
            return SignatureCheck::Invalid;
        }
        check_signature(self.der(), ca.public_key())
    }

    /// Returns `true` if the issuer is `ca`, and the signature is known to be valid.
    pub fn is_issued_by(&self, ca: &Self) -> bool {
        self.issuer() == ca.subject() && self.check_signature(ca) == SignatureCheck::Valid
    }
}

impl Crl {
    /// Checks the signature with the key of `ca`.
    pub fn check_signature(&self, ca: &Certificate) -> SignatureCheck {
        if !self.has_matching_algorithms() {
            return SignatureCheck::Invalid;
        }
        check_signature(self.der(), ca.public_key())
    }

    /// Returns `true` if the issuer is `ca`, and the signature is known to be valid.
    pub fn is_issued_by(&self, ca: &Certificate) -> bool {
        self.issuer() == ca.subject() && self.check_signature(ca) == SignatureCheck::Valid
    }
}

/// Checks that `key` signed `signed`: a DER sequence of the content, the algorithm and the signature.
pub fn check_signature(signed: &[u8], key: &SubjectPublicKeyInfoOwned) -> SignatureCheck {
    if !KeyKind::from_public_key(key).is_supported() {
        return SignatureCheck::Unknown;
    }
    verify(signed, key).unwrap_or(SignatureCheck::Invalid)
}

fn verify(signed: &[u8], key: &SubjectPublicKeyInfoOwned) -> der::Result<SignatureCheck> {
    let [content, algorithm, signature] = signed_parts(signed)?;
    algorithm.tag().assert_eq(Tag::Sequence)?;
    let content = content.to_der()?;
    let Some(signature) = signature.decode_as::<BitStringRef<'_>>()?.as_bytes() else {
        return Ok(SignatureCheck::Invalid);
    };
    let Some(public_key) = key.subject_public_key.as_bytes() else {
        return Ok(SignatureCheck::Invalid);
    };

    // rustls names an algorithm by the content of its identifier, without tag and length.
    let key_algorithm = key.algorithm.to_der()?;
    let key_algorithm = AnyRef::from_der(&key_algorithm)?;
    let verifiers = default_provider().signature_verification_algorithms.all;
    let fitting = verifiers.iter().filter(|verifier| {
        verifier.signature_alg_id().as_ref() == algorithm.value()
            && verifier.public_key_alg_id().as_ref() == key_algorithm.value()
    });

    let mut result = SignatureCheck::Unknown;
    for verifier in fitting {
        if verifier.verify_signature(public_key, &content, signature).is_ok() {
            return Ok(SignatureCheck::Valid);
        }
        result = SignatureCheck::Invalid;
    }
    Ok(result)
}
