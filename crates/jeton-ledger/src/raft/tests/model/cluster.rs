//! The state of the model: what each node has, and all messages that may still arrive.
//!
//! Messages are not listed one by one. A leader's log only grows within a term, so a message of any
//! age contains a beginning of it, and the log of each term's leader stands for all of them. In the
//! same way, the most that a node has acknowledged to a leader stands for all of its answers. Any
//! message may be lost, late or repeated, and a node that is down does what a node does that no
//! message reaches. A power failure is thus one step: the node loses what was not synced, and is no
//! leader any more.
//!
//! A term may have several leaders, because openraft orders votes by term and then by candidate.
//! The model numbers these pairs: a *ballot* has at most one leader.

use std::time::Duration;

use openraft::vote::RaftLeaderId as _;

use super::log::{Command, Entry, Log};
use super::verdicts::{MOMENTS, time_of};
use super::{Action, Fault, NODES, Scope};
use crate::NodeId;
use crate::raft::spend::{entry_time, may_be_forgotten};
use crate::raft::store::{Acknowledged, History, PeerRecord};
use crate::raft::types::{LogId, Vote};

/// The highest number of terms: one more than any scope has, for [`Cluster::recovers`].
const TERMS_MAX: usize = 4;

/// The request that [`Cluster::recovers`] makes.
const LAST_REQUEST: u8 = 2;

/// A set of nodes, one bit for each.
pub(super) type NodeSet = u8;

/// All nodes and their messages.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub(super) struct Cluster {
    pub(super) nodes: [Node; NODES],
    /// What the leader of each ballot has sent, and what the nodes have acknowledged to it.
    leaders: [Leader; TERMS_MAX * NODES],
    /// The longest log that a leader has considered committed.
    pub(super) committed: Log,
    /// Whether the leaders have contradicted each other.
    pub(super) is_broken: bool,
    requests: [Request; 2],
    /// The number of the current moment.
    now: u8,
    /// The node whose clock is at the last moment already.
    fast_clock: Option<u8>,
    old_disk: Option<OldDisk>,
    /// The node that the others have refused because its disk is an old one.
    refused: Option<u8>,
    crashes: u8,
    snapshot: Option<SentSnapshot>,
}

/// The one snapshot that a leader takes. It may reach any node at any time.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
struct SentSnapshot {
    ballot: u8,
    /// The entries that it replaces.
    log: Log,
}

#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub(super) struct Node {
    pub(super) log: Log,
    /// How many entries are certainly on the disk.
    pub(super) synced: u8,
    /// The highest one that it has voted for, or heard of from a leader; 0 if there is none.
    pub(super) ballot: u8,
    pub(super) is_leader: bool,
}

#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
struct Leader {
    /// Empty if the ballot has no leader yet, or if no node can still accept its messages.
    log: Log,
    acknowledged: [u8; NODES],
}

/// A request of a client, which may repeat it.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
struct Request {
    /// How often a leader has written it to its log.
    copies: u8,
    /// When it did so first.
    since: u8,
}

/// A copy of a node's disk, and what others have relied on since.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
struct OldDisk {
    node: u8,
    copy: Node,
    relied_on: Node,
}

impl Cluster {
    /// Returns all steps that are possible now, and some that are not.
    pub(super) fn actions(&self, scope: &Scope, actions: &mut Vec<Action>) {
        if self.is_broken {
            return;
        }
        for node in (0..scope.nodes).filter(|node| self.refused != Some(*node)) {
            let Node { ballot, is_leader, log, synced } = self.nodes[usize::from(node)];
            if is_leader {
                let commands = scope.commands.iter().copied();
                actions.extend(commands.map(|command| Action::Write { node, command }));
                actions.push(Action::Commit { node });
                if scope.sends_snapshot && self.snapshot.is_none() {
                    actions.extend(
                        (1..=log.len()).map(|entries| Action::TakeSnapshot { node, entries }),
                    );
                }
            } else if term(ballot) < scope.terms {
                let others = (0..1 << scope.nodes).filter(|voters| voters & 1 << node == 0);
                actions.extend(others.map(|voters| Action::Elect { node, voters }));
            }
            for (ballot, leader) in (1..).zip(&self.leaders) {
                let sent = 1..=leader.log.len();
                actions.extend(sent.map(|entries| Action::Receive { node, ballot, entries }));
            }
            if let Some(SentSnapshot { ballot, log }) = self.snapshot {
                actions.push(Action::InstallSnapshot { node, ballot, entries: log.len() });
            }
            if synced < log.len() {
                actions.push(Action::Sync { node });
            }
            if self.crashes < scope.crashes {
                let survivors = synced..=log.len();
                actions.extend(survivors.map(|entries| Action::Crash { node, entries }));
            }
            if scope.sets_clock && self.fast_clock.is_none() {
                actions.push(Action::SetClock { node });
            }
            if scope.copies_disk && self.old_disk.is_none() && self.refused.is_none() {
                actions.push(Action::CopyDisk { node });
            }
        }
        if self.old_disk.is_some() {
            actions.push(Action::PutDiskBack);
        }
        if self.now + 1 < scope.moments {
            actions.push(Action::PassTime);
        }
    }

    /// Returns the state after a step, or `None` if the step is not possible.
    pub(super) fn step(&self, scope: &Scope, action: Action) -> Option<Self> {
        let mut next = *self;
        let mut is_possible = true;
        match action {
            Action::Elect { node, voters } => is_possible = next.elect(scope, node, voters),
            Action::Write { node, command } => is_possible = next.write(scope, node, command),
            Action::Receive { node, ballot, entries } => next.receive(scope, node, ballot, entries),
            Action::TakeSnapshot { node, entries } => next.take_snapshot(scope, node, entries),
            Action::InstallSnapshot { node, ballot, entries } => {
                next.install_snapshot(scope, node, ballot, entries);
            }
            Action::Sync { node } => next.sync(node),
            Action::Commit { node } => next.commit(scope, node),
            Action::Crash { node, entries } => next.crash(scope, node, entries),
            Action::PassTime => next.now += 1,
            Action::SetClock { node } => next.fast_clock = Some(node),
            Action::CopyDisk { node } => next.copy_disk(node),
            Action::PutDiskBack => next.put_disk_back(scope),
        }
        next.forget_old_messages(scope);
        (is_possible && next != *self).then_some(next)
    }

    /// A node begins a new term, and `voters` vote for it.
    fn elect(&mut self, scope: &Scope, node: u8, voters: NodeSet) -> bool {
        let candidate = &mut self.nodes[usize::from(node)];
        let (log, ballot) = (candidate.log, ballot(term(candidate.ballot) + 1, node));
        *candidate = Node { ballot, is_leader: false, ..*candidate };
        if !voters_of(scope, log).any(|voters| voters & 1 << node != 0) {
            return false;
        }
        for voter in members(voters) {
            if !self.votes(scope, voter, ballot, log) {
                return false;
            }
            let voter = &mut self.nodes[usize::from(voter)];
            voter.ballot = ballot;
            voter.is_leader &= scope.fault == Some(Fault::OldLeaders);
        }
        let voters = voters | 1 << node;
        if !is_quorum(scope, log, voters) {
            return true;
        }
        members(voters).for_each(|voter| self.rely_on(voter));
        // A ballot has at most one leader, and each leader has all committed entries.
        self.is_broken |= self.leader(ballot).log != Log::default() || !log.holds(self.committed);
        self.nodes[usize::from(node)].is_leader = true;
        self.append(node, Entry { ballot, command: Command::Blank, time: 0 });
        true
    }

    /// Returns `true` if a node votes for a candidate with this log.
    fn votes(&self, scope: &Scope, voter: u8, ballot: u8, log: Log) -> bool {
        let voter = &self.nodes[usize::from(voter)];
        (ballot > voter.ballot || scope.fault == Some(Fault::OldBallots))
            && (log.last() >= voter.log.last() || scope.fault == Some(Fault::ShortLogs))
    }

    const fn leader(&mut self, ballot: u8) -> &mut Leader {
        &mut self.leaders[ballot as usize - 1]
    }

    /// A leader writes a command to its log.
    fn write(&mut self, scope: &Scope, node: u8, command: Command) -> bool {
        let Node { log, ballot, .. } = self.nodes[usize::from(node)];
        let mut time = self.timestamp(scope, node);
        let is_possible = if let Command::Spend(number) = command {
            self.accept(scope, number, time)
        } else {
            let is_new = log.entries().all(|entry| entry.command != command);
            is_new && self.may_change(scope, log, command)
        };
        if command == Command::SetTimeBack {
            // The clock is right again.
            (time, self.fast_clock) = (self.now, None);
        }
        if is_possible {
            self.append(node, Entry { ballot, command, time });
        }
        is_possible
    }

    /// Accepts a request, or its repetition if that is not too late.
    fn accept(&mut self, scope: &Scope, number: u8, time: u8) -> bool {
        let request = &mut self.requests[usize::from(number)];
        if request.copies == 0 {
            request.since = time;
        }
        request.copies += 1;
        let is_late = may_be_forgotten(time_of(request.since), time_of(time));
        request.copies <= scope.copies && (!is_late || scope.fault == Some(Fault::LateRequests))
    }

    /// Returns `true` if a leader with this log may write a command that is no request.
    fn may_change(&self, scope: &Scope, log: Log, command: Command) -> bool {
        let skips_joint = scope.fault == Some(Fault::NoJointVoters);
        match command {
            Command::Blank | Command::Spend(_) => false,
            Command::Revoke => true,
            Command::Joint => !skips_joint,
            Command::Uniform => {
                skips_joint || self.committed.entries().any(|one| one.command == Command::Joint)
            }
            Command::SetTimeBack => log_time(log) > self.now,
        }
    }

    fn append(&mut self, node: u8, entry: Entry) {
        let Node { log, .. } = &mut self.nodes[usize::from(node)];
        log.push(entry);
        // It is sent before this node has synced it.
        self.leader(entry.ballot).log = *log;
    }

    /// Returns the moment that a leader puts on an entry, by its clock and those of the others.
    fn timestamp(&self, scope: &Scope, leader: u8) -> u8 {
        let clock = |node| {
            let is_fast = self.fast_clock == Some(node);
            time_of(if is_fast { MOMENTS.len() as u8 - 1 } else { self.now })
        };
        let own = clock(leader);
        let log_time = time_of(log_time(self.nodes[usize::from(leader)].log));
        let since = time_of(self.now).get().saturating_sub(log_time.get());
        let offset = |node| clock(node).get().cast_signed() - own.get().cast_signed();
        let others = (0..scope.nodes).filter(|node| *node != leader);
        // A lone node has only its own clock to compare with.
        let offsets: Vec<_> = if scope.nodes == 1 { vec![0] } else { others.map(offset).collect() };
        let time = match scope.fault {
            Some(Fault::LeadersClock) => own,
            _ => entry_time(own, log_time, Duration::from_secs(since), &offsets, true),
        };
        (0..MOMENTS.len() as u8).rfind(|moment| time_of(*moment) <= time).unwrap()
    }

    /// A node receives the first entries of the log of a ballot's leader.
    fn receive(&mut self, scope: &Scope, node: u8, ballot: u8, entries: u8) {
        let leader = &mut self.leaders[usize::from(ballot) - 1];
        let receiver = &mut self.nodes[usize::from(node)];
        let is_old = ballot < receiver.ballot && scope.fault != Some(Fault::OldMessages);
        if is_old || candidate(ballot) == node {
            return;
        }
        receiver.is_leader &= ballot <= receiver.ballot;
        receiver.ballot = receiver.ballot.max(ballot);
        let common = receiver.log.common(leader.log.prefix(entries));
        if common < entries || scope.fault == Some(Fault::ShortMessages) {
            receiver.log.replace_after(common, leader.log.prefix(entries));
            receiver.synced = receiver.synced.min(common);
        }
        let is_early = scope.fault == Some(Fault::UnsyncedEntries);
        let durable = if is_early { receiver.log.len() } else { receiver.synced };
        let acknowledged = &mut leader.acknowledged[usize::from(node)];
        *acknowledged = durable.min(entries).max(*acknowledged);
    }

    /// A leader writes a snapshot of committed entries, which its own log may not have synced yet.
    fn take_snapshot(&mut self, scope: &Scope, node: u8, entries: u8) {
        let Node { log, ballot, synced, .. } = &mut self.nodes[usize::from(node)];
        let log = log.prefix(entries);
        if self.committed.holds(log) || scope.fault == Some(Fault::EarlySnapshots) {
            *synced = entries.max(*synced);
            self.snapshot = Some(SentSnapshot { ballot: *ballot, log });
        }
    }

    /// A node writes the snapshot of a ballot's leader, and acknowledges it. It keeps later entries
    /// if its log has the last one of the snapshot. Source: the Raft paper, figure 13.
    fn install_snapshot(&mut self, scope: &Scope, node: u8, ballot: u8, entries: u8) {
        if ballot < self.nodes[usize::from(node)].ballot || candidate(ballot) == node {
            return;
        }
        self.receive(scope, node, ballot, entries);
        let Node { log, synced, .. } = &mut self.nodes[usize::from(node)];
        if scope.fault == Some(Fault::TruncatingSnapshots) {
            *log = log.prefix(entries);
        }
        *synced = (*synced).clamp(entries, log.len());
        let acknowledged = &mut self.leader(ballot).acknowledged[usize::from(node)];
        *acknowledged = entries.max(*acknowledged);
    }

    /// Returns `true` if a committed entry contradicts the snapshot, which no node can truncate.
    pub(super) fn contradicts_snapshot(&self) -> bool {
        let agrees = |log: Log| log.holds(self.committed) || self.committed.holds(log);
        self.snapshot.is_some_and(|snapshot| !agrees(snapshot.log))
    }

    /// A node syncs its log, and acknowledges what it has to the leader of its ballot.
    fn sync(&mut self, node: u8) {
        let syncing = &mut self.nodes[usize::from(node)];
        syncing.synced = syncing.log.len();
        let Node { log, ballot, .. } = *syncing;
        let leader = self.leader(ballot);
        leader.acknowledged[usize::from(node)] = log.common(leader.log);
    }

    /// A leader considers committed what a majority has acknowledged.
    fn commit(&mut self, scope: &Scope, node: u8) {
        let Node { log, ballot, .. } = self.nodes[usize::from(node)];
        let acknowledged = self.leader(ballot).acknowledged;
        let holders =
            |index| (0..scope.nodes).filter(move |n| acknowledged[usize::from(*n)] >= index);
        let is_own = |index| log.get(index).is_some_and(|entry| entry.ballot == ballot);
        let is_committed = |index: &u8| {
            let set = holders(*index).fold(0, |set, node| set | 1 << node);
            (is_own(*index) || scope.fault == Some(Fault::OldTerms)) && is_quorum(scope, log, set)
        };
        let Some(index) = (1..=log.len()).rfind(is_committed) else { return };
        let committed = log.prefix(index);
        if committed.holds(self.committed) {
            self.committed = committed;
        } else {
            self.is_broken |= !self.committed.holds(committed);
        }
        holders(index).for_each(|holder| self.rely_on(holder));
    }

    /// A node loses its power and starts again. Of what was not synced, its disk has any part.
    fn crash(&mut self, scope: &Scope, node: u8, entries: u8) {
        let crashed = &mut self.nodes[usize::from(node)];
        (crashed.log, crashed.synced) = (crashed.log.prefix(entries), entries);
        match scope.fault {
            Some(Fault::VolatileVotes) => (crashed.ballot, crashed.is_leader) = (0, false),
            Some(Fault::RestoredLeaders) if crashed.is_leader => {
                let (log, ballot) = (crashed.log, crashed.ballot);
                let mut acknowledged = [0; NODES];
                acknowledged[usize::from(node)] = entries;
                *self.leader(ballot) = Leader { log, acknowledged };
            }
            _ => crashed.is_leader = false,
        }
        self.crashes += 1;
    }

    fn copy_disk(&mut self, node: u8) {
        let copied = self.nodes[usize::from(node)];
        let copy = Node { log: copied.log.prefix(copied.synced), is_leader: false, ..copied };
        self.old_disk = Some(OldDisk { node, copy, relied_on: copy });
    }

    /// A node starts from the copy of its disk. The others learn of the start, and refuse the node
    /// if they know that it lacks something.
    fn put_disk_back(&mut self, scope: &Scope) {
        let Some(OldDisk { node, copy, relied_on }) = self.old_disk.take() else { return };
        let stored = PeerRecord { incarnation: 1, acknowledged: acknowledged(relied_on) };
        let history = History::new(vec![1, 2], acknowledged(copy));
        if history.continues(stored, 2) || scope.fault == Some(Fault::OldDisks) {
            self.nodes[usize::from(node)] = copy;
            // The others ignore late answers of the incarnation before.
            self.leaders.iter_mut().for_each(|leader| leader.acknowledged[usize::from(node)] = 0);
        } else {
            self.nodes[usize::from(node)].is_leader = false;
            self.refused = Some(node);
        }
    }

    /// Notes that another node relies on what this one has on its disk.
    fn rely_on(&mut self, node: u8) {
        if let Some(old) = self.old_disk.as_mut().filter(|old| old.node == node) {
            old.relied_on = self.nodes[usize::from(node)];
        }
    }

    /// Forgets what no node can accept any more, so that equal futures are equal states.
    fn forget_old_messages(&mut self, scope: &Scope) {
        let nodes = &self.nodes[..usize::from(scope.nodes)];
        for (leader, ballot) in self.leaders.iter_mut().zip(1..) {
            if leader.log == Log::default() {
                continue;
            }
            let own = &nodes[usize::from(candidate(ballot))];
            if !own.is_leader || own.ballot != ballot {
                leader.acknowledged = [0; NODES];
            }
            let is_over = nodes.iter().all(|node| node.ballot > ballot);
            if is_over && scope.fault != Some(Fault::OldMessages) {
                *leader = Leader::default();
            }
        }
    }

    /// Returns `true` if, once no more faults happen, a new request is answered.
    pub(super) fn recovers(&self, scope: &Scope) -> bool {
        let nodes = || (0..scope.nodes).filter(|node| self.refused != Some(*node));
        let newest = nodes().map(|node| self.nodes[usize::from(node)].ballot).max().unwrap();
        let elected = nodes().find_map(|node| {
            let (mut cluster, log) = (*self, self.nodes[usize::from(node)].log);
            cluster.nodes[usize::from(node)].ballot = newest;
            let ballot = ballot(term(newest) + 1, node);
            let voters = nodes().filter(|one| *one != node && self.votes(scope, *one, ballot, log));
            cluster.elect(scope, node, voters.fold(0, |set, node| set | 1 << node));
            cluster.nodes[usize::from(node)].is_leader.then_some((cluster, node, ballot))
        });
        let Some((mut cluster, leader, ballot)) = elected else { return false };
        let command = Command::Spend(LAST_REQUEST);
        cluster.append(leader, Entry { ballot, command, time: 0 });
        let len = cluster.nodes[usize::from(leader)].log.len();
        for node in nodes() {
            cluster.receive(scope, node, ballot, len);
            cluster.sync(node);
        }
        cluster.commit(scope, leader);
        cluster.committed.get(len).is_some_and(|entry| entry.command == command)
    }

    /// Returns `true` if the committed log is ahead of the true time.
    pub(super) fn is_ahead(&self) -> bool {
        self.committed.entries().any(|entry| entry.time > self.now)
    }
}

/// Returns the ballot of a candidate in a term.
const fn ballot(term: u8, candidate: u8) -> u8 {
    (term - 1) * NODES as u8 + candidate + 1
}

/// Returns the term of a ballot.
pub(super) const fn term(ballot: u8) -> u8 {
    ballot.div_ceil(NODES as u8)
}

/// Returns the candidate of a ballot.
pub(super) const fn candidate(ballot: u8) -> u8 {
    (ballot - 1) % NODES as u8
}

/// Returns what a node with this disk has acknowledged.
fn acknowledged(disk: Node) -> Acknowledged {
    if disk.ballot == 0 {
        return Acknowledged::default();
    }
    let vote = Vote::new(term(disk.ballot).into(), NodeId(candidate(disk.ballot).into()));
    let (ballot, index) = disk.log.prefix(disk.synced).last();
    // Entries of older ballots do not count.
    let last = LogId::new(vote.leader_id.to_committed(), index.into());
    Acknowledged::new(Some(vote), (ballot == disk.ballot).then_some(last))
}

pub(super) fn members(set: NodeSet) -> impl Iterator<Item = u8> {
    (0..NODES as u8).filter(move |node| set & 1 << node != 0)
}

/// Returns the sets of voters by a log: two while they change.
fn voters_of(scope: &Scope, log: Log) -> impl Iterator<Item = NodeSet> {
    let all = (1 << scope.nodes) - 1;
    let first = if scope.begins_alone { 1 } else { all };
    let is_change = |command| matches!(command, Command::Joint | Command::Uniform);
    let newest = log.entries().map(|entry| entry.command).rfind(|command| is_change(*command));
    let voters = match newest {
        None => [first; 2],
        Some(change) => [if change == Command::Joint { first } else { all }, all],
    };
    voters.into_iter()
}

/// Returns `true` if a set of nodes has a majority of the voters by a log.
fn is_quorum(scope: &Scope, log: Log, set: NodeSet) -> bool {
    voters_of(scope, log).all(|voters| (set & voters).count_ones() * 2 > voters.count_ones())
}

/// Returns the time of a log, as the state computes it.
fn log_time(log: Log) -> u8 {
    log.entries().fold(0, |time, entry| {
        if entry.command == Command::SetTimeBack { entry.time } else { time.max(entry.time) }
    })
}
