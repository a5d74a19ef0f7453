//! Compares this node's keys and files with those of the other nodes, and fetches theirs for
//! `jeton setup`.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::keyring::Keyring;
use jeton_ledger::NodeId;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::Service;
use crate::peers::calls::NodeTopic;
use crate::peers::node_files::{
    FileSources, MemberFiles, NodeComparison, NodeDigests, ReferenceNode,
};

/// The pause between two comparisons.
const COMPARED_EVERY: Duration = Duration::from_secs(10);

/// How long to wait for the digests or the files of a node.
const ANSWERED_WITHIN: Duration = Duration::from_secs(5);

impl Service {
    /// Repeats the comparison in the background. Never returns.
    pub(crate) async fn keep_comparing_nodes(&self) {
        loop {
            self.compare_nodes().await;
            sleep(COMPARED_EVERY).await;
        }
    }

    /// Exchanges digests with all other nodes, so that each side knows the other's present state.
    async fn compare_nodes(&self) {
        if self.other_nodes().is_empty() {
            return self.comparisons.known.lock().clear();
        }
        let Some(own) = self.read_own(FileSources::digests).await else { return };
        let answers = self.ask_nodes(NodeTopic::Digests, &own, ANSWERED_WITHIN).await;
        let others = answers.into_iter().map(|(node, answer)| (node.node_id, answer));
        let own = (self.ledger.status().node_id, Ok(own));
        *self.comparisons.known.lock() = others.chain([own]).collect();
    }

    /// Takes the digests of the member `from`, and returns those of this node.
    pub(super) async fn exchange_digests(
        &self,
        from: NodeId,
        theirs: NodeDigests,
    ) -> Option<NodeDigests> {
        let own = self.read_own(FileSources::digests).await?;
        let this = self.ledger.status().node_id;
        self.comparisons.known.lock().extend([(from, Ok(theirs)), (this, Ok(own.clone()))]);
        Some(own)
    }

    /// Returns what another member may fetch.
    pub(super) async fn files_for_member(&self) -> Option<MemberFiles> {
        self.read_own(FileSources::for_member).await
    }

    /// Compares now, and fetches the files of the node that this one follows.
    pub(crate) async fn fetch_node_files(&self) -> NodeComparison {
        let fetching = self.ask_nodes::<MemberFiles>(NodeTopic::Files, &(), ANSWERED_WITHIN);
        let (answers, ()) = tokio::join!(fetching, self.compare_nodes());
        let own = self.read_own(FileSources::digests).await.unwrap_or_default();

        let (mut others, mut unanswered) = (Vec::new(), Vec::new());
        for (node, answer) in answers {
            match answer {
                Ok(files) => others.push((node, files)),
                Err(error) => unanswered.push(format!("the node at {} {error}", node.address)),
            }
        }
        let keys = others.iter().flat_map(|(_, files)| files.keys.clone()).collect();
        let digests = others.iter().map(|(node, files)| (node.node_id, &files.digests));
        let followed =
            NodeDigests::reference(digests.chain([(self.ledger.status().node_id, &own)]));

        let reference = others.into_iter().find(|(node, _)| Some(node.node_id) == followed);
        let reference =
            reference.map(|(node, files)| ReferenceNode { address: node.address, files });
        let differs =
            reference.as_ref().is_some_and(|node| !own.differences(&node.files.digests).is_empty());
        NodeComparison { reference, keys, unanswered, differs, trusted: own.keys }
    }

    /// Reads files in a thread that may block.
    async fn read_own<T: Send + 'static>(
        &self,
        read: fn(&FileSources, &Keyring) -> T,
    ) -> Option<T> {
        let sources = self.comparisons.sources.load_full();
        let keys = self.redeemer.keys.keyring();
        spawn_blocking(move || read(&sources, &keys)).await.ok()
    }

    /// Compares, and passes on, the files of `sources` from now on.
    pub(crate) fn share_files(&self, sources: FileSources) {
        self.comparisons.sources.store(Arc::new(sources));
    }
}
