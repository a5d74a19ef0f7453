//! The interface to the network: bytes to another node, bytes back.

use std::fmt::Debug;
use std::future::{Future, ready};
use std::pin::Pin;
use std::time::Duration;

use thiserror::Error;

use crate::NodeId;

/// The length limit of a message and of an answer, in bytes. A transport may reject longer ones.
pub const MESSAGE_LEN_MAX: usize = 16 * 1024 * 1024;

/// The slowest line that nodes support carries so many bytes in [`STEP_TIME`]: 256 kbit/s.
const STEP_LEN: usize = 8_000;
const STEP_TIME: Duration = Duration::from_millis(250);

/// Returns how long `len` bytes take on the slowest line, rounded down. So a short message, such as
/// a heartbeat or a vote, keeps the time limit that Raft needs.
pub(super) fn transfer_time(len: usize) -> Duration {
    STEP_TIME.saturating_mul(u32::try_from(len / STEP_LEN).unwrap_or(u32::MAX))
}

/// The other node's answer.
pub type Reply<'a> = Pin<Box<dyn Future<Output = Result<Vec<u8>, TransportError>> + Send + 'a>>;

/// Carries messages between the nodes of a ledger.
///
/// It authenticates both sides: a call reaches the node with that id or none, and the receiver
/// passes the sender's id to [`RaftLedger::receive`](crate::raft::RaftLedger::receive). A
/// message may be delivered twice or late, but never altered.
pub trait Transport: Debug + Send + Sync {
    /// Delivers `message` to the node `to` and returns its answer. Gives up after `within`.
    ///
    /// Calls are concurrent: a heartbeat never waits for a snapshot that is being sent to the same
    /// node. A call that is dropped may have been delivered.
    fn call(&self, to: &PeerAddress, message: Vec<u8>, within: Duration) -> Reply<'_>;
}

/// Which node, and where it is.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PeerAddress {
    /// Its id.
    pub node_id: NodeId,
    /// Where it listens for other nodes.
    pub address: String,
}

/// Why there is no answer.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum TransportError {
    /// The other node certainly did not see the message, and never will.
    #[error("not reachable: {0}")]
    NotDelivered(String),
    /// The other node may have received the message, or may receive it later.
    #[error("no answer: {0}")]
    Unknown(String),
}

/// The transport of a node that was started without a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Alone;

impl Transport for Alone {
    fn call(&self, _to: &PeerAddress, _message: Vec<u8>, _within: Duration) -> Reply<'_> {
        let why = "this node was started without a cluster".to_owned();
        Box::pin(ready(Err(TransportError::NotDelivered(why))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_message_gets_more_time() {
        for (len, millis) in [(0, 0), (7_999, 0), (8_000, 250), (1024 * 1024, 32_750)] {
            assert_eq!(transfer_time(len), Duration::from_millis(millis), "{len}");
        }
    }
}
