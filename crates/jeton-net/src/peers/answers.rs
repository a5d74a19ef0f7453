//! The service, as the cluster listener sees it.

use futures_util::future::BoxFuture;
use jeton_ledger::NodeId;

use super::calls::NodeTopic;
use super::node_files::VoterFiles;

/// Answers the questions of the other members.
pub trait NodeAnswers: Send + Sync {
    /// Returns the answer to the member `from`; `None` if the question is malformed, or if this node
    /// cannot answer now.
    fn answer<'a>(
        &'a self,
        from: NodeId,
        topic: NodeTopic,
        question: &'a [u8],
    ) -> BoxFuture<'a, Option<Vec<u8>>>;

    /// Collects the settings, keys and files of the voters, for an ephemeral node that joins.
    fn voter_files(&self) -> BoxFuture<'_, VoterFiles>;
}
