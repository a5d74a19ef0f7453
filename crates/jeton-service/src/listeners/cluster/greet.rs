//! The caller of `POST /greeting`. It believes only a node that proves that it knows the shared secret.

use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use thiserror::Error;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::connection::{CallFailure, PeerConnection};
use super::greeting::{GREETING_PATH, Greeting, GreetingReply, PeerState};
use super::invite::JoinLine;
use super::shared_secret::SharedSecrets;
use super::{join, name, welcome};

/// The time limit of a greeting. A dead peer delays each attempt to join by this much.
const GREETING_TIME: Duration = Duration::from_secs(3);

/// Why a greeting has no usable answer. The text follows the address of the peer.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum GreetingError {
    #[error("does not answer: {0}")]
    Silent(String),
    #[error("does not share a secret with this node")]
    WrongSecret,
    #[error("cannot invite a node now")]
    NoInvitation,
}

/// Asks the node at `address` about its ledger.
pub async fn peer_state(
    address: &str,
    secrets: &SharedSecrets,
) -> Result<PeerState, GreetingError> {
    Ok(greet(address, secrets, false).await?.state)
}

/// Asks the node at `address` for an invitation, which must be used at once.
pub async fn invitation_by_secret(
    address: &str,
    secrets: &SharedSecrets,
) -> Result<JoinLine, GreetingError> {
    let line = greet(address, secrets, true).await?.invitation;
    line.and_then(|line| line.parse().ok()).ok_or(GreetingError::NoInvitation)
}

async fn greet(
    address: &str,
    secrets: &SharedSecrets,
    wants_invitation: bool,
) -> Result<GreetingReply, GreetingError> {
    let reply = timeout(GREETING_TIME, exchange(address, secrets, wants_invitation)).await;
    reply.unwrap_or_else(|_| Err(silent(&"timed out")))
}

async fn exchange(
    address: &str,
    secrets: &SharedSecrets,
    wants_invitation: bool,
) -> Result<GreetingReply, GreetingError> {
    // The cluster's CA is not known yet. The proof in the reply authenticates the connection instead.
    let tls = Arc::new(join::client_config(None).map_err(|error| silent(&error))?);
    let opened = PeerConnection::open(address, name::ANY_NODE.to_owned(), tls).await;
    let mut connection = opened.map_err(|error| silent(&error.why))?;

    let binding = connection.binding;
    let greeting = Greeting { proofs: secrets.caller_proofs(binding), wants_invitation };
    let body = serde_json::to_vec(&greeting).map_err(|error| silent(&error))?;
    let response = match connection.post(GREETING_PATH, body, welcome::REQUEST_LEN_MAX).await {
        Ok(response) => response,
        Err(CallFailure::NotSent(_, why) | CallFailure::Unknown(why)) => return Err(silent(&why)),
    };
    match response.status {
        StatusCode::OK => GreetingReply::verify(&Zeroizing::new(response.body), secrets, binding)
            .ok_or(GreetingError::WrongSecret),
        StatusCode::FORBIDDEN => Err(GreetingError::WrongSecret),
        other => Err(silent(&other)),
    }
}

fn silent(why: &impl ToString) -> GreetingError {
    GreetingError::Silent(why.to_string())
}
