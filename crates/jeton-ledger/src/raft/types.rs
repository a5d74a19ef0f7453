//! The types that openraft is configured with.

use std::convert::Infallible;
use std::fmt;

use openraft::errors::{ClientWriteError, RaftError};
use serde::{Deserialize, Serialize};

use super::runtime::Runtime;
use crate::{Entry, NodeId, Outcome};

openraft::declare_raft_types!(
    /// The log contains [`Entry`]s. Applying one returns an [`Outcome`] for each of its commands.
    pub(crate) TypeConfig:
        D = Entry,
        R = Vec<Outcome>,
        NodeId = NodeId,
        Node = Member,
        AsyncRuntime = Runtime,
);

pub(crate) type LeaderId = openraft::type_config::alias::LeaderIdOf<TypeConfig>;
pub(crate) type LogId = openraft::type_config::alias::LogIdOf<TypeConfig>;
pub(crate) type RaftEntry = openraft::type_config::alias::EntryOf<TypeConfig>;
pub(crate) type Vote = openraft::type_config::alias::VoteOf<TypeConfig>;
pub(crate) type StoredMembership = openraft::type_config::alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = openraft::type_config::alias::SnapshotMetaOf<TypeConfig>;

pub(crate) type AppendEntriesRequest = openraft::raft::AppendEntriesRequest<TypeConfig>;
pub(crate) type SnapshotResponse = openraft::raft::SnapshotResponse<TypeConfig>;

pub(crate) type RaftMetrics = openraft::RaftMetrics<TypeConfig>;
pub(crate) type MetricsWatch = openraft::alias::WatchReceiverOf<TypeConfig, RaftMetrics>;
/// Why an entry was not written.
pub(crate) type WriteError = RaftError<TypeConfig, ClientWriteError<TypeConfig>>;

/// Why postcard cannot encode a value into a vector.
pub(crate) type EncodingError = postcard::SerializerError<Infallible, Infallible>;

/// A node in the membership of the cluster.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Member {
    /// Where the other nodes reach it; empty while it is alone.
    pub address: String,
}

/// Shows the number of commands only: openraft writes entries to its trace log.
impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} commands at {}", self.commands.len(), self.timestamp)
    }
}
