//! Asks the nodes beside the VPN servers, which alone see the servers' files, PKIs and tunnels.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use jeton_ledger::NodeId;
use jeton_ledger::raft::PeerAddress;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::peers::calls::{NodeCallError, NodeTopic};
use crate::service::Service;

/// What the nodes have said that are, or may be, beside a VPN server.
pub(super) struct WitnessAnswers<T> {
    /// The answers of those that are beside one.
    pub(super) answers: Vec<(PeerAddress, T)>,
    pub(super) failures: Vec<(PeerAddress, NodeCallError)>,
}

impl<T> WitnessAnswers<T> {
    /// Returns the nodes that have spoken for their servers.
    pub(super) fn covered(&self) -> BTreeSet<NodeId> {
        self.answers.iter().map(|(node, _)| node.node_id).collect()
    }
}

impl Service {
    /// Returns the other members beside which a VPN server has reported.
    pub(super) fn known_witnesses(&self) -> Vec<PeerAddress> {
        let mut others = self.other_nodes();
        if !others.is_empty() {
            let beside = self.coordinator.nodes_with_servers();
            others.retain(|other| beside.contains(&other.node_id));
        }
        others
    }

    /// Returns the address of a member beside a VPN server, if this node is beside none.
    pub(crate) fn server_node(&self) -> Option<String> {
        if self.access_sources.is_beside_server() {
            return None;
        }
        self.known_witnesses().into_iter().next().map(|node| node.address)
    }

    /// Returns the ids of all other members.
    pub(super) fn other_node_ids(&self) -> BTreeSet<NodeId> {
        self.other_nodes().iter().map(|other| other.node_id).collect()
    }

    /// Asks the other members beside a VPN server, and waits at most `within`. A node that is beside
    /// none answers `null`.
    pub(super) async fn ask_witnesses<T: DeserializeOwned>(
        &self,
        topic: NodeTopic,
        question: &impl Serialize,
        within: Duration,
    ) -> WitnessAnswers<T> {
        // Servers report only if each device has its own key. Without a report, any member may
        // have a server. With one, a download node that is down delays no answer.
        let mut nodes = self.known_witnesses();
        let own = self.ledger.status().node_id;
        if nodes.is_empty() && !self.coordinator.nodes_with_servers().contains(&own) {
            nodes = self.other_nodes();
        }

        let asked = nodes.into_iter().map(|node| async move {
            let answer: Result<Option<T>, _> = self.ask_node(&node, topic, question, within).await;
            (node, answer)
        });
        let mut all = WitnessAnswers { answers: Vec::new(), failures: Vec::new() };
        for (node, answer) in join_all(asked).await {
            match answer {
                Ok(answer) => all.answers.extend(answer.map(|answer| (node, answer))),
                Err(error) => all.failures.push((node, error)),
            }
        }
        all
    }
}
