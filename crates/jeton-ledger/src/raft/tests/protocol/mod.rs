//! Raft as jeton needs it, one step of one node at a time, and without bounds.
//!
//! [`exploration`] shows that nodes that keep the [`Rule`]s never lose a committed entry, and that
//! each rule is needed. [`trace`](super::trace) shows that real nodes keep them: it replays each
//! simulated run, and the logs of real clusters, as a path of this protocol.
//!
//! There are no messages. A node may act at any time on anything that another has ever sent.

mod exploration;
mod log;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use log::{Ballot, Log};

use crate::NodeId;
use crate::raft::store::Voters;

/// All nodes, and all that they have sent.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(super) struct Protocol {
    nodes: BTreeMap<NodeId, Node>,
    ballots: BTreeMap<Ballot, Candidacy>,
    /// A rule that the nodes do not keep, to show that it is needed.
    ignored: Option<Rule>,
}

#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(super) struct Node {
    /// The highest one that it has heard of. It is on the disk.
    pub(super) ballot: Ballot,
    role: Role,
    pub(super) log: Log,
    /// How many of its entries a leader may have counted.
    counted: u64,
}

#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// What was sent in the name of one ballot.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
struct Candidacy {
    /// The log of the candidate, and then of the leader.
    log: Log,
    /// The votes until it has won.
    votes: BTreeSet<NodeId>,
    has_won: bool,
    /// How many of these entries each node has had on its disk, if that is more than `committed`.
    acknowledged: BTreeMap<NodeId, u64>,
    /// How many of them the leader may consider committed.
    committed: u64,
}

/// One step of one node.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action {
    /// It becomes a candidate in this term.
    Stand(u64),
    /// It hears of a ballot, and votes for it if it may.
    Hear(Ballot),
    /// It has won its election.
    Lead,
    /// It writes an entry, which may change the voters.
    Write(Option<Voters>),
    /// It takes so many entries from its leader, in messages or as a snapshot.
    Accept(u64),
    /// It keeps only so many entries, because its leader has others.
    Truncate(u64),
    /// It acknowledges that so many entries are on its disk.
    Acknowledge(u64),
    /// It restarts with so many entries of a ballot's log: after a power failure, or on an older
    /// disk that the others accept.
    Restart(Ballot, u64),
}

/// What a node must never do, or never leave out.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(super) enum Rule {
    /// The ballot of a node only grows.
    BallotsGrow,
    /// A node votes only for a log that is as new as its own.
    NoVoteForAnOlderLog,
    /// A restart ends a candidacy.
    OnlyACandidateWins,
    /// A candidate needs a majority of each set of voters in its log.
    AMajorityElects,
    /// A node writes only after it has won, and until it restarts or hears of a higher ballot.
    OnlyALeaderWrites,
    /// A node takes entries only from the winner of its ballot.
    OnlyALeaderIsFollowed,
    /// A node keeps the entries that its leader has, too. Before a snapshot, openraft also drops
    /// some of those if its log contradicts a committed entry: a majority has them without it.
    CommonEntriesStay,
    /// A node restarts with all entries that a leader may have counted, and none of a higher ballot.
    CountedEntriesStay,
    /// A leader counts only nodes that have an entry of its own (the Raft paper, figure 8).
    OnlyOwnEntriesCount,
    /// The old voters become the old and the new ones, and these the new ones.
    VotersChangeJointly,
    /// The voters change only once their last change is committed.
    OneChangeAtATime,
}

impl Protocol {
    /// Returns a cluster whose first node has committed this log.
    pub(super) fn founded(founder: NodeId, log: Log) -> Self {
        let (ballot, len) = log.last().unwrap();
        let node = Node { ballot, role: Role::Follower, log: log.clone(), counted: len };
        let first = Candidacy { log, has_won: true, committed: len, ..Candidacy::default() };
        Self { nodes: [(founder, node)].into(), ballots: [(ballot, first)].into(), ignored: None }
    }

    /// Makes a step, or returns the rule that forbids it. The state is of no use then.
    pub(super) fn step(&mut self, id: NodeId, action: &Action) -> Result<(), Rule> {
        let mut node = self.nodes.remove(&id).unwrap_or_default();
        match *action {
            Action::Stand(term) => self.stand(id, &mut node, (term, id)),
            Action::Hear(ballot) => self.hear(id, &mut node, ballot),
            Action::Lead => self.lead(&mut node),
            Action::Write(ref voters) => self.write(id, &mut node, voters.clone()),
            Action::Accept(len) => self.accept(&mut node, len),
            Action::Truncate(len) => self.truncate(&mut node, len),
            Action::Acknowledge(len) => {
                self.acknowledge(id, &mut node, len);
                Ok(())
            }
            Action::Restart(ballot, len) => self.restart(&mut node, ballot, len),
        }?;
        self.nodes.insert(id, node);
        Ok(())
    }

    fn stand(&mut self, id: NodeId, node: &mut Node, ballot: Ballot) -> Result<(), Rule> {
        self.ballots.insert(ballot, Candidacy { log: node.log.clone(), ..Candidacy::default() });
        self.hear(id, node, ballot)?;
        node.role = Role::Candidate;
        Ok(())
    }

    fn hear(&mut self, id: NodeId, node: &mut Node, ballot: Ballot) -> Result<(), Rule> {
        self.require(Rule::BallotsGrow, ballot > node.ballot)?;
        (node.ballot, node.role) = (ballot, Role::Follower);
        if let Some(Candidacy { log, has_won: false, .. }) = self.ballots.get(&ballot)
            && self.require(Rule::NoVoteForAnOlderLog, log.last() >= node.log.last()).is_ok()
        {
            self.ballots.entry(ballot).or_default().votes.insert(id);
        }
        Ok(())
    }

    fn lead(&mut self, node: &mut Node) -> Result<(), Rule> {
        self.require(Rule::OnlyACandidateWins, node.role == Role::Candidate)?;
        let votes = &self.ballots.get(&node.ballot).ok_or(Rule::OnlyACandidateWins)?.votes;
        self.require(Rule::AMajorityElects, is_quorum(&node.log, |id| votes.contains(id)))?;
        node.role = Role::Leader;
        let own = self.ballots.entry(node.ballot).or_default();
        (own.has_won, own.votes) = (true, BTreeSet::new());
        Ok(())
    }

    fn write(&mut self, id: NodeId, node: &mut Node, voters: Option<Voters>) -> Result<(), Rule> {
        self.require(Rule::OnlyALeaderWrites, node.role == Role::Leader && node.ballot.1 == id)?;
        if let (Some(new), Some((old, at))) = (&voters, node.log.voters()) {
            let is_joint = match (&old[..], &new[..]) {
                ([old], [first, _]) => old == first,
                ([_, last], [new]) => last == new,
                _ => false,
            };
            self.require(Rule::VotersChangeJointly, is_joint)?;
            let is_committed = node.log.ballot_at(at).is_some_and(|of| self.is_committed(of, at));
            self.require(Rule::OneChangeAtATime, is_committed)?;
        }
        node.log.grow(node.ballot, node.log.len() + 1, voters);
        // A leader sends an entry before it is on its own disk.
        let own = self.ballots.entry(node.ballot).or_default();
        own.log = node.log.clone();
        own.commit();
        Ok(())
    }

    fn accept(&self, node: &mut Node, len: u64) -> Result<(), Rule> {
        let sent = self.leader_of(node)?.prefix(len);
        let common = node.log.common(&sent);
        if common < sent.len() {
            (node.log, node.counted) = (sent, node.counted.min(common));
        }
        Ok(())
    }

    fn truncate(&self, node: &mut Node, len: u64) -> Result<(), Rule> {
        let common = node.log.common(self.leader_of(node)?);
        let is_contradicted =
            |one: &Candidacy| node.log.common(&one.log) < one.committed.min(node.log.len());
        let may_drop = len >= common
            || self.ballots.range(..=node.ballot).any(|(_, one)| is_contradicted(one));
        self.require(Rule::CommonEntriesStay, may_drop)?;
        (node.log, node.counted) = (node.log.prefix(len), node.counted.min(len));
        Ok(())
    }

    fn acknowledge(&mut self, id: NodeId, node: &mut Node, len: u64) {
        let Ok(leader) = self.leader_of(node) else { return };
        let len = len.min(node.log.common(leader));
        let is_own = leader.ballot_at(len) == Some(node.ballot);
        if self.require(Rule::OnlyOwnEntriesCount, is_own).is_ok() {
            node.counted = node.counted.max(len);
            let leader = self.ballots.entry(node.ballot).or_default();
            let acknowledged = leader.acknowledged.entry(id).or_default();
            *acknowledged = len.max(*acknowledged);
            leader.commit();
        }
    }

    fn restart(&self, node: &mut Node, ballot: Ballot, len: u64) -> Result<(), Rule> {
        let log = self.ballots.get(&ballot).map(|one| one.log.prefix(len)).unwrap_or_default();
        let common = log.common(&node.log);
        self.require(Rule::CountedEntriesStay, common >= node.counted && ballot <= node.ballot)?;
        (node.role, node.log, node.counted) = (Role::Follower, log, node.counted.min(common));
        Ok(())
    }

    /// Returns the log of the leader that a node follows.
    pub(super) fn leader_of(&self, node: &Node) -> Result<&Log, Rule> {
        let leader = self.ballots.get(&node.ballot).ok_or(Rule::OnlyALeaderIsFollowed)?;
        self.require(Rule::OnlyALeaderIsFollowed, leader.has_won)?;
        Ok(&leader.log)
    }

    fn require(&self, rule: Rule, holds: bool) -> Result<(), Rule> {
        if holds || self.ignored == Some(rule) { Ok(()) } else { Err(rule) }
    }

    pub(super) fn node(&self, id: NodeId) -> &Node {
        static NEW: Node =
            Node { ballot: (0, NodeId(0)), role: Role::Follower, log: Log::EMPTY, counted: 0 };
        self.nodes.get(&id).unwrap_or(&NEW)
    }

    /// Returns the first ballot whose log has an entry of `ballot` at the place `len`.
    pub(super) fn sender_of(&self, ballot: Ballot, len: u64) -> Option<Ballot> {
        let mut later = self.ballots.range(ballot..);
        later.find(|(_, one)| one.log.ballot_at(len) == Some(ballot)).map(|(sender, _)| *sender)
    }

    /// Returns `true` if a leader may consider the entry of `ballot` at the place `len` committed.
    pub(super) fn is_committed(&self, ballot: Ballot, len: u64) -> bool {
        let mut later = self.ballots.range(ballot..).map(|(_, one)| one);
        later.any(|one| one.committed >= len && one.log.ballot_at(len) == Some(ballot))
    }

    /// Returns `true` if a ballot has a leader that lacks an entry that an earlier one committed.
    pub(super) fn loses_entries(&self, ballot: Ballot) -> bool {
        let Some(Candidacy { log, has_won, .. }) = self.ballots.get(&ballot) else { return false };
        let leads = *has_won || log.last().is_some_and(|(last, _)| last == ballot);
        let earlier = self.ballots.range(..ballot).map(|(_, one)| one);
        let most = earlier.max_by_key(|one| one.committed);
        leads && most.is_some_and(|most| log.common(&most.log) < most.committed)
    }
}

impl Candidacy {
    /// Commits what a majority has acknowledged.
    fn commit(&mut self) {
        let has = |id: &NodeId, len| self.acknowledged.get(id).is_some_and(|own| *own >= len);
        let lengths = self.acknowledged.values().copied();
        let committed = lengths.filter(|len| is_quorum(&self.log, |id| has(id, *len)));
        self.committed = committed.fold(self.committed, u64::max);
        self.acknowledged.retain(|_, len| *len > self.committed);
    }
}

/// Returns `true` if the nodes that `agree` are a majority of each set of voters in a log.
fn is_quorum(log: &Log, agrees: impl Fn(&NodeId) -> bool) -> bool {
    let is_majority =
        |set: &BTreeSet<_>| set.iter().filter(|id| agrees(id)).count() * 2 > set.len();
    log.voters().is_some_and(|(voters, _)| voters.iter().all(is_majority))
}
