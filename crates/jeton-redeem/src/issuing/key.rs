//! The key of a download, while its client may repeat the request.
//!
//! A client's own public key identifies its request. A client that repeats the request gets the
//! same certificate, and needs no second address.

use std::fmt;
use std::sync::{Arc, OnceLock};

use jeton_core::profile::IssuedCertificate;
use jeton_ledger::PublicKeyHash;
use zeroize::Zeroizing;

use super::IssuingAnswer;
use crate::ca::{ClientKey, ClientPublicKey};

/// The key of a download and, once it is issued, its certificate.
pub struct IssuedKey {
    /// `None` if only the client has it.
    key: Option<Zeroizing<String>>,
    public: ClientPublicKey,
    certificate: OnceLock<Arc<str>>,
}

impl IssuedKey {
    /// Returns the key that only the client has.
    pub(super) const fn client_held(public: ClientPublicKey) -> Self {
        Self { key: None, public, certificate: OnceLock::new() }
    }

    /// Returns what another node has delivered. Its public key is not needed any more.
    pub(super) fn delivered(key: Zeroizing<String>, certificate: String) -> Self {
        let public = ClientPublicKey::from_der(Vec::new());
        Self { key: Some(key), public, certificate: Arc::<str>::from(certificate).into() }
    }

    pub(super) const fn public(&self) -> &ClientPublicKey {
        &self.public
    }

    pub(super) const fn is_client_held(&self) -> bool {
        self.key.is_none()
    }

    /// Returns the hash of the public key, which the ledger stores.
    #[must_use]
    pub fn hash(&self) -> PublicKeyHash {
        self.public.hash()
    }

    /// Returns the certificate and the private key, once it is issued.
    #[must_use]
    pub fn certificate(&self) -> Option<IssuedCertificate<'_>> {
        let certificate = self.certificate.get()?;
        let key = self.key.as_ref().map(|key| key.as_str());
        Some(IssuedCertificate { certificate, key })
    }

    /// Sets the certificate, unless a request that was repeated at the same time was faster.
    pub(super) fn set_certificate(&self, certificate: Arc<str>) {
        let _ = self.certificate.set(certificate);
    }

    /// Returns what another node needs to deliver it again.
    pub(super) fn to_answer(&self) -> Option<IssuingAnswer> {
        let key = self.key.clone()?;
        let certificate = self.certificate.get()?.as_ref().to_owned();
        Some(IssuingAnswer::Delivered { key, certificate })
    }
}

impl From<ClientKey> for IssuedKey {
    fn from(key: ClientKey) -> Self {
        let public = key.public().clone();
        Self { key: Some(key.into_pem()), public, certificate: OnceLock::new() }
    }
}

impl fmt::Debug for IssuedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("IssuedKey").field("hash", &self.hash()).finish_non_exhaustive()
    }
}
