//! What the service keeps between two comparisons of the nodes.

use std::collections::BTreeMap;

use arc_swap::ArcSwap;
use jeton_ledger::NodeId;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::digests::NodeDigests;
use super::sources::FileSources;
use crate::peers::calls::NodeCallError;

/// The latest digests of each node, this one included, or why they are unknown.
pub type KnownDigests = BTreeMap<NodeId, Result<NodeDigests, NodeCallError>>;

#[derive(Debug, Default)]
pub struct Comparisons {
    /// This node's files. A reload replaces them.
    pub sources: ArcSwap<FileSources>,
    pub known: Mutex<KnownDigests>,
    /// Starts the next comparison early, after a reload or if a node has a renewed HTTPS certificate.
    pub is_due: Notify,
    /// Sends this node's digests to the others at once, because it has reloaded.
    pub reloaded: Notify,
    /// The digests of each voter, or `None` for a voter that does not answer.
    pub voters: watch::Sender<Vec<Option<NodeDigests>>>,
}
