//! Checks each step of the nodes of a simulation, or of real nodes, by the rules of the
//! [model](super::model): they are written out here, because these runs exceed its bounds.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::Path;

use openraft::vote::RaftLeaderId as _;

use super::processor;
use crate::ledger::raft::store::{Acknowledged, EntrySummary, Step, Voters};
use crate::ledger::raft::types::{LogId, Vote};
use crate::ledger::{NodeId, Outcome};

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
            trace.check(node, step());
        }
    });
}

/// Notes that a node starts from another disk: it may lack what it had.
pub(super) fn disk_replaced(node: u64) {
    TRACE.with_borrow_mut(|trace| trace.as_mut().unwrap().replaced.insert(node));
}

/// What has happened so far.
#[derive(Default)]
struct Trace {
    /// The disk of each node.
    disks: BTreeMap<u64, Disk>,
    /// The nodes whose disks were replaced, and those that started without what they had.
    replaced: BTreeSet<u64>,
    old: BTreeSet<u64>,
    /// Each entry, and the one before it.
    entries: BTreeMap<LogId, (EntrySummary, Option<LogId>)>,
    /// The nodes that have held each entry on their disks.
    holders: BTreeMap<LogId, BTreeSet<NodeId>>,
    /// The nodes that got an entry only after they had voted for a later leader than its own.
    late_holders: BTreeSet<(LogId, NodeId)>,
    /// The nodes that have voted for each candidate in a term.
    votes: BTreeMap<(u64, NodeId), BTreeSet<NodeId>>,
    /// The entries that any node has applied, by their indexes.
    committed: BTreeMap<u64, Committed>,
}

/// What a disk holds.
#[derive(Default)]
struct Disk {
    vote: Option<Vote>,
    /// What a snapshot replaces.
    purged: Option<LogId>,
    entries: BTreeMap<u64, LogId>,
    /// Up to where the entries are durable.
    synced: u64,
}

struct Committed {
    id: LogId,
    /// The vote of the node that applied it first.
    vote: Option<Vote>,
    outcomes: Vec<Outcome>,
}

impl Disk {
    /// Returns what others may rely on.
    fn acknowledged(&self) -> Acknowledged {
        let last = self.entries.range(..=self.synced).next_back();
        Acknowledged::new(self.vote, last.map(|(_, id)| *id).or(self.purged))
    }

    /// Returns `true` if an entry is in the log, or in the snapshot before it.
    fn holds(&self, id: LogId) -> bool {
        self.entries.get(&id.index) == Some(&id)
            || self.purged.is_some_and(|at| at.index >= id.index)
    }
}

impl Trace {
    fn check(&mut self, node: u64, step: Step) {
        if self.old.contains(&node) && !matches!(step, Step::Start { .. }) {
            return;
        }
        match step {
            Step::Start { vote, purged, entries } => self.start(node, vote, purged, entries),
            Step::Vote(vote) => self.vote(node, vote),
            Step::Append(entries) => self.append(node, entries),
            Step::Sync(last) => self.sync(node, last),
            Step::TruncateAfter(last) => self.truncate_after(node, last),
            Step::Purge(upto) => {
                let disk = self.disk(node);
                disk.entries = disk.entries.split_off(&(upto.index + 1));
                disk.purged = Some(upto);
            }
            Step::Apply(id, outcomes) => self.apply(node, id, outcomes),
        }
    }

    fn disk(&mut self, node: u64) -> &mut Disk {
        self.disks.entry(node).or_default()
    }

    /// A node that starts has all that was durable, unless its disk was replaced. If it then lacks
    /// what others rely on, they must refuse it, so its steps do not count.
    fn start(
        &mut self,
        node: u64,
        vote: Option<Vote>,
        purged: Option<LogId>,
        entries: Vec<EntrySummary>,
    ) {
        let ids = entries.iter().map(|entry| (entry.id.index, entry.id)).collect();
        let synced = entries.last().map_or(0, |last| last.id.index);
        let disk = Disk { vote, purged, entries: ids, synced };
        if let Some(before) = self.disks.get(&node) {
            let mut durable = before.entries.range(..=before.synced);
            let is_whole = disk.vote >= before.vote && durable.all(|(_, id)| disk.holds(*id));
            assert!(
                is_whole || self.replaced.contains(&node),
                "node {node} has lost a part of its log"
            );
            if disk.acknowledged() < before.acknowledged() {
                self.old.insert(node);
                return;
            }
        }
        self.replaced.remove(&node);
        self.old.remove(&node);
        self.disks.insert(node, disk);
        for entry in &entries {
            self.holders.entry(entry.id).or_default().insert(NodeId(node));
        }
        self.add_entries(purged, entries);
    }

    /// Votes only grow. A leader has the votes of a majority, and all committed entries.
    fn vote(&mut self, node: u64, vote: Vote) {
        let disk = self.disk(node);
        assert!(disk.vote <= Some(vote), "node {node} voted {vote} after {:?}", disk.vote);
        disk.vote = Some(vote);
        let leader = vote.leader_id.node_id;
        let votes = self.votes.entry((vote.leader_id.term, leader)).or_default();
        votes.insert(NodeId(node));
        if !vote.committed || leader != NodeId(node) {
            return;
        }
        let (votes, disk) = (votes.clone(), &self.disks[&node]);
        let last = disk.entries.last_key_value().map(|(index, _)| *index);
        let voters = self.voters_at(disk, last.unwrap_or_default());
        assert!(is_quorum(&voters, &votes), "node {node} leads with {votes:?} of {voters:?}");
        let earlier = |one: &&Committed| one.vote.is_some_and(|of| of.leader_id < vote.leader_id);
        if let Some(committed) = self.committed.values().rfind(earlier) {
            assert!(disk.holds(committed.id), "node {node} leads and lacks {}", committed.id);
        }
    }

    /// An entry is the same in all logs, and so is the one before it.
    fn add_entries(&mut self, purged: Option<LogId>, entries: Vec<EntrySummary>) {
        let mut previous = purged;
        for entry in entries {
            let id = entry.id;
            let known = self.entries.entry(id).or_insert_with(|| (entry.clone(), previous));
            assert_eq!(known.0, entry, "an entry has two contents");
            assert_eq!(known.1, previous, "{id} follows two entries");
            previous = Some(id);
        }
    }

    fn append(&mut self, node: u64, entries: Vec<EntrySummary>) {
        let disk = self.disks.entry(node).or_default();
        let last = disk.entries.last_key_value().map(|(_, id)| *id).or(disk.purged);
        for entry in &entries {
            disk.entries.insert(entry.id.index, entry.id);
            if disk.vote.is_some_and(|vote| vote.leader_id.to_committed() > entry.id.leader_id) {
                self.late_holders.insert((entry.id, NodeId(node)));
            }
        }
        self.add_entries(last, entries);
    }

    fn sync(&mut self, node: u64, last: LogId) {
        let disk = self.disks.entry(node).or_default();
        for (_, id) in disk.entries.range(disk.synced.min(last.index)..=last.index) {
            self.holders.entry(*id).or_default().insert(NodeId(node));
        }
        disk.synced = disk.synced.max(last.index);
    }

    /// Committed entries stay.
    fn truncate_after(&mut self, node: u64, last: Option<LogId>) {
        let first = last.map_or(0, |last| last.index + 1);
        let disk = self.disks.entry(node).or_default();
        let dropped = disk.entries.split_off(&first);
        disk.synced = disk.synced.min(first.saturating_sub(1));
        for (index, id) in dropped {
            let committed = self.committed.get(&index).map(|committed| committed.id);
            assert_ne!(committed, Some(id), "node {node} dropped a committed entry");
        }
    }

    /// All nodes apply the same entries with the same outcomes, and only what a majority holds. A
    /// majority must also have got that entry, or a later one, from the leader that wrote it (the
    /// Raft paper, figure 8).
    fn apply(&mut self, node: u64, id: LogId, outcomes: Vec<Outcome>) {
        if let Some(known) = self.committed.get(&id.index) {
            assert_eq!(
                (known.id, &known.outcomes),
                (id, &outcomes),
                "node {node} has another state"
            );
            return;
        }
        let vote = self.disk(node).vote;
        self.committed.insert(id.index, Committed { id, vote, outcomes });
        let holders = self.holders.get(&id).cloned().unwrap_or_default();
        // The leader counts by the newest voters in its log, which may come after this entry.
        let leader = vote.and_then(|vote| self.disks.get(&vote.leader_id.node_id.0));
        let later = leader.into_iter().flat_map(|disk| disk.entries.range(id.index + 1..));
        let later = later.filter_map(|(_, id)| self.entries[id].0.voters.clone());
        let voters: Vec<_> = later.chain([self.voters_at(&self.disks[&node], id.index)]).collect();
        let is_majority = |nodes: &BTreeSet<_>| voters.iter().any(|one| is_quorum(one, nodes));
        assert!(is_majority(&holders), "{id} was applied, and only {holders:?} have it");
        let is_committed = self.holders.range(id..).any(|(entry, holders)| {
            let is_in_time = |node: &NodeId| !self.late_holders.contains(&(*entry, *node));
            is_majority(&holders.iter().copied().filter(is_in_time).collect())
        });
        assert!(is_committed, "{id} was applied, and another leader could still replace it");
    }

    /// Returns the voters by the log on a disk, up to an index.
    fn voters_at(&self, disk: &Disk, index: u64) -> Voters {
        let own = disk.entries.range(..=index).rev().map(|(_, id)| id);
        let committed = self.committed.range(..=index).rev().map(|(_, one)| &one.id);
        let newest = own.chain(committed).find_map(|id| self.entries[id].0.voters.clone());
        newest.unwrap_or_default()
    }
}

/// Returns `true` if `nodes` have a majority of each set of voters.
fn is_quorum(voters: &Voters, nodes: &BTreeSet<NodeId>) -> bool {
    voters.iter().all(|voters| voters.intersection(nodes).count() * 2 > voters.len())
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
#[should_panic(expected = "was applied, and only")]
fn a_step_in_a_log_that_breaks_a_rule_is_found() {
    let directory = tempfile::tempdir().unwrap();
    let id = LogId::new(Vote::new(1, NodeId(1)).leader_id.to_committed(), 1);
    let voters = Some(vec![BTreeSet::from([1, 2].map(NodeId))]);
    let entry = EntrySummary { id, crc: 0, voters };
    let start = Step::Start { vote: None, purged: None, entries: vec![entry] };
    // Node 2 never gets the entry.
    for (node, steps) in [(1, vec![start, Step::Apply(id, Vec::new())]), (2, Vec::new())] {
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
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| trace.check(node.0, step))) {
            eprintln!("at {time} in {node}.log");
            resume_unwind(panic);
        }
    }
    assert!(!trace.committed.is_empty(), "the logs have {count} steps");
    (trace.disks.len(), count)
}

/// What is between the time and the step.
const MARK: &str = " TRACE jeton::ledger::raft::store::steps: ";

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
