//! Asks the other members, in JSON.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use jeton_ledger::raft::PeerAddress;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::calls::{NodeCallError, NodeCalls, NodeTopic};

/// Reaches no member until the node has a cluster listener.
#[derive(Debug, Default)]
pub struct NodeCaller(OnceLock<Arc<dyn NodeCalls>>);

impl NodeCaller {
    /// Reaches the other members through `nodes` from now on.
    pub fn reach(&self, nodes: Arc<dyn NodeCalls>) {
        self.0.get_or_init(|| nodes);
    }

    pub fn has_cluster_listener(&self) -> bool {
        self.0.get().is_some()
    }

    pub fn members(&self) -> Vec<PeerAddress> {
        self.0.get().map(|nodes| nodes.members()).unwrap_or_default()
    }

    pub fn ephemeral_members(&self) -> Vec<PeerAddress> {
        self.0.get().map(|nodes| nodes.ephemeral_members()).unwrap_or_default()
    }

    /// Asks the node `to`, and waits at most `within`.
    pub async fn ask<A: DeserializeOwned>(
        &self,
        to: &PeerAddress,
        topic: NodeTopic,
        question: &impl Serialize,
        within: Duration,
    ) -> Result<A, NodeCallError> {
        let nodes = self.0.get().ok_or(NodeCallError::NoAnswer)?;
        let question = serde_json::to_vec(question).map_err(|_| NodeCallError::NoAnswer)?;
        let answer = nodes.call(to, topic, question, within).await?;
        serde_json::from_slice(&answer).map_err(|_| NodeCallError::NoAnswer)
    }
}
