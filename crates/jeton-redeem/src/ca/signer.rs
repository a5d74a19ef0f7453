//! The private key of a CA.

use std::fmt;
use std::path::Path;

use ed25519_dalek::ed25519::signature::Keypair;
use jeton_core::keyring;
use jeton_core::x509::params::generate_key;
use rcgen::{
    KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, PKCS_ECDSA_P521_SHA512, PKCS_ED25519,
    PublicKeyData as _, SigningKey as _,
};
use x509_cert::builder::Builder;
use x509_cert::der::asn1::{Any, BitString, Null};
use x509_cert::der::oid::db::{rfc5912, rfc8410};
use x509_cert::der::{Decode as _, Document};
use x509_cert::spki::{
    self, AlgorithmIdentifierOwned, DynSignatureAlgorithmIdentifier, EncodePublicKey,
    SubjectPublicKeyInfoOwned,
};
use zeroize::{Zeroize as _, Zeroizing};

use super::CaError;

/// The private key of a CA. It is wiped when dropped.
pub(super) struct Signer {
    key: KeyPair,
    algorithm: AlgorithmIdentifierOwned,
    public: SignerPublicKey,
}

/// The public half, in DER.
#[derive(Clone)]
pub(super) struct SignerPublicKey(Vec<u8>);

impl Signer {
    /// Creates a P-256 key.
    pub(super) fn generate() -> Result<Self, CaError> {
        Self::from_key_pair(generate_key().map_err(|_| CaError::Signature)?)
    }

    /// Reads the key in `path`: PKCS #8, plain or encrypted, or the older forms that OpenSSL
    /// writes.
    pub(super) fn read(path: &Path, passphrase: Option<&str>) -> Result<Self, CaError> {
        let der = keyring::read_any_private(path, passphrase)?;
        let key = KeyPair::try_from(der.as_slice());
        Self::from_key_pair(key.map_err(|_| CaError::KeyAlgorithm(path.to_owned()))?)
    }

    fn from_key_pair(key: KeyPair) -> Result<Self, CaError> {
        let is = |algorithm| key.algorithm() == algorithm;
        let (oid, parameters) = if is(&PKCS_ECDSA_P256_SHA256) {
            (rfc5912::ECDSA_WITH_SHA_256, None)
        } else if is(&PKCS_ECDSA_P384_SHA384) {
            (rfc5912::ECDSA_WITH_SHA_384, None)
        } else if is(&PKCS_ECDSA_P521_SHA512) {
            (rfc5912::ECDSA_WITH_SHA_512, None)
        } else if is(&PKCS_ED25519) {
            (rfc8410::ID_ED_25519, None)
        } else {
            // Its parameters are NULL (RFC 4055, section 5).
            (rfc5912::SHA_256_WITH_RSA_ENCRYPTION, Some(Any::from(Null)))
        };
        let public = SignerPublicKey(key.subject_public_key_info());
        Ok(Self { key, algorithm: AlgorithmIdentifierOwned { oid, parameters }, public })
    }

    /// Returns the public key.
    pub(super) fn public_key(&self) -> Result<SubjectPublicKeyInfoOwned, CaError> {
        Ok(SubjectPublicKeyInfoOwned::from_der(&self.public.0)?)
    }

    /// Returns the private key in DER, as PKCS #8.
    pub(super) fn to_der(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(self.key.serialize_der())
    }

    /// Signs what `builder` builds.
    pub(super) fn build<B: Builder>(&self, mut builder: B) -> Result<B::Output, CaError> {
        let content = builder.finalize(self)?;
        Ok(builder.assemble(self.sign(&content)?, self)?)
    }

    /// Signs `content`.
    pub(super) fn sign(&self, content: &[u8]) -> Result<BitString, CaError> {
        let signature = self.key.sign(content).map_err(|_| CaError::Signature)?;
        Ok(BitString::from_bytes(&signature)?)
    }

    /// Returns the algorithm of its signatures.
    pub(super) fn algorithm(&self) -> AlgorithmIdentifierOwned {
        self.algorithm.clone()
    }
}

impl Drop for Signer {
    fn drop(&mut self) {
        self.key.zeroize();
    }
}

impl fmt::Debug for Signer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Signer").field("algorithm", &self.algorithm.oid).finish_non_exhaustive()
    }
}

impl Keypair for Signer {
    type VerifyingKey = SignerPublicKey;

    fn verifying_key(&self) -> SignerPublicKey {
        self.public.clone()
    }
}

impl DynSignatureAlgorithmIdentifier for Signer {
    fn signature_algorithm_identifier(&self) -> spki::Result<AlgorithmIdentifierOwned> {
        Ok(self.algorithm())
    }
}

impl EncodePublicKey for SignerPublicKey {
    fn to_public_key_der(&self) -> spki::Result<Document> {
        Ok(Document::from_der(&self.0)?)
    }
}
