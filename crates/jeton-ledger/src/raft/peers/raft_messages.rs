//! Raft's requests and responses, as they are sent between nodes.
//!
//! openraft has its own types for them, but their encoding can change with its version, and without a
//! compile error. A node of the previous release would then misread them. Votes, log ids and entries
//! are still openraft's, because the log stores them; `tests/bytes.rs` pins all of these bytes.

use openraft::raft::{self, AppendError, AppendResult, TransferLeaderError};
use serde::{Deserialize, Serialize};

use crate::NodeId;
use crate::raft::types::{AppendEntriesRequest, LogId, RaftEntry, TypeConfig, Vote};

/// Entries for a follower, or none as a heartbeat.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct AppendRequest {
    /// The vote of the leader.
    pub(crate) vote: Vote,
    /// The entry that the follower must already have.
    pub(crate) prev_log_id: Option<LogId>,
    pub(crate) entries: Vec<RaftEntry>,
    pub(crate) leader_commit: Option<LogId>,
}

impl From<AppendEntriesRequest> for AppendRequest {
    fn from(request: AppendEntriesRequest) -> Self {
        let AppendEntriesRequest { vote, prev_log_id, entries, leader_commit } = request;
        Self { vote, prev_log_id, entries, leader_commit }
    }
}

impl From<AppendRequest> for AppendEntriesRequest {
    fn from(request: AppendRequest) -> Self {
        let AppendRequest { vote, prev_log_id, entries, leader_commit } = request;
        Self { vote, prev_log_id, entries, leader_commit }
    }
}

/// The response to an [`AppendRequest`].
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum AppendResponse {
    /// The follower has stored all entries.
    Success,
    /// The follower has stored the entries up to this one.
    PartialSuccess(Option<LogId>),
    /// The follower does not have the entry `prev_log_id`.
    Conflict,
    /// The follower knows a later leader or candidate.
    HigherVote(Vote),
}

impl AppendResponse {
    /// Converts the engine's `result` for a request that ends with the entry `last`.
    pub(crate) fn new(result: &AppendResult<TypeConfig>, last: Option<LogId>) -> Self {
        match result {
            Ok(stored) if *stored == last => Self::Success,
            Ok(stored) => Self::PartialSuccess(*stored),
            // The format has no room for the hint. The leader finds the last common entry by a
            // binary search instead.
            Err(AppendError::Conflict { log_id: _, hint: _ }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(*vote),
        }
    }

    /// Converts the response to a request for the entries after `previous`, up to `last`. Returns
    /// `None` for a conflict at the start of the log, which no correct follower reports.
    pub(crate) fn into_result(
        self,
        previous: Option<LogId>,
        last: Option<LogId>,
    ) -> Option<AppendResult<TypeConfig>> {
        Some(match self {
            Self::Success => Ok(last),
            Self::PartialSuccess(stored) => Ok(stored),
            Self::Conflict => Err(AppendError::Conflict { log_id: previous?, hint: None }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }
}

/// A candidate's request for a vote or a pre-vote.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct VoteRequest {
    pub(crate) vote: Vote,
    pub(crate) last_log_id: Option<LogId>,
    /// Whether the leader has asked the candidate to take over.
    pub(crate) is_transfer: bool,
}

impl VoteRequest {
    /// Returns the request of an ordinary election.
    #[cfg(test)]
    pub(crate) const fn new(vote: Vote, last_log_id: Option<LogId>) -> Self {
        Self { vote, last_log_id, is_transfer: false }
    }

    /// Converts the request for the engine of a voter whose vote is `own`.
    ///
    /// A voter ignores its leader's lease only for a transfer by that leader, but the format does not
    /// say which leader has asked. The candidate always runs in the term after that leader's, so a
    /// delayed request from an earlier term is treated as an ordinary election.
    pub(crate) fn for_voter(self, own: Vote) -> raft::VoteRequest<TypeConfig> {
        let is_next_term = own.leader_id.term.checked_add(1) == Some(self.vote.leader_id.term);
        raft::VoteRequest {
            vote: self.vote,
            last_log_id: self.last_log_id,
            leadership_transfer_from: (self.is_transfer && is_next_term).then_some(own),
        }
    }
}

impl From<raft::VoteRequest<TypeConfig>> for VoteRequest {
    fn from(request: raft::VoteRequest<TypeConfig>) -> Self {
        let raft::VoteRequest { vote, last_log_id, leadership_transfer_from } = request;
        Self { vote, last_log_id, is_transfer: leadership_transfer_from.is_some() }
    }
}

/// The response to a [`VoteRequest`].
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct VoteResponse {
    /// The voter's vote after the request.
    pub(crate) vote: Vote,
    pub(crate) is_granted: bool,
    pub(crate) last_log_id: Option<LogId>,
}

impl From<raft::VoteResponse<TypeConfig>> for VoteResponse {
    fn from(response: raft::VoteResponse<TypeConfig>) -> Self {
        let raft::VoteResponse { vote, vote_granted, last_log_id } = response;
        Self { vote, is_granted: vote_granted, last_log_id }
    }
}

impl From<VoteResponse> for raft::VoteResponse<TypeConfig> {
    fn from(response: VoteResponse) -> Self {
        Self::new(response.vote, response.last_log_id, response.is_granted)
    }
}

/// A leader's announcement of its successor.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct TransferRequest {
    /// The vote of the leader.
    pub(crate) vote: Vote,
    pub(crate) successor: NodeId,
    /// The last entry of the leader, which the successor must have stored.
    pub(crate) last_log_id: Option<LogId>,
}

impl From<raft::TransferLeaderRequest<TypeConfig>> for TransferRequest {
    fn from(request: raft::TransferLeaderRequest<TypeConfig>) -> Self {
        Self {
            vote: *request.from_leader(),
            successor: *request.to_node_id(),
            last_log_id: request.last_log_id().copied(),
        }
    }
}

impl From<TransferRequest> for raft::TransferLeaderRequest<TypeConfig> {
    fn from(request: TransferRequest) -> Self {
        Self::new(request.vote, request.successor, request.last_log_id)
    }
}

/// Why the successor rejects a [`TransferRequest`].
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) enum TransferRefusal {
    /// The successor knows a later leader or candidate.
    VoteChanged { expected: Vote, actual: Vote },
    /// The successor has not stored the leader's last entry in time.
    LogNotFlushed { expected: Option<LogId>, actual: Option<LogId> },
}

impl From<TransferLeaderError<TypeConfig>> for TransferRefusal {
    fn from(error: TransferLeaderError<TypeConfig>) -> Self {
        match error {
            TransferLeaderError::VoteChanged { expected, actual } => {
                Self::VoteChanged { expected, actual }
            }
            TransferLeaderError::LogNotFlushed { expected, actual } => {
                Self::LogNotFlushed { expected, actual }
            }
        }
    }
}

impl From<TransferRefusal> for TransferLeaderError<TypeConfig> {
    fn from(refusal: TransferRefusal) -> Self {
        match refusal {
            TransferRefusal::VoteChanged { expected, actual } => {
                Self::VoteChanged { expected, actual }
            }
            TransferRefusal::LogNotFlushed { expected, actual } => {
                Self::LogNotFlushed { expected, actual }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use openraft::vote::RaftLeaderId as _;

    use super::*;

    fn at(index: u64) -> Option<LogId> {
        Some(LogId::new(Vote::new(1, NodeId(1)).leader_id.to_committed(), index))
    }

    #[test]
    fn the_leader_gets_the_result_of_the_follower() {
        let later = Vote::new(2, NodeId(3));
        let conflict = AppendError::Conflict { log_id: at(4).unwrap(), hint: None };
        for (result, response) in [
            (Ok(at(6)), AppendResponse::Success),
            (Ok(at(5)), AppendResponse::PartialSuccess(at(5))),
            (Err(conflict), AppendResponse::Conflict),
            (Err(AppendError::HigherVote(later)), AppendResponse::HigherVote(later)),
        ] {
            assert_eq!(AppendResponse::new(&result, at(6)), response);
            assert_eq!(response.into_result(at(4), at(6)), Some(result));
        }
        assert_eq!(AppendResponse::Conflict.into_result(None, at(6)), None);
    }

    #[test]
    fn only_a_transfer_from_the_term_of_the_voter_overrides_its_lease() {
        let candidate = Vote::new(5, NodeId(3));
        for (is_transfer, own_term, overrides) in
            [(true, 4, true), (false, 4, false), (true, 5, false), (true, 3, false)]
        {
            let own = Vote::new_committed(own_term, NodeId(2));
            let request = VoteRequest { is_transfer, ..VoteRequest::new(candidate, None) };
            let from = request.for_voter(own).leadership_transfer_from;
            assert_eq!(from, overrides.then_some(own), "{is_transfer}, {own_term}");
        }
    }
}
