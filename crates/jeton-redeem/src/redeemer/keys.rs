//! The public keys that this node trusts.

use std::collections::BTreeSet;
use std::sync::Arc;

use arc_swap::ArcSwap;
use jeton_core::keyring::Keyring;
use jeton_core::token::{VerifiedToken, VerifyError};

use super::cache::{CacheSizes, Lookups, VerifiedTokens};
use super::refusal::Refusal;

/// The trusted keys, which a reload replaces, and the tokens that they have verified.
#[derive(Debug)]
pub struct KeyStore {
    pub(super) keyring: ArcSwap<Keyring>,
    pub(super) tokens: VerifiedTokens,
    /// The SHA-256 of each key that most voters of the cluster trust.
    expected: ArcSwap<BTreeSet<String>>,
}

impl KeyStore {
    pub(super) fn new(keyring: Keyring, sizes: CacheSizes) -> Self {
        Self {
            keyring: ArcSwap::from_pointee(keyring),
            tokens: VerifiedTokens::new(sizes),
            expected: ArcSwap::default(),
        }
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

    /// Replaces the keys that most voters trust. This never makes a key trusted here.
    pub fn replace_expected(&self, digests: BTreeSet<String>) {
        self.expected.store(Arc::new(digests));
    }

    /// Returns the refusal of a token that was not verified. If most voters trust its key, the link
    /// may work at another node, so the client must not be told that it is invalid.
    pub(super) fn refusal(&self, error: VerifyError) -> Refusal {
        if let VerifyError::UnknownKey(id) = error
            && self.expected.load().iter().any(|sha256| sha256.starts_with(&id.to_string()))
        {
            return Refusal::KeyMissing(id);
        }
        error.into()
    }

    /// Verifies a token and caches it. The signature of a cached token is not checked again.
    ///
    /// # Errors
    ///
    /// As [`token::verify`](jeton_core::token::verify()).
    pub fn verify(&self, text: &str) -> Result<Arc<VerifiedToken>, VerifyError> {
        self.tokens.verify(text, &self.keyring.load(), |_| true)
    }

    /// Frees the expired entries in the cache of verified tokens, which an idle node would keep.
    pub fn tidy_cache(&self) {
        self.tokens.drop_expired();
    }

    /// Returns the lookups in the cache of verified tokens, since the start.
    #[must_use]
    pub fn cache_lookups(&self) -> Lookups {
        self.tokens.lookups()
    }
}
