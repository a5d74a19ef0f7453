//! The requests at the cluster listener: `POST /raft`, `/issuing`, `/acme`, `/account` and the path
//! of each [`NodeTopic`] from nodes with a certificate, and `POST /join` from invited nodes.
//!
//! The listener only authenticates the sender of a message. The ledger knows who is a member.
//! So a removed node can still connect, and its requests are refused. One that lies can stop any node
//! for good, as it can by impersonating a member.

use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use futures_util::stream;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt as _, Empty, Full, LengthLimitError, Limited, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use jeton_ledger::raft::{Identity, MESSAGE_FORMATS, MESSAGE_LEN_MAX, RaftLedger};
use jeton_ledger::{Membership, MembershipError, NodeId};
use serde::Serialize;
use tokio::time::timeout;

use super::address::NodeAddress;
use super::authority::Authority;
use super::invite::{Invites, Secret};
use super::welcome::{self, JoinRefusal, JoinRequest, TrustedKeyFile, Welcome};
use crate::base::net::connection_limit::Slot;
use crate::base::nodes::{NODE_QUESTION_LEN_MAX, NodeAnswers, NodeTopic};
use crate::certificates::acme::Acme;
use crate::certificates::issuing::IssuingPeers;
use crate::sign_in::SignIn;

/// Filters of logs depend on this name.
const LOG_TARGET: &str = "jeton::cluster::door";

/// The path to which nodes send messages.
pub(super) const MESSAGE_PATH: &str = "/raft";

/// The path to which nodes send questions about certificates.
pub(super) const ISSUING_PATH: &str = "/issuing";

/// The path to which nodes send news about the certificate of the links.
pub(super) const ACME_PATH: &str = "/acme";

/// The path to which nodes relay the requests of users who sign in.
pub(super) const ACCOUNT_PATH: &str = "/account";

/// The most bytes of such a request.
const ACCOUNT_REQUEST_LEN_MAX: usize = 128 * 1024;

/// The most bytes of a question from a node that is no member.
const QUESTION_LEN_MAX: usize = 16 * 1024;

/// How long a node may take to send the body of a message. The longest entry, 1 MiB, takes 33 s on
/// the slowest line that nodes support.
const MESSAGE_TIME: Duration = Duration::from_secs(60);

/// How long a new node may take to send its request to join.
const JOIN_REQUEST_TIME: Duration = Duration::from_secs(5);

/// What to do about a request that cannot be parsed.
const SAME_VERSION: &str = "bring both nodes to the same version of jeton";

/// The response to a node that is not admitted.
type Rejection = (StatusCode, JoinRefusal);

/// The body of a response.
pub(super) type ResponseBody = BoxBody<Bytes, io::Error>;

/// A response, or the status of one without a body.
type Handled = Result<Response<ResponseBody>, StatusCode>;

/// Handles the messages of other nodes.
pub trait Receive: Send + Sync {
    /// Carries out a message of the node `from` and returns the answer. An empty answer stands for
    /// an unknown outcome.
    fn receive<'a>(
        &'a self,
        from: NodeId,
        message: &'a [u8],
    ) -> Pin<Box<dyn Future<Output = Vec<u8>> + Send + 'a>>;
}

impl Receive for RaftLedger {
    fn receive<'a>(
        &'a self,
        from: NodeId,
        message: &'a [u8],
    ) -> Pin<Box<dyn Future<Output = Vec<u8>> + Send + 'a>> {
        Box::pin(Self::receive(self, from, message))
    }
}

/// The state of the cluster listener.
pub struct ClusterListener {
    /// This node and its ledger.
    pub identity: Identity,
    /// Handles messages.
    pub receiver: Arc<dyn Receive>,
    /// Adds new nodes to the members.
    pub membership: Arc<dyn Membership>,
    /// Answers questions about certificates.
    pub issuing: Arc<dyn IssuingPeers>,
    /// Gets the certificate of the links, if this node does.
    pub acme: Option<Arc<Acme>>,
    /// Answers the requests of users who sign in.
    pub sign_in: Option<Arc<SignIn>>,
    /// Answers the questions of the other members' services.
    pub answers: Option<Arc<dyn NodeAnswers>>,
    /// The open invitations of this node.
    pub invites: Arc<Invites>,
    /// The authority of all members.
    pub authority: Arc<Authority>,
    /// The URL at which users reach the nodes.
    pub public_url: String,
    /// Returns the public keys that this node trusts now.
    pub trusted: Box<dyn Fn() -> Vec<TrustedKeyFile> + Send + Sync>,
}

impl ClusterListener {
    /// Handles a request. `caller` is the authenticated node, if any.
    pub(super) async fn handle(
        self: Arc<Self>,
        request: Request<Incoming>,
        caller: Option<NodeId>,
        slot: Arc<Slot>,
    ) -> Result<Response<ResponseBody>, Infallible> {
        let path = request.uri().path();
        if let Some(topic) = NodeTopic::at(path).filter(|_| request.method() == Method::POST) {
            return Ok(self.answer_member(caller, topic, request).await.unwrap_or_else(empty));
        }
        let response = match (request.method(), path, caller) {
            (&Method::POST, MESSAGE_PATH, Some(caller)) => self.receive(caller, request).await,
            (&Method::POST, ISSUING_PATH, Some(caller)) => self.answer(caller, request).await,
            (&Method::POST, ACME_PATH, Some(caller)) => self.share_news(caller, request).await,
            (&Method::POST, ACCOUNT_PATH, Some(caller)) => {
                self.serve_account(caller, request).await
            }
            // Answered without reading the body.
            (&Method::POST, MESSAGE_PATH | ISSUING_PATH | ACME_PATH | ACCOUNT_PATH, None) => {
                Err(StatusCode::FORBIDDEN)
            }
            (&Method::POST, welcome::JOIN_PATH, _) => self.join(request, slot).await,
            _ => Err(StatusCode::NOT_FOUND),
        };
        Ok(response.unwrap_or_else(empty))
    }

    /// Passes a message to the ledger. A message that was received completely is carried out even
    /// if the caller disconnects.
    async fn receive(self: Arc<Self>, caller: NodeId, request: Request<Incoming>) -> Handled {
        let message = read(request.into_body(), MESSAGE_LEN_MAX, MESSAGE_TIME).await?;
        let received = tokio::spawn(async move { self.receiver.receive(caller, &message).await });
        match received.await {
            Ok(answer) if !answer.is_empty() => Ok(Response::new(whole(answer))),
            // The message may have been carried out, so the response breaks off: the caller must
            // not take it for an answer.
            Ok(_) | Err(_) => Ok(Response::new(broken())),
        }
    }

    /// Answers a question about certificates.
    async fn answer(self: Arc<Self>, caller: NodeId, request: Request<Incoming>) -> Handled {
        let is_member = self.is_member(caller);
        // A member may hand back a list of revoked certificates.
        let len_max = if is_member { MESSAGE_LEN_MAX } else { QUESTION_LEN_MAX };
        let question = read(request.into_body(), len_max, MESSAGE_TIME).await?;
        if !is_member {
            return Err(StatusCode::FORBIDDEN);
        }
        let question = postcard::from_bytes(&question).map_err(|_| StatusCode::BAD_REQUEST)?;
        let answer = self.issuing.ask(None, question).await.unwrap_or_else(Into::into);
        let answer = postcard::to_stdvec(&answer).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
        Ok(Response::new(whole(answer)))
    }

    /// Exchanges news about the certificate of the links. A node that gets none has no news.
    async fn share_news(self: Arc<Self>, caller: NodeId, request: Request<Incoming>) -> Handled {
        if !self.is_member(caller) {
            return Err(StatusCode::FORBIDDEN);
        }
        let news = read(request.into_body(), MESSAGE_LEN_MAX, MESSAGE_TIME).await?;
        let answer = match &self.acme {
            Some(acme) => acme.answer(&news).await,
            None => None,
        };
        Ok(Response::new(whole(answer.map_or_else(|| vec![0], |answer| answer.to_vec()))))
    }

    /// Answers a user's request that a member has relayed.
    async fn serve_account(self: Arc<Self>, caller: NodeId, request: Request<Incoming>) -> Handled {
        if !self.is_member(caller) {
            return Err(StatusCode::FORBIDDEN);
        }
        let sign_in = self.sign_in.as_ref().ok_or(StatusCode::NOT_FOUND)?;
        let message = read(request.into_body(), ACCOUNT_REQUEST_LEN_MAX, MESSAGE_TIME).await?;
        let answer = sign_in.answer_peer(&message).await.ok_or(StatusCode::BAD_REQUEST)?;
        Ok(Response::new(whole(answer)))
    }

    /// Answers a question of another member's service.
    async fn answer_member(
        self: Arc<Self>,
        caller: Option<NodeId>,
        topic: NodeTopic,
        request: Request<Incoming>,
    ) -> Handled {
        let caller = caller.filter(|node| self.is_member(*node)).ok_or(StatusCode::FORBIDDEN)?;
        let answers = self.answers.as_ref().ok_or(StatusCode::NOT_FOUND)?;
        let question = read(request.into_body(), NODE_QUESTION_LEN_MAX, MESSAGE_TIME).await?;
        let answer = answers.answer(caller, topic, &question).await;
        Ok(Response::new(whole(answer.ok_or(StatusCode::SERVICE_UNAVAILABLE)?)))
    }

    fn is_member(&self, node: NodeId) -> bool {
        self.membership.members_known_here().members.iter().any(|member| member.node_id == node)
    }

    async fn join(self: Arc<Self>, request: Request<Incoming>, slot: Arc<Slot>) -> Handled {
        let body = read(request.into_body(), welcome::REQUEST_LEN_MAX, JOIN_REQUEST_TIME).await?;
        // In a task, so that an invitation is returned even if the caller disconnects.
        let joined = tokio::spawn(async move { self.admit(&body, &slot).await });
        match joined.await {
            Ok(Ok(welcome)) => json(StatusCode::OK, &welcome),
            Ok(Err((status, refused))) => json(status, &refused),
            Err(_) => Err(StatusCode::INTERNAL_SERVER_ERROR),
        }
    }

    /// Adds the node to the members if it knows the secret of an open invitation.
    async fn admit(&self, body: &[u8], slot: &Slot) -> Result<Welcome, Rejection> {
        let request: JoinRequest = serde_json::from_slice(body).map_err(|_| {
            let error = "the request to join cannot be parsed";
            reject(StatusCode::BAD_REQUEST, error, SAME_VERSION)
        })?;
        let secret = request.secret.parse::<Secret>().ok();
        let Some(invite) = secret.and_then(|secret| self.invites.take(&secret)) else {
            // Nothing from the request is logged: the caller is not authenticated.
            // Below the default level, because anyone can cause it. The caller learns the reason.
            tracing::debug!(target: LOG_TARGET, "rejected a request to join without a valid invitation");
            return Err(reject(
                StatusCode::FORBIDDEN,
                "the invitation has been used, has expired, is revoked, or is not from this node",
                "create a new one with `jeton cluster invite`. It is valid once, for 15 minutes, \
                 while the inviting node runs",
            ));
        };
        // An invited node is not evicted for an unauthenticated one.
        slot.release();
        let address = match address_of(&request) {
            Ok(address) => address,
            Err(rejection) => {
                self.invites.give_back(invite);
                return Err(rejection);
            }
        };
        // Adding a member again succeeds. The caller would get the key, and no list would show it.
        let members = self.membership.members().await.members;
        let added = if members.iter().any(|member| member.node_id == request.node_id) {
            Err(MembershipError::IsMember(request.node_id))
        } else {
            self.membership.add_learner(request.node_id, address.to_string()).await
        };
        if let Err(error) = added {
            let is_unknown = matches!(error, MembershipError::OutcomeUnknown(_));
            let hint = if is_unknown {
                "if `jeton cluster status` lists a node that was never started, remove it; then \
                 create a new invitation"
            } else {
                self.invites.give_back(invite);
                "the invitation is still valid; check `jeton cluster status` and try again"
            };
            return Err(reject(StatusCode::CONFLICT, &error.to_string(), hint));
        }
        let JoinRequest { node_id, version, .. } = request;
        tracing::info!(target: LOG_TARGET, %node_id, %address, version, "a node joined");
        invite.sponsor.joined(node_id, &address);
        Ok(self.welcome())
    }

    fn welcome(&self) -> Welcome {
        let Identity { ledger_id, node_id, born_at } = self.identity;
        Welcome {
            ca: self.authority.pem().to_owned(),
            ca_key: self.authority.key_pem(),
            ledger_id: format!("{:032x}", u128::from_be_bytes(ledger_id)),
            born_at: born_at.get(),
            public_url: self.public_url.clone(),
            trusted: (self.trusted)(),
            node_id,
            version: env!("CARGO_PKG_VERSION").to_owned(),
        }
    }
}

/// Returns the address of the new node, if its message format is the one used here.
fn address_of(request: &JoinRequest) -> Result<NodeAddress, Rejection> {
    let Ok(address) = request.address.parse() else {
        let error = "the request to join has no valid address";
        return Err(reject(StatusCode::BAD_REQUEST, error, SAME_VERSION));
    };
    if !MESSAGE_FORMATS.contains(&request.format) {
        let error = format!(
            "the new node has jeton {}, which is incompatible with this cluster",
            request.version.replace(char::is_control, " ")
        );
        let hint = concat!(
            "install jeton ",
            env!("CARGO_PKG_VERSION"),
            " there, as here. The invitation is still valid"
        );
        return Err(reject(StatusCode::CONFLICT, &error, hint));
    }
    Ok(address)
}

fn reject(status: StatusCode, error: &str, hint: &str) -> Rejection {
    (status, JoinRefusal { error: error.to_owned(), hint: hint.to_owned() })
}

/// Reads a complete body.
async fn read(body: Incoming, len_max: usize, within: Duration) -> Result<Bytes, StatusCode> {
    match timeout(within, Limited::new(body, len_max).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(StatusCode::PAYLOAD_TOO_LARGE),
        Ok(Err(_)) => Err(StatusCode::BAD_REQUEST),
        Err(_) => Err(StatusCode::REQUEST_TIMEOUT),
    }
}

/// Returns a response without a body, which closes the connection.
fn empty(status: StatusCode) -> Response<ResponseBody> {
    let mut response = Response::new(Empty::new().map_err(|never| match never {}).boxed());
    *response.status_mut() = status;
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}

fn json(status: StatusCode, value: &impl Serialize) -> Handled {
    let text = serde_json::to_vec(value).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
    let mut response = empty(status);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    *response.body_mut() = whole(text);
    Ok(response)
}

fn whole(bytes: Vec<u8>) -> ResponseBody {
    Full::new(Bytes::from(bytes)).map_err(|never| match never {}).boxed()
}

/// Returns a body that breaks off.
fn broken() -> ResponseBody {
    let broken = Err::<Frame<Bytes>, _>(io::Error::other("no answer"));
    StreamBody::new(stream::iter([broken])).boxed()
}

impl fmt::Debug for ClusterListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterListener").field("identity", &self.identity).finish_non_exhaustive()
    }
}
