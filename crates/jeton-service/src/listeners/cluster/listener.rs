//! The requests at the cluster listener: `POST /raft`, `/issuing` and the path of each
//! [`NodeTopic`] from nodes with a certificate, `POST /greeting` from nodes with the shared secret,
//! and `POST /invitation` and `/join` from invited nodes.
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

use futures_util::future::OptionFuture;
use futures_util::stream;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt as _, Empty, Full, LengthLimitError, Limited, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use jeton_ledger::raft::{Identity, MESSAGE_LEN_MAX, RaftLedger};
use jeton_ledger::{Membership, NodeId};
use jeton_net::acme::Acme;
use jeton_net::connection_limit::Slot;
use jeton_net::peers::answers::NodeAnswers;
use jeton_net::peers::calls::NodeTopic;
use jeton_net::peers::node_files::{FileSources, InvitationTerms, InvitingCluster};
use jeton_redeem::issuing::IssuingPeers;
use serde::Serialize;
use tokio::task::JoinError;
use tokio::time::timeout;

use super::admission::{Admission, Rejection};
use super::authority::Authority;
use super::greeter::Greeter;
use super::greeting::GREETING_PATH;
use super::invite::Invites;
use super::shared_secret::ChannelBinding;
use super::welcome::{self, NodeSupplies, TrustedKeyFile, Welcome};
use crate::sign_in::SignIn;

/// The path to which nodes send messages.
pub(super) const MESSAGE_PATH: &str = "/raft";

/// The path to which nodes send questions about certificates.
pub(super) const ISSUING_PATH: &str = "/issuing";

/// The most bytes of a question from a node that is no member.
const QUESTION_LEN_MAX: usize = 16 * 1024;

/// How long a node may take to send the body of a message. The longest entry, 1 MiB, takes 33 s on
/// the slowest line that nodes support.
const MESSAGE_TIME: Duration = Duration::from_mins(1);

/// How long a new node may take to send its request to join.
const JOIN_REQUEST_TIME: Duration = Duration::from_secs(5);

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
    /// Invites the nodes that know the shared secret, if there is one.
    pub greeter: Option<Greeter>,
    /// The authority of all members.
    pub authority: Arc<Authority>,
    /// The URL at which users reach the nodes.
    pub public_url: String,
    /// Returns the public keys that this node trusts now.
    pub trusted: Box<dyn Fn() -> Vec<TrustedKeyFile> + Send + Sync>,
    /// Returns the settings and files that a new node may get now.
    pub files: Box<dyn Fn() -> Arc<FileSources> + Send + Sync>,
}

/// The node behind a cluster listener.
#[derive(Clone)]
pub(super) enum ListeningNode {
    Member(Arc<ClusterListener>),
    /// It waits to join, and answers only greetings.
    Waiting(Greeter),
}

impl ListeningNode {
    /// Handles a request. `caller` is the authenticated node, if any.
    pub(super) async fn handle(
        self,
        request: Request<Incoming>,
        caller: Option<NodeId>,
        binding: ChannelBinding,
        slot: Arc<Slot>,
    ) -> Result<Response<ResponseBody>, Infallible> {
        let is_greeting = request.method() == Method::POST && request.uri().path() == GREETING_PATH;
        let response = match (self, is_greeting) {
            (Self::Member(member), true) => greet(member.greeter.clone(), request, binding).await,
            (Self::Member(member), false) => member.handle(request, caller, slot).await,
            (Self::Waiting(greeter), true) => greet(Some(greeter), request, binding).await,
            (Self::Waiting(_), false) => Err(StatusCode::SERVICE_UNAVAILABLE),
        };
        Ok(response.unwrap_or_else(empty))
    }
}

impl ClusterListener {
    async fn handle(
        self: Arc<Self>,
        request: Request<Incoming>,
        caller: Option<NodeId>,
        slot: Arc<Slot>,
    ) -> Handled {
        let path = request.uri().path();
        if let Some(topic) = NodeTopic::at(path).filter(|_| request.method() == Method::POST) {
            return self.answer_member(caller, topic, request).await;
        }
        match (request.method(), path, caller) {
            (&Method::POST, MESSAGE_PATH, Some(caller)) => self.receive(caller, request).await,
            (&Method::POST, ISSUING_PATH, Some(caller)) => self.answer(caller, request).await,
            // Answered without reading the body.
            (&Method::POST, MESSAGE_PATH | ISSUING_PATH, None) => Err(StatusCode::FORBIDDEN),
            (&Method::POST, welcome::TERMS_PATH, _) => self.show_terms(request, slot).await,
            (&Method::POST, welcome::JOIN_PATH, _) => self.join(request, slot).await,
            _ => Err(StatusCode::NOT_FOUND),
        }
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
        let answer = postcard::to_vec(&answer).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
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
        let question = read(request.into_body(), topic.question_len_max(), MESSAGE_TIME).await?;
        let answer = if topic == NodeTopic::Acme {
            // A node that orders no certificate has no news.
            let news = OptionFuture::from(self.acme.as_ref().map(|acme| acme.answer(&question)));
            news.await.flatten().map_or_else(|| vec![0], |news| news.to_vec())
        } else if topic == NodeTopic::Account {
            let sign_in = self.sign_in.as_ref().ok_or(StatusCode::NOT_FOUND)?;
            sign_in.answer_peer(&question).await.ok_or(StatusCode::BAD_REQUEST)?
        } else {
            let answers = self.answers.as_ref().ok_or(StatusCode::NOT_FOUND)?;
            answers.answer(caller, topic, &question).await.ok_or(StatusCode::SERVICE_UNAVAILABLE)?
        };
        Ok(Response::new(whole(answer)))
    }

    fn is_member(&self, node: NodeId) -> bool {
        self.membership.members_known_here().members.iter().any(|member| member.node_id == node)
    }

    async fn show_terms(self: Arc<Self>, request: Request<Incoming>, slot: Arc<Slot>) -> Handled {
        let body = read(request.into_body(), welcome::REQUEST_LEN_MAX, JOIN_REQUEST_TIME).await?;
        let terms = tokio::task::spawn_blocking(move || {
            let terms = self.admission().terms(&body, &slot)?;
            let keys =
                (self.trusted)().iter().filter_map(TrustedKeyFile::sha256_for_links).collect();
            let members = self.membership.members_known_here().members;
            let cluster = Some(InvitingCluster {
                ledger_id: self.identity.ledger_id,
                members: members.iter().map(|member| member.node_id).collect(),
            });
            Ok(InvitationTerms { keys, cluster, ..terms })
        });
        respond(terms.await)
    }

    async fn join(self: Arc<Self>, request: Request<Incoming>, slot: Arc<Slot>) -> Handled {
        let body = read(request.into_body(), welcome::REQUEST_LEN_MAX, JOIN_REQUEST_TIME).await?;
        // In a task, so that an invitation is returned even if the caller disconnects.
        let joined = tokio::spawn(async move {
            let supplies = self.admission().admit(&body, &slot).await?;
            Ok(self.welcome(supplies))
        });
        respond(joined.await)
    }

    fn admission(&self) -> Admission<'_> {
        Admission {
            invites: &self.invites,
            membership: &*self.membership,
            files: (self.files)(),
            service: self.answers.as_deref(),
        }
    }

    fn welcome(&self, supplies: Option<NodeSupplies>) -> Welcome {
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
            supplies,
        }
    }
}

/// Answers a greeting. A node without a shared secret answers as if the caller's secret were wrong.
async fn greet(
    greeter: Option<Greeter>,
    request: Request<Incoming>,
    binding: ChannelBinding,
) -> Handled {
    let body = read(request.into_body(), welcome::REQUEST_LEN_MAX, JOIN_REQUEST_TIME).await?;
    let reply = tokio::task::spawn_blocking(move || greeter?.reply(&body, binding)).await;
    let reply = reply.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
    json(StatusCode::OK, &reply.ok_or(StatusCode::FORBIDDEN)?)
}

/// Returns the response to an invited node.
fn respond(answer: Result<Result<impl Serialize, Rejection>, JoinError>) -> Handled {
    match answer {
        Ok(Ok(answer)) => json(StatusCode::OK, &answer),
        Ok(Err((status, refused))) => json(status, &refused),
        Err(_) => Err(StatusCode::INTERNAL_SERVER_ERROR),
    }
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
