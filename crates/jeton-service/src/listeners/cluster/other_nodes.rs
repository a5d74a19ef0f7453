//! Messages between nodes that the cluster only carries: news about the certificate of the links
//! (`POST /acme`), the requests of users who sign in (`POST /account`), and the questions of the
//! service ([`NodeTopic`]).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use hyper::StatusCode;
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::{Membership, NodeId};
use zeroize::Zeroizing;

use super::connection::PeerResponse;
use super::listener::{ACCOUNT_PATH, ACME_PATH};
use super::peers::PeerNetwork;
use crate::certificates::acme::{AcmePeers, PeerAnswers};
use crate::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};
use crate::sign_in::{AccountPeers, RelayedAnswer};

/// How long to wait for the answer to news.
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

/// The other members of a ledger.
pub(crate) struct OtherNodes {
    pub(crate) network: Arc<PeerNetwork>,
    pub(crate) own: NodeId,
    pub(crate) membership: Arc<dyn Membership>,
}

impl OtherNodes {
    fn addresses(&self) -> impl Iterator<Item = PeerAddress> {
        let members = self.membership.members_known_here().members.into_iter();
        let others = members.filter(|member| member.node_id != self.own);
        others.map(|member| PeerAddress { node_id: member.node_id, address: member.address })
    }
}

impl AcmePeers for OtherNodes {
    fn tell<'a>(&'a self, message: &'a [u8]) -> PeerAnswers<'a> {
        let asked = self.addresses().map(|to| async move {
            let answer = self.network.ask(&to, ACME_PATH, message.to_vec(), ANSWERED_WITHIN).await;
            Some((to.node_id, Zeroizing::new(answer.ok()?)))
        });
        Box::pin(asked.collect::<FuturesUnordered<_>>().filter_map(std::future::ready).collect())
    }

    fn are_known(&self) -> bool {
        self.membership.members_known_here().members.iter().any(|one| one.node_id == self.own)
    }
}

impl AccountPeers for OtherNodes {
    fn others(&self) -> Vec<NodeId> {
        self.addresses().map(|other| other.node_id).collect()
    }

    fn relay(&self, to: NodeId, message: Vec<u8>, within: Duration) -> RelayedAnswer<'_> {
        let to = self.addresses().find(|other| other.node_id == to);
        Box::pin(async move {
            let answer = self.network.ask(&to?, ACCOUNT_PATH, message, within).await;
            answer.ok().map(Zeroizing::new)
        })
    }
}

impl NodeCalls for OtherNodes {
    fn members(&self) -> Vec<PeerAddress> {
        self.addresses().collect()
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
