//! Carries the questions of the service ([`NodeTopic`]) to the other members.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper::StatusCode;
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::{Membership, NodeId};
use jeton_net::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};
use zeroize::Zeroizing;

use super::connection::PeerResponse;
use super::peers::PeerNetwork;

/// The other members of a ledger.
pub(crate) struct OtherNodes {
    pub(crate) network: Arc<PeerNetwork>,
    pub(crate) own: NodeId,
    pub(crate) membership: Arc<dyn Membership>,
}

impl OtherNodes {
    /// Returns the other members that are ephemeral, or else those that are persistent.
    fn others(&self, are_ephemeral: bool) -> Vec<PeerAddress> {
        let members = self.membership.members_known_here().members.into_iter();
        members
            .filter(|member| member.node_id != self.own)
            .filter(|member| member.traits.is_ephemeral == are_ephemeral)
            .map(|member| PeerAddress { node_id: member.node_id, address: member.address })
            .collect()
    }
}

impl NodeCalls for OtherNodes {
    fn members(&self) -> Vec<PeerAddress> {
        self.others(false)
    }

    fn ephemeral_members(&self) -> Vec<PeerAddress> {
        self.others(true)
    }

    fn knows_members(&self) -> bool {
        self.membership.members_known_here().members.iter().any(|one| one.node_id == self.own)
    }

    fn call<'a>(
        &'a self,
        to: &'a PeerAddress,
        topic: NodeTopic,
        question: Vec<u8>,
        within: Duration,
    ) -> BoxFuture<'a, Result<AnswerBytes, NodeCallError>> {
        Box::pin(async move {
            match self.network.request(to, topic.path(), question, within).await {
                Ok(PeerResponse { status: StatusCode::OK, body }) => Ok(Zeroizing::new(body)),
                Ok(PeerResponse { status: StatusCode::NOT_FOUND, .. }) => {
                    Err(NodeCallError::TooOld)
                }
                Ok(_) | Err(_) => Err(NodeCallError::NoAnswer),
            }
        })
    }
}

impl fmt::Debug for OtherNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OtherNodes").finish_non_exhaustive()
    }
}
