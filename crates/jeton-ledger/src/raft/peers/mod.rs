//! The messages between nodes, and how they are sent and checked.
//!
//! | file | what it holds |
//! |---|---|
//! | `message` | the messages and their bytes |
//! | `raft_messages` | Raft's own messages, and their conversion to and from openraft's types |
//! | `transport` | the interface to the network: bytes to a node, bytes back |
//! | `formats` | which message format to use with each node |
//! | `exchange` | [`Peers`]: sends requests, checks what arrives, remembers what it says |
//! | `echoes` | which message of each node came before which committed entry, hence how fresh a node is |
//! | `peer_errors` | the last error with each node |
//! | `reports` | the last clock and version of each node |
//! | `raft_network` | openraft's network, over [`Peers`] |
//! | `election_timeout` | the setting from which the time limits of Raft follow |
//! | `pauses` | when a leader that is of no use is silent, so that another one can be elected |
//! | `append_stream` | merges commit announcements into entries, and paces ephemeral nodes |
//! | `snapshot_transfer` | a snapshot, sent in pieces |
//! | `stalls` | which members answer, but make no progress |
//! | `view` | [`View`]: leader, voters and progress, as openraft reports them |

mod append_stream;
mod echoes;
mod election_timeout;
mod exchange;
mod formats;
pub mod fuzzing;
mod message;
mod pauses;
mod peer_errors;
mod raft_messages;
mod raft_network;
mod reports;
mod snapshot_transfer;
mod stalls;
mod transport;
mod view;

pub use election_timeout::ElectionTimeout;
pub(crate) use exchange::{CallError, Peers};
pub(crate) use message::{
    Envelope, MemberChange, PeerRefusal, Request, Response, RoleChange, decode_body, decode_head,
    encode,
};
pub use message::{MESSAGE_FORMAT, MESSAGE_FORMATS};
pub(crate) use raft_messages::{AppendRequest, AppendResponse, TransferRequest, VoteRequest};
#[cfg(test)]
pub(crate) use raft_messages::{TransferRefusal, VoteResponse};
pub(crate) use raft_network::RaftConnections;
pub(crate) use reports::is_off;
#[cfg(test)]
pub(crate) use snapshot_transfer::PIECE_LEN;
pub(crate) use snapshot_transfer::{IncomingSnapshot, SnapshotPiece, SnapshotProgress};
pub use transport::{Alone, MESSAGE_LEN_MAX, PeerAddress, Reply, Transport, TransportError};
pub(crate) use view::View;
