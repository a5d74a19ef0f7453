//! What the nodes of a cluster tell each other about the certificate.
//!
//! A node sends all that it knows, and the other node does the same. Each keeps the later
//! state and the later certificate. None of it enters the ledger.

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::order::ChallengeResponse;
use super::store::{AcmeState, StoredPair};

#[derive(Deserialize, Serialize)]
pub(super) struct News {
    pub(super) state: AcmeState,
    pub(super) pair: StoredPair,
    pub(super) challenge: ChallengeNews,
}

#[derive(Deserialize, Serialize)]
pub(super) enum ChallengeNews {
    Unchanged,
    /// Answer the preferred challenge with this key authorization.
    Begun(String),
    Ended,
    /// Answer the fallback with this key authorization.
    BegunWithFallback(String),
}

impl ChallengeNews {
    pub(super) fn begun(response: &ChallengeResponse) -> Self {
        let proof = response.key_authorization.clone();
        if response.is_fallback { Self::BegunWithFallback(proof) } else { Self::Begun(proof) }
    }

    /// Returns what to answer, if a challenge is under way.
    pub(super) fn response(&self) -> Option<ChallengeResponse> {
        match self {
            Self::Begun(proof) | Self::BegunWithFallback(proof) => Some(ChallengeResponse {
                key_authorization: proof.clone(),
                is_fallback: matches!(self, Self::BegunWithFallback(_)),
            }),
            Self::Unchanged | Self::Ended => None,
        }
    }
}

/// The first byte of a message.
const FORMAT: u8 = 1;

impl News {
    pub(super) fn encode(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(postcard::to_vec(&(FORMAT, self)).unwrap_or_default())
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        postcard::from_bytes(bytes.strip_prefix(&[FORMAT])?).ok()
    }
}
