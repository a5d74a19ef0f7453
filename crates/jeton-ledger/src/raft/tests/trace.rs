//! Replays the steps of the nodes of a simulation, or of real nodes, as a path of the
//! [protocol](super::protocol). Also checks what the protocol leaves out: that an entry has one
//! content and one outcome on all nodes, that a disk keeps what it has synced, and that each answer
//! is the outcome of its command in a committed entry.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::Path;

use openraft::vote::RaftLeaderId as _;

use super::processor;
use super::protocol::{Action, Ballot, Log, Node, Protocol};
use crate::raft::store::{Acknowledged, CommandDigest, EntrySummary, Step, Voters};
use crate::raft::types::{LogId, Vote};
use crate::{Command, Ledger as _, NodeId, Outcome};

thread_local! {
    static TRACE: RefCell<Option<Trace>> = const { RefCell::new(None) };
}

/// The steps of all nodes of this thread's simulation, until it is dropped.
pub(super) struct Tracing;

impl Tracing {
    pub(super) fn begin() -> Self {
        TRACE.set(Some(Trace::default()));
        Self
    }
}

impl Drop for Tracing {
    fn drop(&mut self) {
        TRACE.take();
    }
}

/// Checks a step of the node whose code runs. Does nothing outside a simulation.
pub(crate) fn report(step: impl FnOnce() -> Step) {
    let Some(node) = processor::node() else { return };
    TRACE.with_borrow_mut(|trace| {
        if let Some(trace) = trace {
            trace.check(NodeId(node), step());
        }
    });
}

/// Checks no more steps: a fault follows that Raft does not tolerate.
pub(super) fn end() {
    TRACE.take();
}

/// Notes that a node starts from another disk: it may lack what it had.
pub(super) fn disk_replaced(node: u64) {
    TRACE.with_borrow_mut(|trace| trace.as_mut().unwrap().replaced.insert(NodeId(node)));
}

/// What has happened so far.
#[derive(Default)]
struct Trace {
    /// `None` until a node has an entry.
    protocol: Option<Protocol>,
    /// What each node has reported as durable.
    disks: BTreeMap<NodeId, Durable>,
    /// The nodes whose disks were replaced, and those that started without what they had.
    replaced: BTreeSet<NodeId>,
    old: BTreeSet<NodeId>,
    /// Each entry that any log has held.
    contents: BTreeMap<LogId, EntrySummary>,
    /// The outcomes of each command in the applied entries. A repeated one has several.
    outcomes: BTreeMap<CommandDigest, Vec<Outcome>>,
    /// The entries that any node has applied, by their indexes.
    applied: BTreeMap<u64, (LogId, Vec<Outcome>)>,
}

/// What a disk holds.
#[derive(Clone, Copy, Default)]
struct Durable {
    vote: Option<Vote>,
    /// The place of the last entry.
    last: Option<(Ballot, u64)>,
    /// What others may rely on.
    acknowledged: Acknowledged,
}

impl Trace {
    fn check(&mut self, node: NodeId, step: Step) {
        let has_other_disk = matches!(step, Step::Start { .. }) && self.replaced.contains(&node);
        if self.old.contains(&node) && !has_other_disk {
            return;
        }
        match step {
            Step::Start { vote, purged, entries } => self.start(node, vote, purged, &entries),
            Step::Vote(vote) => self.vote(node, vote),
            Step::Append(entries) => self.append(node, &entries),
            Step::Sync(last) => self.sync(node, last),
            Step::TruncateAfter(last) => {
                let len = last.map_or(0, |last| place(last).1);
                self.act(node, &Action::Truncate(len));
                let len = self.disk(node).last.map_or(0, |(_, durable)| durable.min(len));
                self.disk(node).last = self.place_at(node, len);
            }
            Step::Purge(upto) => {
                self.assert_committed(upto);
                self.accept(node, upto);
                self.sync(node, upto);
            }
            Step::Apply(id, outcomes) => self.apply(node, id, outcomes),
            Step::Answer(command, outcome) => {
                let is_decided =
                    self.outcomes.get(&command).is_some_and(|all| all.contains(&outcome));
                assert!(is_decided, "node {node} answers {outcome:?}, which no entry has decided");
            }
        }
    }

    fn apply(&mut self, node: NodeId, id: LogId, outcomes: Vec<Outcome>) {
        self.assert_committed(id);
        let first = self.applied.entry(id.index).or_insert_with(|| {
            let commands = self.contents.get(&id).into_iter().flat_map(|entry| &entry.commands);
            for (command, outcome) in commands.zip(&outcomes) {
                self.outcomes.entry(*command).or_default().push(*outcome);
            }
            (id, outcomes.clone())
        });
        assert_eq!(*first, (id, outcomes), "node {node} has another state");
    }

    /// Makes a step of the protocol.
    fn act(&mut self, node: NodeId, action: &Action) {
        let step = self.protocol.as_mut().unwrap().step(node, action);
        step.unwrap_or_else(|rule| panic!("node {node} breaks the rule {rule:?}: {action:?}"));
    }

    const fn protocol(&self) -> &Protocol {
        self.protocol.as_ref().expect("a step before the first entry")
    }

    fn disk(&mut self, node: NodeId) -> &mut Durable {
        self.disks.entry(node).or_default()
    }

    /// Begins the protocol with the first log of any node.
    fn found(&mut self, node: NodeId, purged: Option<LogId>, entries: &[EntrySummary]) {
        let mut log = Log::EMPTY;
        // The voters in a snapshot are not reported. A trace begins with a lone node.
        let purged = purged.map(|id| (id, Some(vec![BTreeSet::from([node])])));
        for (id, voters) in
            purged.into_iter().chain(entries.iter().map(|e| (e.id, e.voters.clone())))
        {
            let (ballot, len) = place(id);
            log.grow(ballot, len, changed(&log, voters));
        }
        self.protocol = log.last().map(|_| Protocol::founded(node, log));
    }

    /// A node that starts has all that was durable, unless its disk was replaced. If it then lacks
    /// what others rely on, they must refuse it, so its steps do not count.
    fn start(
        &mut self,
        node: NodeId,
        vote: Option<Vote>,
        purged: Option<LogId>,
        entries: &[EntrySummary],
    ) {
        let last = entries.last().map(|last| last.id).or(purged);
        let (ballot, len) = last.map(place).unwrap_or_default();
        let acknowledged = Acknowledged::new(vote, last);
        let (disk, before) =
            (Durable { vote, last: last.map(place), acknowledged }, *self.disk(node));
        let is_replaced = self.replaced.remove(&node);
        if is_replaced && disk.acknowledged < before.acknowledged {
            self.old.insert(node);
            return;
        }
        let mut indexes = (purged.map_or(0, |upto| upto.index + 1)..).zip(entries);
        assert!(indexes.all(|(index, entry)| entry.id.index == index), "node {node} has a gap");
        assert!(disk.vote >= before.vote, "node {node} has lost its vote");
        self.old.remove(&node);
        self.disks.insert(node, disk);
        if self.protocol.is_none() {
            self.found(node, purged, entries);
        }
        if self.protocol.is_none() {
            return;
        }
        // It may have stopped between a write and its report.
        vote.into_iter().for_each(|vote| self.hear(node, vote));
        purged.into_iter().for_each(|upto| self.accept(node, upto));
        let sender = self.protocol().sender_of(ballot, len).unwrap_or_default();
        self.act(node, &Action::Restart(sender, len));
        self.act(node, &Action::Acknowledge(len));
        entries.iter().for_each(|entry| self.compare(node, entry));
        // A snapshot may have replaced entries that were never committed.
        let is_kept = |last: (_, u64)| {
            self.holds(node, last) || purged.is_some_and(|upto| place(upto).1 >= last.1)
        };
        assert!(is_replaced || before.last.is_none_or(is_kept), "node {node} has lost entries");
    }

    fn vote(&mut self, node: NodeId, vote: Vote) {
        let disk = self.disk(node);
        assert!(disk.vote <= Some(vote), "node {node} voted {vote} after {:?}", disk.vote);
        let is_new = disk.vote.replace(vote) != Some(vote);
        disk.acknowledged.add_vote(&vote);
        if self.protocol.is_none() {
            return;
        }
        self.hear(node, vote);
        if is_new && vote.committed && vote.leader_id.node_id == node {
            self.act(node, &Action::Lead);
            let ballot = self.protocol().node(node).ballot;
            assert!(!self.protocol().loses_entries(ballot), "node {node} leads and lacks entries");
        }
    }

    /// Has a node take up the ballot of a vote, unless it has.
    fn hear(&mut self, node: NodeId, vote: Vote) {
        let ballot @ (term, candidate) = (vote.leader_id.term, vote.leader_id.node_id);
        if ballot != self.protocol().node(node).ballot {
            let action = if candidate == node { Action::Stand(term) } else { Action::Hear(ballot) };
            self.act(node, &action);
        }
    }

    fn append(&mut self, node: NodeId, entries: &[EntrySummary]) {
        if self.protocol.is_none() {
            return self.found(node, None, entries);
        }
        for entry in entries {
            let Node { ballot: (_, leader), log, .. } = self.protocol().node(node);
            assert_eq!(entry.id.index, log.len(), "node {node} appends at another place");
            let action = if *leader == node {
                Action::Write(changed(log, entry.voters.clone()))
            } else {
                Action::Accept(log.len() + 1)
            };
            let before = log.last();
            self.act(node, &action);
            let follows = before.is_none_or(|before| self.holds(node, before));
            assert!(follows, "{} follows another entry at node {node}", entry.id);
            self.compare(node, entry);
        }
    }

    /// Has a node take the entries up to `last` from its leader, unless it has them.
    fn accept(&mut self, node: NodeId, last: LogId) {
        if !self.holds(node, place(last)) {
            self.act(node, &Action::Accept(place(last).1));
            assert!(self.holds(node, place(last)), "the leader of node {node} lacks {last}");
        }
    }

    fn sync(&mut self, node: NodeId, last: LogId) {
        // A truncation may have been reported meanwhile.
        let len = place(last).1.min(self.protocol().node(node).log.len());
        self.act(node, &Action::Acknowledge(len));
        let len = self.disk(node).last.map_or(len, |(_, durable)| durable.max(len));
        self.disk(node).last = self.place_at(node, len);
        self.disk(node).acknowledged.add_entry(&last);
    }

    /// Checks that the protocol gives a node this entry, and that it is the same in all logs.
    fn compare(&mut self, node: NodeId, entry @ EntrySummary { id, .. }: &EntrySummary) {
        assert!(self.holds(node, place(*id)), "node {node} has {id}, which no leader sent it");
        let first = self.contents.entry(*id).or_insert_with(|| entry.clone());
        assert_eq!(first, entry, "{id} has two contents");
    }

    fn holds(&self, node: NodeId, (ballot, len): (Ballot, u64)) -> bool {
        self.place_at(node, len) == Some((ballot, len))
    }

    fn place_at(&self, node: NodeId, len: u64) -> Option<(Ballot, u64)> {
        Some((self.protocol().node(node).log.ballot_at(len)?, len))
    }

    fn assert_committed(&self, id: LogId) {
        let (ballot, len) = place(id);
        assert!(self.protocol().is_committed(ballot, len), "{id} is applied, and not committed");
    }
}

/// Returns the ballot of an entry, and the length of a log that ends with it.
const fn place(id: LogId) -> (Ballot, u64) {
    ((id.leader_id.term, id.leader_id.node_id), id.index + 1)
}

/// Returns `voters` if they differ from those of a log. Learners are nothing to the protocol.
fn changed(log: &Log, voters: Option<Voters>) -> Option<Voters> {
    voters.filter(|new| log.voters().is_none_or(|(old, _)| old != new))
}

#[test]
fn the_trace_of_a_simulation_has_each_applied_entry() {
    super::world::simulate(1, |world| async move {
        world.create_cluster(3).await;
        let applied = 0..=world.node(1).applied.index();
        assert!(
            TRACE.with_borrow(|trace| trace.as_ref().unwrap().applied.keys().copied().eq(applied))
        );
    });
}

#[test]
#[should_panic(expected = "answers Granted { used: 1 }, which no entry has decided")]
fn an_answer_with_the_outcome_of_another_request_is_found() {
    super::world::simulate(1, |world| async move {
        world.create_cluster(1).await;
        let [granted, refused] = [1, 2].map(|request| super::spend(1, 1, request));
        assert!(world.node(1).spend(granted).await.unwrap().is_ok());
        assert!(world.node(1).spend(refused.clone()).await.unwrap().is_err());
        let refused = CommandDigest::of(&Command::Spend(refused));
        world.read(1, |_| report(|| Step::Answer(refused, Outcome::Granted { used: 1 })));
    });
}

/// Checks the trace logs in the directory `JETON_TRACE`.
#[test]
#[ignore = "needs logs; the chaos test has them"]
fn the_steps_of_real_nodes_keep_the_rules() {
    let directory = std::env::var_os("JETON_TRACE").expect("JETON_TRACE");
    let (nodes, steps) = check_logs(Path::new(&directory));
    eprintln!("{steps} steps of {nodes} nodes");
}

#[test]
#[should_panic(expected = "breaks the rule AMajorityElects")]
fn a_step_in_a_log_that_breaks_a_rule_is_found() {
    let directory = tempfile::tempdir().unwrap();
    let id = LogId::new(Vote::new(0, NodeId(1)).leader_id.to_committed(), 0);
    let voters = Some(vec![BTreeSet::from([1, 2].map(NodeId))]);
    let entry = EntrySummary { id, crc: 0, voters, commands: Vec::new() };
    let start = Step::Start { vote: None, purged: None, entries: vec![entry] };
    let lead = Step::Vote(Vote::new_committed(1, NodeId(1)));
    // Node 2 never votes.
    for (node, steps) in [(1, vec![start, lead]), (2, Vec::new())] {
        let line = |(second, step)| format!("{second}{MARK}{}\n", serde_json::json!(step));
        let log: String = steps.into_iter().enumerate().map(line).collect();
        fs::write(directory.path().join(format!("{}.log", NodeId(node))), log).unwrap();
    }
    check_logs(directory.path());
}

/// Checks the logs of nodes whose clocks agree, each with the name `NODE_ID.log`. Returns the
/// numbers of nodes and steps.
fn check_logs(directory: &Path) -> (usize, usize) {
    let mut steps = Vec::new();
    for file in fs::read_dir(directory).unwrap() {
        let path = file.unwrap().path();
        if let Some(node) = path.file_stem().and_then(|name| name.to_str()?.parse().ok()) {
            steps.extend(steps_of(node, &path));
        }
    }
    // They have the form of RFC 3339 and the same length.
    steps.sort_by(|(a, ..), (b, ..)| a.cmp(b));
    let (mut trace, count) = (Trace::default(), steps.len());
    for (time, node, step) in steps {
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| trace.check(node, step))) {
            eprintln!("at {time} in {node}.log");
            resume_unwind(panic);
        }
    }
    assert!(!trace.applied.is_empty(), "the logs have {count} steps");
    (trace.disks.len(), count)
}

/// What is between the time and the step.
const MARK: &str = " TRACE jeton_ledger::raft::store::steps: ";

/// Returns the steps in the log of a node, each with its time.
fn steps_of(node: NodeId, log: &Path) -> Vec<(String, NodeId, Step)> {
    let text = fs::read_to_string(log).unwrap();
    let steps = text.lines().filter_map(|line| {
        let (time, step) = line.split_once(MARK)?;
        // A killed node may leave half a line.
        Some((time.to_owned(), node, serde_json::from_str(step).ok()?))
    });
    steps.collect()
}
