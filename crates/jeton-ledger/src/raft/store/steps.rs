//! The steps of a node on which others rely, for the trace log. The tests check each of them, in
//! simulations and in the logs of real nodes.

use std::collections::BTreeSet;

use openraft::EntryPayload;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::raft::types::{LogId, RaftEntry, Vote};
use crate::{Command, NodeId, Outcome};

#[cfg(test)]
pub(crate) use crate::raft::tests::trace::report;

/// What a node has done.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum Step {
    /// It started, and its log holds this.
    Start { vote: Option<Vote>, purged: Option<LogId>, entries: Vec<EntrySummary> },
    /// Its vote is durable.
    Vote(Vote),
    /// Entries are in its log, but may not be durable yet.
    Append(Vec<EntrySummary>),
    /// Its log is durable up to this entry.
    Sync(LogId),
    /// It dropped all entries after this one.
    TruncateAfter(Option<LogId>),
    /// A snapshot replaces its log up to this entry.
    Purge(LogId),
    /// It applied an entry.
    Apply(LogId, Vec<Outcome>),
    /// It gave the outcome of a command to a client, or to the node that had forwarded it.
    Answer(CommandDigest, Outcome),
}

/// Identifies a command without showing it: a request id may be part of a secret address.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct CommandDigest(u64);

impl CommandDigest {
    /// Returns the first 8 bytes of its SHA-256.
    pub(crate) fn of(command: &Command) -> Self {
        let hash = Sha256::digest(postcard::to_vec(command).unwrap_or_default());
        Self(hash.first_chunk().copied().map_or(0, u64::from_be_bytes))
    }
}

/// One set of voters, or two while they change.
pub(crate) type Voters = Vec<BTreeSet<NodeId>>;

/// An entry without its content.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct EntrySummary {
    pub(crate) id: LogId,
    /// The checksum of its content.
    pub(crate) crc: u32,
    /// The voters from this entry on, if it changes the membership.
    pub(crate) voters: Option<Voters>,
    pub(crate) commands: Vec<CommandDigest>,
}

impl EntrySummary {
    /// Summarizes an entry with these bytes.
    pub(crate) fn new(entry: &RaftEntry, bytes: &[u8]) -> Self {
        let (voters, commands) = match &entry.payload {
            EntryPayload::Membership(membership) => {
                (Some(membership.get_joint_config().clone()), Vec::new())
            }
            EntryPayload::Normal(entry) => {
                (None, entry.commands.iter().map(CommandDigest::of).collect())
            }
            EntryPayload::Blank => (None, Vec::new()),
        };
        Self { id: entry.log_id, crc: crc32fast::hash(bytes), voters, commands }
    }
}

/// Writes a step to the trace log, as JSON. `step` is called only if that is on.
#[cfg(not(test))]
pub(crate) fn report(step: impl FnOnce() -> Step) {
    tracing::trace!("{}", serde_json::json!(step()));
}
