//! The key of a client, in memory only: made for it here, or by the client itself, which then sends
//! a certificate request (PKCS #10, RFC 2986).

use std::fmt;

use aws_lc_rs::encoding::{AsDer, PublicKeyX509Der};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1_SIGNING, ECDSA_P384_SHA384_ASN1_SIGNING, ECDSA_P521_SHA512_ASN1_SIGNING,
    EcdsaKeyPair, Ed25519KeyPair, KeyPair as _,
};
use jeton_core::x509::{KeyCurve, SignatureCheck, check_signature};
use jeton_ledger::PublicKeyHash;
use thiserror::Error;
use x509_cert::der::pem::{self, LineEnding};
use x509_cert::der::{Decode as _, DecodePem as _, Encode as _};
use x509_cert::request::CertReq;
use zeroize::Zeroizing;

/// The most bytes of a certificate request: one for RSA with 8,192 bits has some 2,500 in DER.
pub const REQUEST_LEN_MAX: usize = 8 * 1024;

/// A new private key of a client.
pub struct ClientKey {
    pem: Zeroizing<String>,
    public: ClientPublicKey,
}

/// The public key of a client, in DER (`SubjectPublicKeyInfo`).
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ClientPublicKey(Vec<u8>);

/// Why a certificate request is not accepted.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum RequestError {
    /// It cannot be decoded.
    #[error("it is not a certificate request (PKCS #10)")]
    Malformed,
    /// Its key is too weak or of an unknown kind, or did not sign the request.
    #[error(
        "its key must be ECDSA (P-256 or P-384), Ed25519, or RSA with at least 2,048 bits, and must \
         have signed the request"
    )]
    Key,
}

impl ClientKey {
    /// Creates a P-256 key.
    ///
    /// # Errors
    ///
    /// [`RequestError::Key`] if there is no randomness.
    pub fn generate() -> Result<Self, RequestError> {
        Self::on(KeyCurve::P256).map_err(|_| RequestError::Key)
    }

    /// Creates a key on `curve`.
    ///
    /// # Errors
    ///
    /// Fails if there is no randomness.
    pub fn on(curve: KeyCurve) -> Result<Self, Unspecified> {
        let algorithm = match curve {
            KeyCurve::P256 => &ECDSA_P256_SHA256_ASN1_SIGNING,
            KeyCurve::P384 => &ECDSA_P384_SHA384_ASN1_SIGNING,
            KeyCurve::P521 => &ECDSA_P521_SHA512_ASN1_SIGNING,
            KeyCurve::Ed25519 => {
                let key = Ed25519KeyPair::generate()?;
                return Self::from_der(key.to_pkcs8v1()?.as_ref(), &key.public_key().as_der()?);
            }
        };
        let key = EcdsaKeyPair::generate(algorithm)?;
        Self::from_der(key.to_pkcs8v1()?.as_ref(), &key.public_key().as_der()?)
    }

    fn from_der(private: &[u8], public: &PublicKeyX509Der<'_>) -> Result<Self, Unspecified> {
        // The document wipes itself, and the text is allocated once.
        let pem = pem::encode_string("PRIVATE KEY", LineEnding::LF, private);
        let pem = Zeroizing::new(pem.map_err(|_| Unspecified)?);
        Ok(Self { pem, public: ClientPublicKey(public.as_ref().to_vec()) })
    }

    /// Returns the private key as PKCS #8 in PEM.
    #[must_use]
    pub fn into_pem(self) -> Zeroizing<String> {
        self.pem
    }

    /// Returns the public key.
    #[must_use]
    pub const fn public(&self) -> &ClientPublicKey {
        &self.public
    }
}

impl fmt::Debug for ClientKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientKey").finish_non_exhaustive()
    }
}

impl ClientPublicKey {
    /// Takes the key from a certificate request, in DER or PEM. Nothing else in the request
    /// matters.
    ///
    /// # Errors
    ///
    /// [`RequestError`].
    pub fn from_request(request: &[u8]) -> Result<Self, RequestError> {
        let malformed = |_| RequestError::Malformed;
        if request.len() > REQUEST_LEN_MAX {
            return Err(RequestError::Malformed);
        }
        let request = if request.starts_with(b"-----BEGIN ") {
            CertReq::from_pem(request.trim_ascii())
        } else {
            CertReq::from_der(request)
        };
        let request = request.map_err(malformed)?;
        let signed = request.to_der().map_err(malformed)?;
        let key = &request.info.public_key;
        // Bits that no one reads would give one request several spellings.
        if key.subject_public_key.as_bytes().is_none() || request.signature.as_bytes().is_none() {
            return Err(RequestError::Malformed);
        }
        if check_signature(&signed, key) != SignatureCheck::Valid {
            return Err(RequestError::Key);
        }
        key.to_der().map(Self).map_err(malformed)
    }

    /// Takes a key in DER from another node, which has checked it.
    #[must_use]
    pub const fn from_der(der: Vec<u8>) -> Self {
        Self(der)
    }

    /// Returns the key in DER.
    #[must_use]
    pub fn der(&self) -> &[u8] {
        &self.0
    }

    /// Returns its hash, which the ledger stores.
    #[must_use]
    pub fn hash(&self) -> PublicKeyHash {
        PublicKeyHash::of(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::x509::params::generate_key;
    use rcgen::{CertificateParams, KeyPair, PKCS_ED25519, PKCS_RSA_SHA256};

    use super::*;

    fn request(key: &KeyPair) -> Vec<u8> {
        CertificateParams::default().serialize_request(key).unwrap().der().to_vec()
    }

    #[test]
    fn a_new_key_has_the_form_that_openssl_reads() {
        let key = ClientKey::generate().unwrap();
        assert_ne!(key.public(), ClientKey::generate().unwrap().public());
        assert!(!format!("{key:?}").contains("PRIVATE"));
        let public = key.public().clone();
        let pem = key.into_pem();
        // Version 1 of PKCS #8, the named curve, and room for the public point.
        let start = "-----BEGIN PRIVATE KEY-----\nMIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg";
        assert!(pem.starts_with(start) && pem.len() == 241);
        let read = KeyPair::from_pem(&pem).unwrap();
        assert_eq!(rcgen::PublicKeyData::subject_public_key_info(&read), public.der());
    }

    #[test]
    fn takes_the_key_of_a_request_that_it_signed() {
        for algorithm in [&rcgen::PKCS_ECDSA_P256_SHA256, &PKCS_ED25519, &PKCS_RSA_SHA256] {
            let key = KeyPair::generate_for(algorithm).unwrap();
            let public = ClientPublicKey::from_request(&request(&key)).unwrap();
            assert_eq!(public.der(), rcgen::PublicKeyData::subject_public_key_info(&key));
        }
    }

    #[test]
    fn rejects_requests_that_are_damaged_or_not_signed_by_their_key() {
        let good = request(&generate_key().unwrap());
        for len in 0..good.len() {
            assert_eq!(ClientPublicKey::from_request(&good[..len]), Err(RequestError::Malformed));
        }
        for at in 0..good.len() {
            let mut flipped = good.clone();
            flipped[at] ^= 1;
            assert!(ClientPublicKey::from_request(&flipped).is_err(), "byte {at}");
        }
        let long = [good, vec![0; REQUEST_LEN_MAX]].concat();
        assert_eq!(ClientPublicKey::from_request(&long), Err(RequestError::Malformed));
    }
}
