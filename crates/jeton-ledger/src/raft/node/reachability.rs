//! Whether the other nodes reach this one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use jeton_core::problem::{Problem, ProblemName};

use crate::raft::peers::{Peers, View};

/// How long the others may take to reach a node after its start.
const REACHED_WITHIN: Duration = Duration::from_secs(10);

/// Detects that no other node reaches this one.
#[derive(Clone)]
pub(crate) struct Reachability {
    view: View,
    peers: Arc<Peers>,
    /// Where the other nodes should reach this one.
    address: Option<String>,
    is_ephemeral: Arc<AtomicBool>,
}

impl Reachability {
    pub(crate) fn new(view: View, peers: Arc<Peers>, address: Option<String>) -> Self {
        Self { view, peers, address, is_ephemeral: Arc::default() }
    }

    pub(super) fn mark_ephemeral(&self) {
        self.is_ephemeral.store(true, Ordering::Relaxed);
    }

    /// Describes the problem if no other node has reached this one although one should have: its
    /// configured address may be wrong.
    pub(crate) fn alarm(&self) -> Option<Problem> {
        let address = self.address.as_ref()?;
        let since_start = self.peers.unreached_for().filter(|since| *since >= REACHED_WITHIN)?;
        let members = self.view.members().len();
        // Leaders, single members, and nodes that the cluster has refused are exempt.
        if self.view.is_leader() || members == 1 || self.peers.refusal().is_some() {
            return None;
        }
        let correction = if self.is_ephemeral.load(Ordering::Relaxed) {
            "set `cluster.address` (JETON_CLUSTER_ADDRESS) to the HOST:PORT at which the voters can \
             reach this node"
                .to_owned()
        } else if members == 0 {
            // It knows no member to which it could report another address.
            format!(
                "run `jeton cluster remove {}` on a member, and join again in a fresh directory \
                 with the right --address",
                self.peers.identity.node_id
            )
        } else {
            "correct `cluster.address` in jeton.toml, and restart this node".to_owned()
        };
        let cause = format!(
            "no other node has reached this node at {address} since it started {} s ago; if the \
             others run and no firewall is in the way, the address is wrong",
            since_start.as_secs()
        );
        Some(Problem::fault(cause).named(ProblemName::NodeUnreached).with_remedy(correction))
    }
}
