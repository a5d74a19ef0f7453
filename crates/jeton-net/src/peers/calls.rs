//! The questions that the service asks the other nodes, beside the messages of the ledger.
//!
//! Each topic has a path at the cluster listener, and its question and answer are JSON unless the
//! topic says otherwise. A new topic needs no new message format: a node that does not know the path
//! answers 404.

use std::fmt::Debug;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jeton_ledger::raft::{MESSAGE_LEN_MAX, PeerAddress};
use thiserror::Error;
use zeroize::Zeroizing;

/// What a question is about.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum NodeTopic {
    /// Whether users and devices are out, as far as the node can see.
    Access,
    /// The problems with users who must be out, as far as the node can see.
    AccessProblems,
    /// The same without asking a management socket.
    RecentAccessProblems,
    /// The members that make no progress. Only the leader knows them.
    Stalls,
    /// The digests of the node's trusted keys and files.
    Digests,
    /// The keys and files that a member may fetch.
    Files,
    /// News about the certificate from an ACME server, in postcard.
    Acme,
    /// The request of a user who signs in, for a node that can answer it.
    Account,
}

impl NodeTopic {
    const ALL: &[Self] = &[
        Self::Access,
        Self::AccessProblems,
        Self::RecentAccessProblems,
        Self::Stalls,
        Self::Digests,
        Self::Files,
        Self::Acme,
        Self::Account,
    ];

    pub const fn path(self) -> &'static str {
        match self {
            Self::Access => "/access",
            Self::AccessProblems => "/access-problems",
            Self::RecentAccessProblems => "/recent-access-problems",
            Self::Stalls => "/stalls",
            Self::Digests => "/digests",
            Self::Files => "/files",
            Self::Acme => "/acme",
            Self::Account => "/account",
        }
    }

    /// Returns the most bytes of a question.
    pub const fn question_len_max(self) -> usize {
        if matches!(self, Self::Acme) {
            MESSAGE_LEN_MAX
        } else if matches!(self, Self::Account) {
            128 * 1024
        } else {
            1024 * 1024
        }
    }

    pub fn at(path: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|topic| topic.path() == path)
    }
}

/// Why a question has no answer. The text follows the name of the node.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum NodeCallError {
    /// The node does not know the topic.
    #[error("runs an older jeton")]
    TooOld,
    #[error("does not answer")]
    NoAnswer,
}

/// The bytes of an answer, which may hold a secret.
pub type AnswerBytes = Zeroizing<Vec<u8>>;

/// Carries questions to the other members.
pub trait NodeCalls: Debug + Send + Sync {
    /// Returns the other persistent members, as far as this node knows them.
    fn members(&self) -> Vec<PeerAddress>;

    /// Returns the other ephemeral members. They receive news, but nothing depends on their answers.
    fn ephemeral_members(&self) -> Vec<PeerAddress> {
        Vec::new()
    }

    /// Returns `false` until a node that has joined has learned who the members are.
    fn knows_members(&self) -> bool;

    /// Sends `question` to the node `to`, and gives up after `within`.
    fn call<'a>(
        &'a self,
        to: &'a PeerAddress,
        topic: NodeTopic,
        question: Vec<u8>,
        within: Duration,
    ) -> BoxFuture<'a, Result<AnswerBytes, NodeCallError>>;
}
