//! Answers `POST /greeting`, at a member or at a node that waits to join.

use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;

use super::greeting::{Greeting, GreetingReply, PeerState};
use super::invite::JoinLine;
use super::shared_secret::{ChannelBinding, SharedSecrets};

/// A node, as a caller with the shared secret sees it.
pub trait GreetedNode: Debug + Send + Sync {
    fn state(&self) -> PeerState;

    /// Opens an invitation for the caller. Returns `None` if this node cannot invite now.
    fn invite(&self) -> Option<JoinLine>;
}

/// Answers the callers that know the shared secret.
#[derive(Clone, Debug)]
pub struct Greeter {
    /// Read for each greeting, so that a replaced secret stops working without a reload.
    pub secret_file: PathBuf,
    pub node: Arc<dyn GreetedNode>,
}

impl Greeter {
    /// Returns the reply, or `None` if the caller has not proved that it knows a secret.
    pub(super) fn reply(&self, body: &[u8], binding: ChannelBinding) -> Option<GreetingReply> {
        // `jeton status` reports an unusable file. Anyone can call, so nothing is logged by default.
        let secrets = SharedSecrets::read(&self.secret_file).ok()?;
        let Some((greeting, proof)) = Greeting::verify(body, &secrets, binding) else {
            tracing::debug!("rejected a node without the shared secret");
            return None;
        };
        let line = if greeting.wants_invitation { self.node.invite() } else { None };
        let invitation = line.map(|line| line.to_text());
        Some(GreetingReply { proof, state: self.node.state(), invitation })
    }
}
