//! Why a download gets no certificate.

use jeton_core::token::KeyId;
use jeton_ledger::{LedgerError, NodeId};
use thiserror::Error;
use tokio::task::JoinError;

use crate::ca::CaError;

/// Why there is no certificate.
#[derive(Debug, Error)]
pub enum IssuingError {
    /// No node that answers has the key of a CA.
    #[error("the CA's key is not available: no jeton service that answers has `profiles.ca_key`")]
    NoIssuer,
    /// A key cannot be made.
    #[error("cannot create a key: the system provides no random numbers")]
    NoKey,
    /// The download has a certificate for another key, which this node delivered.
    #[error("node {0} made this download for another key")]
    OtherKey(NodeId),
    /// The ledger does not know the download, or it was made too long ago.
    #[error("the ledger has no such download, or it was made too long ago")]
    NotSpent,
    /// The download in the ledger contradicts its token, is revoked, or is not recent.
    #[error("the link does not allow this download, it is revoked, or it was not made just now")]
    NotAllowed,
    /// The node with the CA's key cannot verify the token.
    #[error("it has `profiles.ca_key`, but does not trust the key {0}")]
    UntrustedKey(KeyId),
    /// The profile has the chain of another CA, so the VPN server would refuse it.
    #[error(
        "the issuer has another CA: give all nodes the same `profiles.ca_cert`, and reload them"
    )]
    OtherAuthority,
    /// The CA cannot sign.
    #[error("the CA cannot sign")]
    Authority(#[from] CaError),
    /// This node may not know which downloads were made or revoked.
    #[error("this node cannot reach the other nodes")]
    Stale,
    /// Another node could not answer.
    #[error("another node: {0}")]
    Peer(String),
    /// The time of a download ran out while it waited for a signer.
    #[error("no signer answered in time")]
    TimedOut,
    /// The node that made the key of a download no longer has it.
    #[error("the key of this device is no longer kept")]
    KeyGone,
    /// A CRL that a VPN server has sent for adoption is not from this CA.
    #[error("jeton's CA did not sign this CRL")]
    ForeignList,
    /// The ledger cannot be changed.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// A task has panicked, or the node is stopping.
    #[error("the work was aborted")]
    Aborted(#[from] JoinError),
}
