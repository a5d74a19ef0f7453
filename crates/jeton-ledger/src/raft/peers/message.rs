//! The messages between nodes, and their bytes.
//!
//! ```text
//! message = format u16, little-endian | postcard of Envelope | postcard of Request
//! answer  = format u16, little-endian | postcard of Envelope | postcard of Response
//! ```

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use jeton_core::token::UnixSeconds;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::echoes::Confirmation;
use super::raft_messages::{
    AppendRequest, AppendResponse, TransferRefusal, TransferRequest, VoteRequest, VoteResponse,
};
use super::snapshot_transfer::{SnapshotPiece, SnapshotProgress};
use crate::raft::store::{Acknowledged, History, PeerRecord, ReplicaHash};
use crate::raft::types::EncodingError;
use crate::{
    Command, LedgerError, MemberStatus, MemberTraits, MembershipError, NodeId, Outcome,
    OutcomeUnknown, StateVersion, Unavailable, UnknownStateVersion,
};

/// The newest message format. Any change of the bytes raises it, except a new [`Command`] or another
/// variant that no node sends before the state version shows that all members know it.
pub const MESSAGE_FORMAT: u16 = 4;

/// The formats that nodes of this version speak. To change a message, raise [`MESSAGE_FORMAT`], keep
/// the types of the format before it, and have `encode`, `decode_head` and `decode_body`
/// convert them.
pub const MESSAGE_FORMATS: RangeInclusive<u16> = 4..=MESSAGE_FORMAT;

/// The header of every message and every answer.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Envelope {
    /// The ledger that both nodes share.
    pub(crate) ledger_id: [u8; 16],
    /// The sender.
    pub(crate) from: NodeId,
    /// The intended receiver.
    pub(crate) to: NodeId,
    /// The sender's incarnation.
    pub(crate) incarnation: u64,
    /// What the sender knows of the receiver; nothing if they never exchanged a message.
    pub(crate) known_receiver: Option<PeerRecord>,
    /// Counts the messages and answers of this incarnation.
    pub(crate) number: u64,
    /// In an answer, the number of the message that it answers.
    pub(crate) answers: Option<u64>,
    /// From which the receiver learns how fresh its state is.
    pub(crate) confirmation: Option<Confirmation>,
    /// What the sender has acknowledged so far.
    pub(crate) acknowledged: Acknowledged,
    /// The last hash of the sender's state.
    pub(crate) state_hash: Option<ReplicaHash>,
    /// The sender's incarnations, if the receiver needs them.
    pub(crate) introduction: Option<History>,
    /// The sender's clock.
    pub(crate) clock: UnixSeconds,
    /// The sender's version of jeton.
    pub(crate) version: String,
    /// The highest state version that the sender supports.
    pub(crate) newest_version: StateVersion,
}

impl Envelope {
    /// Returns the sender's incarnation, and what it has acknowledged.
    pub(crate) const fn sender_record(&self) -> PeerRecord {
        PeerRecord { incarnation: self.incarnation, acknowledged: self.acknowledged }
    }

    /// Returns the header of the first message that `from` sends to `to`.
    #[cfg(test)]
    pub(crate) fn first(ledger_id: [u8; 16], from: NodeId, to: NodeId) -> Self {
        Self {
            ledger_id,
            from,
            to,
            incarnation: 1,
            known_receiver: None,
            number: 0,
            answers: None,
            confirmation: None,
            acknowledged: Acknowledged::default(),
            state_hash: None,
            introduction: None,
            clock: UnixSeconds::new(1_790_000_000),
            version: String::new(),
            newest_version: StateVersion::NEWEST,
        }
    }
}

/// A request to another node.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum Request {
    /// Raft: entries, or none as a heartbeat.
    Append(AppendRequest),
    /// Raft: asks for a vote.
    Vote(VoteRequest),
    /// Raft: asks whether the receiver would vote for the sender.
    PreVote(VoteRequest),
    /// Raft: names the node that is to lead.
    TransferLeader(TransferRequest),
    /// A piece of a snapshot.
    Snapshot(SnapshotPiece),
    /// Asks the leader to carry out commands. The time is the log's, as the sender knew it when it
    /// first offered the oldest of them.
    Forward(UnixSeconds, Vec<Command>),
    /// Asks the leader to change the members.
    Change(MemberChange),
    /// Asks the leader to list the members.
    Members,
}

/// A change of the members.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum MemberChange {
    /// Adds a node at an address.
    AddLearner(NodeId, String),
    /// Changes the address of a member.
    SetAddress(NodeId, String),
    /// Changes roles.
    Roles(RoleChange),
    /// Transfers the leadership to a voter, or to the one that is least behind.
    TransferLeader(Option<NodeId>),
    /// Records the traits of a node, and adds it at an address. From [`StateVersion::NODES`] on.
    Admit(NodeId, String, MemberTraits),
    /// Removes the sender. From [`StateVersion::NODES`] on.
    Leave,
}

/// The learners to promote, the voters to demote and the members to remove, in one change.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct RoleChange {
    pub(crate) promote: BTreeSet<NodeId>,
    pub(crate) demote: BTreeSet<NodeId>,
    pub(crate) remove: BTreeSet<NodeId>,
}

/// The response to a [`Request`]. Seven variants have the name of the request that they answer;
/// `Vote` also answers [`Request::PreVote`].
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum Response {
    Append(AppendResponse),
    Vote(VoteResponse),
    TransferLeader(Result<(), TransferRefusal>),
    Snapshot(SnapshotProgress),
    /// Has one outcome for each command.
    Forward(Vec<Result<Outcome, ForwardError>>),
    Change(Result<(), MembershipError>),
    /// A leader may answer with this while the state version has no traits.
    Members(Vec<MemberStatus>),
    /// The request was ignored: the receiver does not lead.
    NotLeader,
    /// The request was ignored until both nodes have introduced themselves. The header of this
    /// answer holds the introduction of its sender.
    Introduce,
    /// The request was rejected, for a reason that concerns the nodes and not the request.
    Refused(PeerRefusal),
    /// The request failed.
    Failed(String),
    /// Answers [`Request::Members`].
    MembersWithTraits(Vec<(MemberStatus, MemberTraits)>),
}

/// Why a forwarded command has no outcome.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum ForwardError {
    /// It was certainly not appended to the log.
    NotAppended,
    /// It may have been carried out, or may yet be.
    Unknown,
}

impl From<LedgerError> for ForwardError {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Overloaded | LedgerError::Unavailable(_) => Self::NotAppended,
            LedgerError::OutcomeUnknown(_) => Self::Unknown,
        }
    }
}

impl From<ForwardError> for LedgerError {
    fn from(error: ForwardError) -> Self {
        match error {
            ForwardError::NotAppended => Self::Unavailable(Unavailable::NotAppended),
            ForwardError::Unknown => Self::OutcomeUnknown(OutcomeUnknown::LeaderFailed),
        }
    }
}

/// Why a node rejects the messages of another, and what to do about it. The text is for the
/// operator of the node that is rejected.
#[derive(Clone, Debug, Deserialize, Eq, Error, PartialEq, Serialize)]
pub(crate) enum PeerRefusal {
    /// They use different message formats.
    #[error(
        "the nodes use different versions of the protocol: install the same version of jeton on \
         both"
    )]
    Format,
    /// They are nodes of different ledgers.
    #[error(
        "this node belongs to another ledger: correct the address, or join the cluster with a \
         fresh directory"
    )]
    OtherLedger,
    /// The message is for another node.
    #[error(
        "the node at this address is {0}, not the expected one: correct `cluster.address` in \
         the jeton.toml of the expected node, and restart it"
    )]
    OtherTarget(NodeId),
    /// The sender is not the node that it claims to be.
    #[error(
        "the certificate and the ledger directory belong to different nodes: never copy one \
         without the other; join with a fresh directory"
    )]
    OtherSender,
    /// The sender is not a member.
    #[error(
        "this node is not a member: it was removed or never added. Move its ledger directory \
         away and join with a fresh directory"
    )]
    NotMember,
    /// The sender's directory lacks something that the receiver knows of it.
    #[error(
        "this directory was restored from an old disk, or is a copy of one that runs elsewhere: \
         it may have forgotten what it acknowledged. Never start it again: join with a fresh \
         directory, then `jeton cluster replace` the old node with the new one. If it was the \
         only voter, stop all nodes instead, and run `jeton ledger restore --others-are-gone`; or \
         restore the newer ledger of another node, if that keeps one"
    )]
    OldDirectory,
    /// The sender does not know the rules by which the members apply the log.
    #[error("{0}: install the version of the other nodes")]
    StateVersion(UnknownStateVersion),
}

/// Encodes a message or an answer.
pub(crate) fn encode(
    format: u16,
    head: &Envelope,
    body: &impl Serialize,
) -> Result<Vec<u8>, EncodingError> {
    postcard::serialize_with_flavor(&(head, body), format.to_le_bytes().to_vec())
}

/// Decodes the format and the header of a message in one of the formats `spoken`; the rest is the
/// body.
///
/// # Errors
///
/// [`PeerRefusal::Format`] for another format, or bytes that do not decode.
pub(crate) fn decode_head<'a>(
    bytes: &'a [u8],
    spoken: &RangeInclusive<u16>,
) -> Result<(u16, Envelope, &'a [u8]), PeerRefusal> {
    let (format, rest) = bytes.split_first_chunk().ok_or(PeerRefusal::Format)?;
    let format = u16::from_le_bytes(*format);
    if !spoken.contains(&format) {
        return Err(PeerRefusal::Format);
    }
    let (head, body) = postcard::take_from_bytes(rest).map_err(|_| PeerRefusal::Format)?;
    Ok((format, head, body))
}

/// Decodes a body, with nothing left over.
pub(crate) fn decode_body<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, PeerRefusal> {
    postcard::from_bytes_exact(bytes).map_err(|_| PeerRefusal::Format)
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::{env, fs};

    use super::*;

    /// A seed in an older format would be refused at its first bytes. The header has a fixed state
    /// version, so that a new one changes no seed.
    #[test]
    fn the_seeds_of_the_fuzzer_are_current() {
        let newest_version = StateVersion::CERTIFICATES;
        let head = Envelope { newest_version, ..Envelope::first([7; 16], NodeId(1), NodeId(2)) };
        let upgrade = vec![Command::Upgrade(newest_version)];
        let admit = MemberChange::Admit(NodeId(3), "host:9".to_owned(), MemberTraits::EPHEMERAL);
        for (name, request) in [
            ("admit", Request::Change(admit)),
            ("leave", Request::Change(MemberChange::Leave)),
            ("members", Request::Members),
            ("learner", Request::Change(MemberChange::AddLearner(NodeId(3), "host:9".to_owned()))),
            ("forward", Request::Forward(UnixSeconds::new(9), upgrade)),
        ] {
            let seed = Path::new("../../fuzz/seeds/node_message").join(name);
            let bytes = encode(MESSAGE_FORMAT, &head, &request).unwrap();
            if env::var("SNAPSHOTS").is_ok_and(|mode| mode == "overwrite") {
                fs::write(&seed, &bytes).unwrap();
            }
            assert_eq!(fs::read(seed).unwrap(), bytes, "run `make snapshots`");
        }
    }
}
