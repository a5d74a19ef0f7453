//! Questions about certificates between nodes: `POST /issuing`, with the bytes of an
//! [`IssuingQuestion`] and an [`IssuingAnswer`] in postcard.

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::{self, FuturesUnordered};
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::{Membership, NodeId};
use jeton_redeem::issuing::{
    IssuerNeeds, IssuingAnswer, IssuingError, IssuingPeers, IssuingQuestion, IssuingReply,
};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::listener::ISSUING_PATH;
use super::peers::PeerNetwork;

/// How long to wait for an answer.
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

/// The same for a list of revoked certificates, which may have a million.
const CRL_WITHIN: Duration = Duration::from_secs(30);

/// How long a node is relied on that has said that it can sign. If it crashes within this time, a
/// use may be spent without a certificate, so this is shorter than an election.
const READY_FOR: Duration = Duration::from_millis(100);

/// How long the last issuer may take to confirm that it can sign before all other nodes are asked, too.
const HEAD_START: Duration = Duration::from_millis(100);

/// How long to wait for a signature from a node that is answering other calls. Asking again would
/// only add to its queue.
const BUSY_SIGNER_WITHIN: Duration = Duration::from_secs(12);

/// How often another node is asked to sign, if the first one does not answer.
const ATTEMPTS: usize = 2;

/// How many signatures this node asks for at a time, however fast the signer is. Each call takes a
/// connection.
const SIGNING_CALLS_MAX: usize = 256;

/// The nodes of a ledger that may have the key of a certificate authority.
pub struct Issuers {
    network: Arc<PeerNetwork>,
    own: NodeId,
    membership: Arc<dyn Membership>,
    last: Mutex<Option<ReadyIssuer>>,
    signing_calls: Semaphore,
}

/// A node that has said that it can sign.
#[derive(Clone)]
struct ReadyIssuer {
    node: PeerAddress,
    /// What it was asked for.
    needs: IssuerNeeds,
    at: Instant,
}

impl Issuers {
    /// Returns the other members of the ledger, for the node `own`.
    #[must_use]
    pub fn new(network: Arc<PeerNetwork>, own: NodeId, membership: Arc<dyn Membership>) -> Self {
        Self {
            network,
            own,
            membership,
            last: Mutex::default(),
            signing_calls: Semaphore::new(SIGNING_CALLS_MAX),
        }
    }

    fn others(&self) -> Vec<PeerAddress> {
        let members = self.membership.members_known_here().members.into_iter();
        let others = members.filter(|member| member.node_id != self.own);
        others.map(|one| PeerAddress { node_id: one.node_id, address: one.address }).collect()
    }

    async fn ask_one(
        &self,
        to: &PeerAddress,
        question: &IssuingQuestion,
        within: Duration,
    ) -> Result<IssuingAnswer, IssuingError> {
        let failed = |error: &dyn fmt::Display| IssuingError::Peer(error.to_string());
        let has_list = matches!(question, IssuingQuestion::Crl | IssuingQuestion::TakeBack { .. });
        let within = if has_list { CRL_WITHIN } else { within };
        let question = postcard::to_vec(question).map_err(|error| failed(&error))?;
        let answer = self.network.ask(to, ISSUING_PATH, question, within).await;
        let answer = Zeroizing::new(answer.map_err(|error| failed(&error))?);
        postcard::from_bytes(&answer).map_err(|error| failed(&error))
    }

    /// Returns the first node that says that it can sign, and meets these needs. The last issuer is
    /// asked first, so that a download does not cause a message to every node.
    async fn find(&self, needs: IssuerNeeds) -> Result<PeerAddress, IssuingError> {
        // An ephemeral node could leave between the spend and the signature, which would waste a use.
        let mut others = self.others();
        others.retain(|node| !self.membership.traits(node.node_id).is_ephemeral);
        let last = self.last.lock().as_ref().map(|last| last.node.node_id);
        let (first, rest): (Vec<_>, Vec<_>) =
            others.iter().partition(|to| Some(to.node_id) == last);
        let ready = &IssuingQuestion::Ready(needs);
        let ask = |to| async move { (to, self.ask_one(to, ready, ANSWERED_WITHIN).await) };
        let mut pending: FuturesUnordered<_> = first.into_iter().map(ask).collect();
        let early = timeout(HEAD_START, pending.next()).await.ok().flatten();
        // These questions are sent only if the loop gets past the early answer.
        pending.extend(rest.into_iter().map(ask));
        let mut answers = stream::iter(early).chain(pending);
        let mut error = IssuingError::NoIssuer;
        while let Some((from, answer)) = answers.next().await {
            match answer {
                Ok(IssuingAnswer::Ready) => {
                    self.remember(from.clone(), needs);
                    return Ok(from.clone());
                }
                Ok(IssuingAnswer::Failed(why)) => error = IssuingError::Peer(why),
                Ok(_) | Err(_) => {}
            }
        }
        *self.last.lock() = None;
        Err(error)
    }

    /// Records that `node` can sign for these needs now.
    fn remember(&self, node: PeerAddress, needs: IssuerNeeds) {
        *self.last.lock() = Some(ReadyIssuer { node, needs, at: Instant::now() });
    }

    /// Returns a node that can answer `question`: the last one if it has said so within this time, or
    /// else the first that answers.
    async fn issuer(
        &self,
        question: &IssuingQuestion,
        within: Duration,
    ) -> Result<PeerAddress, IssuingError> {
        let needs = question.needs();
        let last = self.last.lock().clone().filter(|last| last.at.elapsed() < within);
        match last.filter(|last| needs == IssuerNeeds::default() || last.needs == needs) {
            Some(last) => Ok(last.node),
            None => self.find(needs).await,
        }
    }

    fn has_answered_lately(&self, node: NodeId) -> bool {
        let last = self.last.lock();
        last.as_ref()
            .is_some_and(|last| last.node.node_id == node && last.at.elapsed() < ANSWERED_WITHIN)
    }

    async fn ask_issuer(&self, question: &IssuingQuestion) -> Result<IssuingAnswer, IssuingError> {
        let is_signing = matches!(question, IssuingQuestion::Sign { .. });
        let _call = if is_signing { self.signing_calls.acquire().await.ok() } else { None };
        let mut result = Err(IssuingError::NoIssuer);
        for _ in 0..ATTEMPTS {
            let issuer = self.issuer(question, ANSWERED_WITHIN).await?;
            result = if is_signing {
                let call = self.ask_one(&issuer, question, BUSY_SIGNER_WITHIN);
                unless_silent(call, || self.has_answered_lately(issuer.node_id)).await
            } else {
                self.ask_one(&issuer, question, ANSWERED_WITHIN).await
            };
            if is_signing && matches!(result, Ok(IssuingAnswer::Signed(_))) {
                // A certificate proves that its issuer is ready, so the next download need not ask.
                self.remember(issuer, question.needs());
            }
            if !matches!(result, Err(_) | Ok(IssuingAnswer::NotAnIssuer)) {
                break;
            }
            *self.last.lock() = None;
        }
        result
    }
}

/// Waits for `call` for [`ANSWERED_WITHIN`], and again for as long as its node `is_answering` others.
async fn unless_silent<T>(
    call: impl Future<Output = Result<T, IssuingError>>,
    is_answering: impl Fn() -> bool,
) -> Result<T, IssuingError> {
    let mut call = pin!(call);
    loop {
        match timeout(ANSWERED_WITHIN, &mut call).await {
            Ok(answer) => return answer,
            Err(_) if is_answering() => {}
            Err(_) => return Err(IssuingError::TimedOut),
        }
    }
}

impl IssuingPeers for Issuers {
    fn ask(&self, to: Option<NodeId>, question: IssuingQuestion) -> IssuingReply<'_> {
        Box::pin(async move {
            let Some(to) = to else {
                if matches!(question, IssuingQuestion::Ready(_)) {
                    return self.issuer(&question, READY_FOR).await.map(|_| IssuingAnswer::Ready);
                }
                return self.ask_issuer(&question).await;
            };
            let others = self.others();
            let to = others.iter().find(|other| other.node_id == to);
            self.ask_one(to.ok_or(IssuingError::NotSpent)?, &question, ANSWERED_WITHIN).await
        })
    }
}

impl fmt::Debug for Issuers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Issuers").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn waits_for_a_busy_signer_but_not_for_a_silent_one() {
        for (takes_s, is_answering, is_signed) in
            [(2, false, true), (4, false, false), (10, true, true)]
        {
            let call = async {
                tokio::time::sleep(Duration::from_secs(takes_s)).await;
                Ok(())
            };
            assert_eq!(unless_silent(call, || is_answering).await.is_ok(), is_signed, "{takes_s}");
        }
    }
}
