//! The cluster listener: connections between nodes, and how a new node joins.
//!
//! ```text
//! address           HOST:PORT, at which other nodes reach a node
//! name              the name in a node's certificate: NODE.LEDGER.cluster.jeton
//! authority         the cluster's own CA: DIR/cluster/ca.pem and ca-key.pem
//! certificate       this node's certificate, issued at each start and renewed
//! connection        one HTTP/1.1 connection over mutual TLS
//! peers             the caller: implements `Transport` over kept connections
//! listen            the listener: TCP, TLS, HTTP, and their time limits
//! callers           which subnets may begin a handshake
//! listener          the requests: POST /raft from nodes, POST /join from new ones
//! issuers           POST /issuing: certificates for downloads, from a node that can sign
//! invite            invitations, each good for one node
//! welcome           the messages of POST /invitation and POST /join
//! admission         answers them
//! join              sends them
//! shared_secret     cluster.secret_file, and the proofs that a node knows it
//! greeting          the messages of POST /greeting, which trades such a proof for an invitation
//! greeter           answers them
//! greet             sends them
//! ```
//!
//! This module carries bytes and authenticates their senders. The ledger decides what the bytes mean
//! and who is a member. `contributing/node-protocol.md` specifies both.

mod address;
mod admission;
mod authority;
mod callers;
mod certificate;
mod connection;
#[doc(hidden)]
pub mod fuzzing;
mod greet;
mod greeter;
mod greeting;
mod invite;
mod issuers;
mod join;
mod listen;
mod listener;
mod name;
mod other_nodes;
mod peers;
mod shared_secret;
#[cfg(test)]
mod tests;
mod welcome;

pub use address::{AddressError, NodeAddress};
pub use authority::{Authority, AuthorityError, AuthorityFingerprint};
pub use certificate::NodeCertificate;
pub use greet::{GreetingError, invitation_by_secret, peer_state};
pub use greeter::{GreetedNode, Greeter};
pub use greeting::PeerState;
pub use invite::{Invites, JoinLine, JoinLineError, NoMoreInvites, Secret, Sponsor};
pub use issuers::Issuers;
pub use join::{JoinError, invitation_terms, join, join_with_files};
pub use listen::{NODE_FILES, run, run_waiting};
pub use listener::{ClusterListener, Receive};
pub(crate) use other_nodes::OtherNodes;
pub use peers::PeerNetwork;
pub use shared_secret::SharedSecrets;
pub use welcome::{JoinRequest, JoiningMachine, NodeSupplies, TrustedKeyFile, Welcome};
