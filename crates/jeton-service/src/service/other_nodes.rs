//! Asks the other nodes, and answers them.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use jeton_access::access::TunnelLists;
use jeton_ledger::NodeId;
use jeton_ledger::raft::PeerAddress;
use jeton_net::peers::answers::NodeAnswers;
use jeton_net::peers::calls::{NodeCallError, NodeCalls, NodeTopic};
use jeton_net::peers::node_files::VoterFiles;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Service;

impl Service {
    /// Reaches the other nodes through `nodes` from now on.
    pub(crate) fn reach_nodes(&self, nodes: Arc<dyn NodeCalls>) {
        self.nodes.reach(nodes);
    }

    /// Returns the other persistent members; none if this node has no cluster listener.
    pub(crate) fn other_nodes(&self) -> Vec<PeerAddress> {
        self.nodes.members()
    }

    /// Asks the node `to`, and waits at most `within`.
    pub(crate) async fn ask_node<A: DeserializeOwned>(
        &self,
        to: &PeerAddress,
        topic: NodeTopic,
        question: &impl Serialize,
        within: Duration,
    ) -> Result<A, NodeCallError> {
        self.nodes.ask(to, topic, question, within).await
    }

    /// Asks all other persistent members at once, and waits at most `within`.
    pub(crate) async fn ask_nodes<A: DeserializeOwned>(
        &self,
        topic: NodeTopic,
        question: &impl Serialize,
        within: Duration,
    ) -> Vec<(PeerAddress, Result<A, NodeCallError>)> {
        let asked = self.other_nodes().into_iter().map(|to| async move {
            let answer = self.ask_node(&to, topic, question, within).await;
            (to, answer)
        });
        join_all(asked).await
    }
}

impl NodeAnswers for Service {
    fn voter_files(&self) -> BoxFuture<'_, VoterFiles> {
        Box::pin(self.fetch_voter_files())
    }

    fn answer<'a>(
        &'a self,
        from: NodeId,
        topic: NodeTopic,
        question: &'a [u8],
    ) -> BoxFuture<'a, Option<Vec<u8>>> {
        match topic {
            NodeTopic::Digests => Box::pin(async move {
                let theirs = serde_json::from_slice(question).ok()?;
                serde_json::to_vec(&self.exchange_digests(from, theirs).await?).ok()
            }),
            NodeTopic::Files => {
                Box::pin(async move { serde_json::to_vec(&self.files_for_member().await?).ok() })
            }
            NodeTopic::Access => Box::pin(async move {
                let question = serde_json::from_slice(question).ok()?;
                serde_json::to_vec(&self.access.answer_about_verdicts(question).await.ok()?).ok()
            }),
            NodeTopic::AccessProblems | NodeTopic::RecentAccessProblems => Box::pin(async move {
                let is_fresh = topic == NodeTopic::AccessProblems;
                let lists = if is_fresh { TunnelLists::Fresh } else { TunnelLists::Recent };
                let about = serde_json::from_slice(question).ok()?;
                serde_json::to_vec(&self.access.answer_about_problems(about, lists).await.ok()?)
                    .ok()
            }),
            // The listener passes these to their own parts.
            NodeTopic::Acme | NodeTopic::Account => Box::pin(async { None }),
            NodeTopic::Stalls => {
                Box::pin(async move { serde_json::to_vec(&self.cluster.stalled_members()).ok() })
            }
        }
    }
}
