//! The messages of `POST /greeting`, by which two nodes prove that they know the shared secret.
//!
//! The caller learns the state of the other node's ledger, and can ask for an ordinary invitation.

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::shared_secret::{ChannelBinding, SecretProof, SharedSecrets};

pub(super) const GREETING_PATH: &str = "/greeting";

#[derive(Deserialize, Serialize)]
pub(super) struct Greeting {
    pub(super) proofs: Vec<SecretProof>,
    pub(super) wants_invitation: bool,
}

#[derive(Deserialize, Serialize)]
pub(super) struct GreetingReply {
    pub(super) proof: SecretProof,
    pub(super) state: PeerState,
    /// A join line, if the caller wants one and this node can invite.
    pub(super) invitation: Option<Zeroizing<String>>,
}

/// What a node tells a caller that knows the shared secret.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PeerState {
    /// `None` while the node waits to join.
    pub ledger_id: Option<[u8; 16]>,
    /// The address of the leader, if the node hears from one.
    pub leader: Option<String>,
    pub is_ephemeral: bool,
}

impl Greeting {
    /// Parses a greeting, and returns it with the listener's proof if the caller's proof is valid.
    pub(super) fn verify(
        body: &[u8],
        secrets: &SharedSecrets,
        binding: ChannelBinding,
    ) -> Option<(Self, SecretProof)> {
        let greeting: Self = serde_json::from_slice(body).ok()?;
        let proof = secrets.counter_proof(&greeting.proofs, binding)?;
        Some((greeting, proof))
    }
}

impl GreetingReply {
    /// Parses a reply, and returns it if its proof is valid.
    pub(super) fn verify(
        body: &[u8],
        secrets: &SharedSecrets,
        binding: ChannelBinding,
    ) -> Option<Self> {
        let reply: Self = serde_json::from_slice(body).ok()?;
        secrets.accepts_listener(&reply.proof, binding).then_some(reply)
    }
}
