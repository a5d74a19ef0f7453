//! The nodes that share one ledger, as the rest of the program sees them.

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;
use std::{fmt, io};

use jeton_core::problem::{Level, Problem};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::voter_count::VoterCount;
use super::{MemberTraits, NodeId, OutcomeUnknown, State};

/// A change of the members, or why it was not made.
pub type MembershipFuture<'a, T> =
    Pin<Box<dyn Future<Output = Result<T, MembershipError>> + Send + 'a>>;

/// The members of the ledger and their roles.
///
/// Every node accepts these calls and forwards changes to the leader. A change returns once it is
/// durable on a majority. The number of voters is always odd: of two voters, the loss of either
/// would stop the ledger.
pub trait Membership: fmt::Debug + Send + Sync {
    /// Lists the members as the leader sees them, or as this node does if no leader answers.
    fn members(&self) -> Pin<Box<dyn Future<Output = MemberList> + Send + '_>>;

    /// Lists the members as this node sees them. Unless it leads, it knows no lag and has not heard
    /// from most of them.
    fn members_known_here(&self) -> MemberList;

    /// Describes what currently prevents this node and others from exchanging messages.
    fn peer_errors(&self) -> Vec<Problem>;

    /// Returns the members that answer, but make no progress. Only the leader knows them.
    fn stalled_members(&self) -> Vec<StalledMember> {
        Vec::new()
    }

    /// Returns how many spends this node has forwarded to the leader since its start. Each attempt
    /// counts.
    fn spends_forwarded(&self) -> u64;

    /// Returns once a majority has confirmed its leader and the members, so that a later list by the
    /// leader has every change that was made before.
    fn confirm(&self) -> MembershipFuture<'_, ()> {
        Box::pin(async move {
            match self.promote(BTreeSet::new()).await {
                Err(MembershipError::OutcomeUnknown(_)) => {
                    Err(MembershipError::Unavailable(ChangeUnavailable::NoLeader))
                }
                confirmed => confirmed,
            }
        })
    }

    /// Adds a node as a learner. Its directory must have been made for joining and must never have
    /// been a member.
    fn add_learner(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()>;

    /// Records the traits of a node, and then adds it as [`Membership::add_learner`] does. The
    /// default records nothing.
    fn admit(
        &self,
        node_id: NodeId,
        address: String,
        _traits: MemberTraits,
    ) -> MembershipFuture<'_, ()> {
        self.add_learner(node_id, address)
    }

    /// Returns the traits of a member, as far as this node has applied the log.
    fn traits(&self, _node_id: NodeId) -> MemberTraits {
        MemberTraits::UNKNOWN
    }

    /// Returns the number of voters that this node maintains while it leads.
    fn wanted_voters(&self) -> Option<VoterCount> {
        None
    }

    /// Returns the state after all entries of this node's log, whether or not a majority has confirmed
    /// them. Only a new ledger may begin with this state, after the other members were lost.
    ///
    /// # Errors
    ///
    /// [`io::Error`] if the log or the state cannot be read.
    fn surviving_state(&self) -> io::Result<State> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Changes the address at which the other nodes reach a member.
    fn set_address(&self, node_id: NodeId, address: String) -> MembershipFuture<'_, ()>;

    /// Makes learners voters, all in one change, once they have caught up.
    fn promote(&self, node_ids: BTreeSet<NodeId>) -> MembershipFuture<'_, ()>;

    /// Makes voters learners, all in one change. A leader among them transfers its leadership
    /// first.
    fn demote(&self, node_ids: BTreeSet<NodeId>) -> MembershipFuture<'_, ()>;

    /// Removes the voter `old` and makes the learner `new` a voter, in one change. This replaces a
    /// dead voter.
    fn replace(&self, old: NodeId, new: NodeId) -> MembershipFuture<'_, ()>;

    /// Removes members for good. Their directories can never be used again.
    fn remove(&self, node_ids: BTreeSet<NodeId>) -> MembershipFuture<'_, ()>;

    /// Transfers the leadership to the voter `to`, or to the one that is least behind.
    fn transfer_leader(&self, to: Option<NodeId>) -> MembershipFuture<'_, ()>;
}

/// The members, and whose view this is.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct MemberList {
    /// All of them, by id.
    pub members: Vec<MemberStatus>,
    /// Whether this is the view of the leader, which hears from all members.
    pub is_by_leader: bool,
    /// Whether a change of the voters has begun and is not finished, as far as this node knows.
    pub is_half_changed: bool,
}

/// A member, as one node sees it.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct MemberStatus {
    /// Its id.
    pub node_id: NodeId,
    /// Where the others reach it; empty for a node that was always alone.
    pub address: String,
    /// Whether it votes.
    pub role: MemberRole,
    /// Whether it leads now.
    pub is_leader: bool,
    /// How many entries it is behind the leader, if known.
    pub lag: Option<u64>,
    /// How long ago it was last heard from, if ever; zero for the node itself.
    pub last_contact: Option<Duration>,
    /// How far its clock is ahead of the reporting node's, in seconds; negative if it is behind.
    pub clock_offset: Option<i64>,
    /// The version of jeton that it runs.
    pub version: Option<String>,
    /// What the ledger records of it. Messages carry this separately.
    #[serde(skip)]
    pub traits: MemberTraits,
}

impl MemberStatus {
    /// Returns how serious it is if this member does not answer; `None` if that is no problem.
    #[must_use]
    pub fn absence(&self) -> Option<Level> {
        if self.role == MemberRole::Voter || self.traits.hosts_vpn {
            Some(Level::Fault)
        } else {
            (!self.traits.is_ephemeral).then_some(Level::Warning)
        }
    }
}

/// A member that answers the leader, but takes none of the entries that it lacks.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct StalledMember {
    /// Its id.
    pub node_id: NodeId,
    /// How long ago it last made progress.
    pub seconds: u64,
}

/// What a member does.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MemberRole {
    /// It votes and counts for the majority.
    Voter,
    /// It receives the log and forwards spends.
    Learner,
}

impl MemberRole {
    /// Both roles.
    pub const ALL: [Self; 2] = [Self::Voter, Self::Learner];

    /// Returns the name of the role.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Voter => "voter",
            Self::Learner => "learner",
        }
    }
}

/// Why the members were not changed.
///
/// Nodes send it to each other: another order raises the message format, and so does a new variant
/// that an older node could receive.
#[derive(Clone, Debug, Deserialize, Eq, Error, PartialEq, Serialize)]
pub enum MembershipError {
    /// The change cannot be made now, or only in part.
    #[error("the cluster cannot change now: {0}")]
    Unavailable(ChangeUnavailable),
    /// The change may have been made. The list of members shows it.
    #[error("it is not known whether the change was made: {0}")]
    OutcomeUnknown(OutcomeUnknown),
    /// Another change is under way.
    #[error("another change of the members is under way")]
    InProgress,
    /// There is no such member.
    #[error("node {0} is not a member")]
    NotAMember(NodeId),
    /// The node is not a voter, so it cannot lead.
    #[error("node {0} is not a voter")]
    NotAVoter(NodeId),
    /// The node was a member before. Its old directory must not be used again.
    #[error("node {0} was a member before: join with a fresh directory")]
    WasMember(NodeId),
    /// A node with this id is a member at another address.
    #[error("node {0} is already a member")]
    IsMember(NodeId),
    /// Another member answers at this address.
    #[error("node {0} already has the address {1}")]
    AddressTaken(NodeId, String),
    /// No voter would be left.
    #[error("the last voter must stay: without it the cluster cannot decide anything")]
    LastVoter,
    /// A voter cannot be removed alone.
    #[error("node {0} is a voter: demote it first, or replace it")]
    IsVoter(NodeId),
    /// The number of voters would be even.
    #[error(
        "{0} voters tolerate no more failures than {less}: promote or demote two nodes at a time",
        less = .0.saturating_sub(1)
    )]
    EvenVoters(usize),
    /// The leader was started without an address.
    #[error("the leader has no address at which other nodes reach it: configure one first")]
    NoAddress,
    /// The node has to catch up first; with the number of entries that it lacks.
    #[error("node {0} has not caught up yet: {1} entries are missing")]
    Behind(NodeId, u64),
    /// The node's clock differs from the leader's.
    #[error("the clock of node {0} is off: it cannot lead")]
    WrongClock(NodeId),
    /// The node does not answer, or its log hangs.
    #[error("node {0} does not answer")]
    Silent(NodeId),
    /// An ephemeral node was to be promoted.
    #[error("node {0} is ephemeral, so it cannot vote")]
    IsEphemeral(NodeId),
    /// A node was to be admitted while the state version is too old to serve.
    #[error("no node can join until all members are upgraded")]
    OldMember,
    /// A node was to be added or promoted while the ledger is rolled back.
    #[error("the ledger was rolled back to an older copy, so no node can join or be promoted")]
    RolledBack,
}

impl MembershipError {
    /// Returns the error in a form that every node can decode, whichever release it runs.
    #[cfg(feature = "raft")]
    pub(crate) fn for_other_node(self) -> Self {
        if self == Self::RolledBack {
            return Self::Unavailable(ChangeUnavailable::NotForwarded(self.to_string()));
        }
        self
    }
}

/// Why the members cannot be changed now.
#[derive(Clone, Debug, Deserialize, Eq, Error, PartialEq, Serialize)]
pub enum ChangeUnavailable {
    /// No node is known to lead.
    #[error("no leader is known to have a majority")]
    NoLeader,
    /// The node that was asked does not lead, or no longer does.
    #[error("the leader has changed")]
    LeaderChanged,
    /// The leader did not see the request, or did not accept it; with the cause.
    #[error("the request could not be forwarded to the leader: {0}")]
    NotForwarded(String),
    /// A leader must step down first, and no other voter could take over.
    #[error("no other voter is ready to lead")]
    NoTransferTarget,
    /// The voters were changed, and the nodes that left are still members; with the cause.
    #[error("the voters were changed, but `jeton cluster remove` has to remove the old nodes: {0}")]
    NotRemoved(String),
    /// The engine has stopped.
    #[error("the ledger has stopped; see the log of the leader, then restart it")]
    Stopped,
    /// The engine rejected the change; with the cause.
    #[error("the engine rejected the change: {0}")]
    Rejected(String),
}
