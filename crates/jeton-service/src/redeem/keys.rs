//! The public keys that this node trusts.

use std::sync::Arc;

use arc_swap::ArcSwap;
use jeton_core::keyring::Keyring;
use jeton_core::token::{VerifiedToken, VerifyError};

use super::cache::{CacheSizes, Lookups, VerifiedTokens};

/// The trusted keys, which a reload replaces, and the tokens that they have verified.
#[derive(Debug)]
pub struct KeyStore {
    pub(super) keyring: ArcSwap<Keyring>,
    pub(super) tokens: VerifiedTokens,
}

impl KeyStore {
    pub(super) fn new(keyring: Keyring, sizes: CacheSizes) -> Self {
        Self { keyring: ArcSwap::from_pointee(keyring), tokens: VerifiedTokens::new(sizes) }
    }

    /// Returns the trusted keys.
    #[must_use]
    pub fn keyring(&self) -> Arc<Keyring> {
        self.keyring.load_full()
    }

    /// Replaces the trusted keys.
    pub fn replace(&self, keyring: Keyring) {
        self.keyring.store(Arc::new(keyring));
    }

    /// Verifies a token. The signature of a cached token is not checked again.
    ///
    /// # Errors
    ///
    /// As [`token::verify`](jeton_core::token::verify()).
    pub fn verify(&self, text: &str) -> Result<Arc<VerifiedToken>, VerifyError> {
        self.tokens.verify(text, &self.keyring.load(), |_| true)
    }

    /// Returns the lookups in the cache of verified tokens, since the start.
    #[must_use]
    pub fn cache_lookups(&self) -> Lookups {
        self.tokens.lookups()
    }
}
