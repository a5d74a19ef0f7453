//! A model of two nodes that restart, lose their disks and introduce themselves, explored to the end.
//!
//! Each step runs the real [`Incarnations`] on a file in memory. Beside it, the model keeps what is
//! true: the [`Facts`] that each directory holds, and those that the other node has relied on.
//!
//! A node may send a message at any time, with its history for any record or without one. The
//! network may keep a message and deliver it later, and again. That covers requests and answers.
//!
//! The model does not cover `Peers`, whose order of calls it only repeats. Nor does it have disk
//! errors, two threads in one node, or a machine that resumes from a snapshot of its memory.

use std::io::{self, Cursor, Read};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::thread::available_parallelism;
use std::time::Instant;

use openraft::vote::RaftLeaderId as _;
use stateright::{Checker, HasDiscoveries, Model, Property};

use crate::NodeId;
use crate::log::{Disk, DiskFile};
use crate::raft::store::incarnations::Inner;
use crate::raft::store::{Acknowledged, History, Incarnations, PeerRecord, Verdict};
use crate::raft::types::{LogId, Vote};

/// What each node calls the other.
const PEER: NodeId = NodeId(1);

const DETECTED: &str = "a node learns that its disk is old";

/// The bounds within which the model is explored.
#[derive(Clone, Copy, Debug)]
struct Scope {
    /// How often each node may start.
    starts: [u8; 2],
    /// How many votes and entries each node may acknowledge.
    writes: [u8; 2],
    /// How many of its starts may be from the one copy of its disk.
    losses: [u8; 2],
    /// How many messages the network may keep.
    late: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Vote,
    Append,
    /// The node writes what it knows of the other, as it does every ten seconds.
    Persist,
    CopyDisk,
    /// It loses its power, and starts again.
    Restart(Loss),
    /// It sends a message, perhaps with its history for a record of the incarnation with this number.
    Send {
        history: Option<u64>,
        is_late: bool,
    },
    /// It receives one of the messages that the network has kept.
    Receive(usize),
}

/// What is put back to the copy before a start.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Loss {
    Nothing,
    Log,
    Directory,
}

/// Starts that sent a message, and writes: one bit for each.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, Ord, PartialEq, PartialOrd)]
struct Facts {
    starts: u8,
    writes: u8,
}

impl Facts {
    const fn with(self, other: Self) -> Self {
        Self { starts: self.starts | other.starts, writes: self.writes | other.writes }
    }

    fn holds(self, other: Self) -> bool {
        self.with(other) == self
    }
}

#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
struct Directory {
    runs: Option<Vec<u8>>,
    /// The last term and index of the log.
    log: (u64, u64),
    facts: Facts,
    /// The facts of the other node that this one must remember after a restart.
    relied_on: Facts,
}

#[derive(Clone, Debug, Eq, Hash, PartialEq)]
struct Node {
    directory: Directory,
    copy: Option<Directory>,
    /// The memory of [`Incarnations`], whose number is `starts`.
    memory: (Acknowledged, Inner),
    /// The facts of the other node in the messages that this one has accepted.
    relied_on: Facts,
    /// Its own facts in all messages that it has sent.
    sent: Facts,
    /// The messages to it that the network has kept.
    late: Vec<Message>,
    starts: u8,
    writes: u8,
    losses: u8,
    /// Whether it has accepted two directories of which neither continues the other.
    is_deceived: bool,
}

#[derive(Clone, Debug, Eq, Hash, PartialEq)]
struct Message {
    sender: PeerRecord,
    receiver: Option<PeerRecord>,
    history: Option<History>,
    facts: Facts,
}

impl Node {
    fn new() -> Self {
        let (directory, relied_on, sent) = Default::default();
        let memory = Default::default();
        let (copy, late, is_deceived) = (None, Vec::new(), false);
        let (starts, writes, losses) = (1, 0, 0);
        Self { directory, copy, memory, relied_on, sent, late, starts, writes, losses, is_deceived }
    }

    fn acknowledged(&self) -> Acknowledged {
        let (term, index) = self.directory.log;
        let vote = Vote::new_committed(term, PEER);
        Acknowledged::new(Some(vote), Some(LogId::new(vote.leader_id.to_committed(), index)))
    }

    const fn is_old(&self) -> bool {
        self.memory.1.known.is_old
    }

    /// Runs the real code on this node's memory and file.
    fn run<T>(&mut self, work: impl FnOnce(&Incarnations) -> io::Result<T>) -> T {
        let file = OneFile(Arc::new(Mutex::new(self.directory.runs.take())));
        let (at_start, inner) = std::mem::take(&mut self.memory);
        let (disk, inner) = (parking_lot::Mutex::new(Box::new(file.clone()) as _), inner.into());
        let incarnations = Incarnations { current: self.starts.into(), at_start, disk, inner };
        let result = work(&incarnations).unwrap();
        self.keep(incarnations, &file);
        result
    }

    fn keep(&mut self, incarnations: Incarnations, file: &OneFile) {
        self.memory = (incarnations.at_start, incarnations.inner.into_inner());
        self.directory.runs = file.0.lock().unwrap().take();
    }

    fn write(&mut self, log: (u64, u64)) {
        self.directory.log = log;
        self.directory.facts.writes |= 1 << self.writes;
        self.writes += 1;
    }

    fn restart(&mut self, loss: Loss) {
        match (loss, self.copy.clone()) {
            (Loss::Directory, Some(copy)) => self.directory = copy,
            (Loss::Log, Some(copy)) => {
                (self.directory.log, self.directory.facts.writes) = (copy.log, copy.facts.writes);
            }
            _ => {}
        }
        self.losses += u8::from(loss != Loss::Nothing);
        self.starts += 1;
        self.relied_on = self.directory.relied_on;
        let file = OneFile(Arc::new(Mutex::new(self.directory.runs.take())));
        let disk = Box::new(file.clone());
        self.keep(
            Incarnations::open(disk, self.starts.into(), self.acknowledged()).unwrap(),
            &file,
        );
    }

    /// Makes a header as `Peers::head` does, with the history for a record of this incarnation.
    fn send(&mut self, history: Option<u64>) -> Message {
        self.directory.facts.starts |= 1 << self.starts;
        let (facts, acknowledged) = (self.directory.facts, self.acknowledged());
        self.sent = self.sent.with(facts);
        self.run(|own| {
            let shown = |incarnation| own.history(Some(PeerRecord { incarnation, acknowledged }));
            let history = own.is_old().then(History::old).or(history.map(shown).transpose()?);
            let sender = PeerRecord { incarnation: own.current()?, acknowledged };
            Ok(Message { sender, receiver: own.peer(PEER), history, facts })
        })
    }

    /// Checks a header as `Peers` does.
    fn receive(&mut self, message: &Message) -> Verdict {
        let before = self.run(|own| Ok(own.peer(PEER)));
        let verdict = self.run(|own| own.check(PEER, message.sender, message.history.as_ref()));
        self.check_own_record(message);
        if verdict == Verdict::Known {
            let is_late = self.relied_on.holds(message.facts);
            self.is_deceived |= !is_late && !message.facts.holds(self.relied_on);
            self.relied_on = self.relied_on.with(message.facts);
            if before.is_none_or(|before| before.incarnation != message.sender.incarnation) {
                self.directory.relied_on = self.relied_on;
            }
        }
        verdict
    }

    fn check_own_record(&mut self, message: &Message) {
        let (by, now) = ((PEER, message.sender.incarnation), self.acknowledged());
        if self.run(|own| Ok(own.is_shown_old(by, message.receiver, now))) {
            self.run(Incarnations::mark_old);
        }
    }

    /// Asks `other` as `Peers::ask` does, without faults. Returns `true` if the answer counts.
    fn ask(&mut self, other: &mut Self) -> bool {
        // No incarnation has the number 0.
        let recorded = |message: &Message| message.receiver.map_or(0, |one| one.incarnation);
        let mut history = None;
        for _ in 0..3 {
            let request = self.send(history);
            let verdict = other.receive(&request);
            if verdict == Verdict::OldCopy {
                self.check_own_record(&other.send(None));
                return false;
            }
            let is_done =
                verdict == Verdict::Known && recorded(&request) == u64::from(other.starts);
            let answer = other.send((!is_done).then(|| recorded(&request)));
            let is_known = self.receive(&answer) == Verdict::Known;
            if is_done || !is_known && history.is_some() {
                return is_known && !self.is_old();
            }
            history = Some(recorded(&answer));
        }
        false
    }

    /// Returns `true` if its directory holds all that it has ever sent.
    fn is_sound(&self) -> bool {
        self.directory.facts.holds(self.sent)
    }
}

impl Model for Scope {
    type State = [Node; 2];
    type Action = (usize, Action);

    fn init_states(&self) -> Vec<Self::State> {
        vec![[Node::new(), Node::new()]]
    }

    fn actions(&self, nodes: &Self::State, all: &mut Vec<Self::Action>) {
        let kept: usize = nodes.iter().map(|node| node.late.len()).sum();
        for (number, node) in nodes.iter().enumerate() {
            let mut actions = Vec::from_iter((0..node.late.len()).map(Action::Receive));
            if node.writes < self.writes[number] {
                actions.extend([Action::Vote, Action::Append]);
            }
            if node.starts < self.starts[number] {
                actions.extend([Action::Persist, Action::Restart(Loss::Nothing)]);
                match node.copy {
                    _ if node.losses == self.losses[number] => {}
                    None => actions.push(Action::CopyDisk),
                    Some(_) => actions.extend([Loss::Log, Loss::Directory].map(Action::Restart)),
                }
            }
            for history in (0..=node.starts.into()).map(Some).chain([None]) {
                actions.push(Action::Send { history, is_late: false });
                actions
                    .extend((kept < self.late).then_some(Action::Send { history, is_late: true }));
            }
            all.extend(actions.into_iter().map(|action| (number, action)));
        }
    }

    fn next_state(&self, nodes: &Self::State, (number, action): Self::Action) -> Option<[Node; 2]> {
        let mut next = nodes.clone();
        let [node, other] = next.get_disjoint_mut([number, 1 - number]).unwrap();
        let (term, index) = node.directory.log;
        match action {
            Action::Vote => node.write((term + 1, 0)),
            Action::Append => node.write((term, index + 1)),
            Action::Persist => {
                node.run(Incarnations::persist);
                node.directory.relied_on = node.relied_on;
            }
            Action::CopyDisk => node.copy = Some(node.directory.clone()),
            Action::Restart(loss) => node.restart(loss),
            Action::Send { history, is_late: true } => other.late.push(node.send(history)),
            Action::Send { history, is_late: false } => _ = other.receive(&node.send(history)),
            Action::Receive(kept) => _ = node.receive(&node.late[kept].clone()),
        }
        // Forgets what has no effect any more, so that equal futures are equal states.
        if node.losses == self.losses[number] || node.starts == self.starts[number] {
            node.copy = None;
        }
        (next != *nodes).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::sometimes(DETECTED, |_, nodes: &[Node; 2]| nodes.iter().any(Node::is_old)),
            Property::always(
                "a node accepts only what continues all that it relies on",
                |_, nodes: &[Node; 2]| nodes.iter().all(|node| !node.is_deceived),
            ),
            Property::always("a sound directory is never marked as old", |_, nodes: &[Node; 2]| {
                nodes.iter().all(|node| !(node.is_sound() && node.is_old()))
            }),
            Property::always("one request of either node settles it", |_, nodes: &[Node; 2]| {
                let [one, two] = nodes;
                settles(one.clone(), two.clone()) && settles(two.clone(), one.clone())
            }),
        ]
    }
}

/// Returns `true` if a request succeeds between sound nodes, and fails if one lacks what the other
/// relies on. That node must have learned it then, unless the other one is not sound either.
fn settles(mut asker: Node, mut asked: Node) -> bool {
    let lacks = |node: &Node, other: &Node| !node.directory.facts.holds(other.relied_on);
    let lacking = [lacks(&asker, &asked), lacks(&asked, &asker)];
    let sound = [asker.is_sound(), asked.is_sound()];
    let counts = asker.ask(&mut asked);
    match (lacking, sound) {
        (_, [true, true]) => counts,
        ([false, false], _) => true,
        (_, [false, true]) => !counts && asker.is_old(),
        (_, [true, false]) => !counts && asked.is_old(),
        (_, [false, false]) => !counts,
    }
}

/// A disk with one file, which each write replaces at once.
#[derive(Clone, Debug)]
struct OneFile(Arc<Mutex<Option<Vec<u8>>>>);

impl Disk for OneFile {
    fn path(&self, name: &str) -> PathBuf {
        name.into()
    }

    fn try_lock(&mut self) -> io::Result<bool> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn list(&self) -> io::Result<Vec<String>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn reader(&self, _: &str) -> io::Result<Box<dyn Read>> {
        Ok(Box::new(Cursor::new(self.0.lock().unwrap().clone().ok_or(io::ErrorKind::NotFound)?)))
    }

    fn create(&self, _: &str) -> io::Result<Box<dyn DiskFile>> {
        Ok(Box::new(self.clone()))
    }

    fn open(&self, _: &str, _: u64) -> io::Result<Box<dyn DiskFile>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn remove(&self, _: &str) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn sync_dir(&self) -> io::Result<()> {
        Ok(())
    }
}

impl DiskFile for OneFile {
    fn write_all_at(&self, bytes: &[u8], _: u64) -> io::Result<()> {
        *self.0.lock().unwrap() = Some(bytes.to_vec());
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }
}

/// Explores all states within a scope, and returns how many there are, their steps and their depth.
fn explore(scope: Scope) -> [usize; 3] {
    let checker = scope.checker().threads(available_parallelism().unwrap().get());
    let checker = checker.finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let mut found = checker.discoveries();
    let example = found.remove(DETECTED);
    if let Some((promise, path)) = found.into_iter().next() {
        panic!("it is not true that {promise}: {:?}", path.into_actions());
    }
    assert!(example.is_some(), "it never happens that {DETECTED}");
    [checker.unique_state_count(), checker.state_count(), checker.max_depth()]
}

const SMALL: Scope = Scope { starts: [3, 1], writes: [1, 0], losses: [1, 0], late: 0 };

#[test]
fn an_old_disk_is_detected_in_every_order_of_a_few_restarts_and_messages() {
    explore(Scope { writes: [2, 0], ..SMALL });
    explore(Scope { starts: [2, 2], ..SMALL });
}

#[test]
#[ignore = "takes minutes: make model"]
fn an_old_disk_is_detected_in_every_order_within_each_scope() {
    println!("| scope | states | steps | depth | seconds |\n|---|---|---|---|---|");
    let both = Scope { starts: [3, 2], writes: [1, 1], losses: [1, 1], late: 0 };
    for (name, scope) in [
        (
            "a disk is put back twice",
            Scope { starts: [4, 1], writes: [3, 0], losses: [2, 0], ..SMALL },
        ),
        ("two writes and a late message", Scope { writes: [2, 0], late: 1, ..SMALL }),
        ("two late messages", Scope { late: 2, ..SMALL }),
        ("both nodes restart, and a message is late", Scope { starts: [3, 2], late: 1, ..SMALL }),
        ("both disks are put back", both),
        (
            "both disks are put back, and a message is late",
            Scope { starts: [2, 2], late: 1, ..both },
        ),
    ] {
        let began = Instant::now();
        let [states, steps, depth] = explore(scope);
        println!("| {name} | {states} | {steps} | {depth} | {} |", began.elapsed().as_secs());
    }
}
