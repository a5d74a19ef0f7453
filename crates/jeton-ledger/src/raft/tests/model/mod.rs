//! A model of the ledger that is explored to the end: all orders of elections, messages, power
//! failures and requests, within the bounds of a [`Scope`].
//!
//! | file | what it holds |
//! |---|---|
//! | `cluster` | a small Raft: the state, and each step that it can make |
//! | `log` | the logs of that Raft |
//! | `refinement` | the check that this Raft is that of the [`protocol`](super::protocol) |
//! | `verdicts` | what a log means, by jeton's own [`State`](crate::State) |
//!
//! The model uses the real state machine, the real timestamps and the real check for old disks. Its
//! Raft is written from the paper (Ongaro and Ousterhout, "In Search of an Understandable Consensus
//! Algorithm", 2014), with joint voters and with leaders that send before they sync, as openraft
//! does. Whether openraft keeps to the same rules is what the simulation checks.

mod cluster;
mod log;
mod refinement;
mod verdicts;

use std::fmt;
use std::thread::available_parallelism;
use std::time::Instant;

use stateright::{Checker, HasDiscoveries, Model, Property};

use cluster::{Cluster, NodeSet};
use log::Command;

/// The highest number of nodes.
const NODES: usize = 3;

/// The bounds within which the model is explored.
#[derive(Clone, Copy, Debug)]
struct Scope {
    name: &'static str,
    nodes: u8,
    /// Whether the first node is the only voter at first.
    begins_alone: bool,
    /// How many terms may begin.
    terms: u8,
    /// What the leaders may write.
    commands: &'static [Command],
    /// How often each request may be written.
    copies: u8,
    /// How many power failures there may be.
    crashes: u8,
    /// How many of the [`MOMENTS`](verdicts::MOMENTS) are reached.
    moments: u8,
    /// Whether one clock may be days ahead.
    sets_clock: bool,
    /// Whether one disk may be put back to an earlier copy.
    copies_disk: bool,
    /// Whether one leader may take a snapshot and send it.
    sends_snapshot: bool,
    fault: Option<Fault>,
}

/// One step of the model.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    /// A node begins a new term, and others vote for it.
    Elect { node: u8, voters: NodeSet },
    /// A leader writes a command to its log, and sends it.
    Write { node: u8, command: Command },
    /// A node receives the first entries of the log of a ballot's leader.
    Receive { node: u8, ballot: u8, entries: u8 },
    /// A leader takes a snapshot of its first entries, and sends it.
    TakeSnapshot { node: u8, entries: u8 },
    /// A node installs that snapshot.
    InstallSnapshot { node: u8, ballot: u8, entries: u8 },
    /// A node syncs its log.
    Sync { node: u8 },
    /// A leader considers committed what a majority has acknowledged.
    Commit { node: u8 },
    /// A node loses its power, keeps this many entries, and starts again.
    Crash { node: u8, entries: u8 },
    /// The next moment comes.
    PassTime,
    /// The clock of a node is set days ahead.
    SetClock { node: u8 },
    /// A copy of a node's disk is made.
    CopyDisk { node: u8 },
    /// The node starts from that copy.
    PutDiskBack,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Elect { node, voters } => {
                let others: Vec<_> = cluster::members(voters).map(|one| one + 1).collect();
                write!(f, "node {} asks for votes, and gets them from {others:?}", node + 1)
            }
            Self::Write { node, command } => write!(f, "node {} writes {command:?}", node + 1),
            Self::Receive { node, ballot, entries } => {
                let leader = cluster::candidate(ballot) + 1;
                write!(f, "node {} receives {entries} entries of node {leader}", node + 1)
            }
            Self::TakeSnapshot { node, entries } => {
                write!(f, "node {} sends a snapshot of {entries} entries", node + 1)
            }
            Self::InstallSnapshot { node, .. } => {
                write!(f, "node {} installs the snapshot", node + 1)
            }
            Self::Sync { node } => write!(f, "node {} syncs its log", node + 1),
            Self::Commit { node } => write!(f, "node {} commits", node + 1),
            Self::Crash { node, entries } => {
                write!(
                    f,
                    "node {} restarts after a power failure, with {entries} entries",
                    node + 1
                )
            }
            Self::PassTime => f.write_str("time passes"),
            Self::SetClock { node } => write!(f, "the clock of node {} is set ahead", node + 1),
            Self::CopyDisk { node } => write!(f, "the disk of node {} is copied", node + 1),
            Self::PutDiskBack => f.write_str("the copy is put back, and the node starts"),
        }
    }
}

/// A rule that the nodes of a model do not keep, to check that the model finds it.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
enum Fault {
    /// A node acknowledges what it has not synced.
    UnsyncedEntries,
    /// A node forgets its vote when it restarts.
    VolatileVotes,
    /// A node votes although it has voted for a later ballot, or for this one.
    OldBallots,
    /// A node votes for a candidate whose log is older than its own.
    ShortLogs,
    /// A leader that has restarted continues its term.
    RestoredLeaders,
    /// A leader that has voted for another goes on.
    OldLeaders,
    /// A leader commits entries of older terms by counting them.
    OldTerms,
    /// A node accepts the messages of a leader after it has voted for a later one.
    OldMessages,
    /// A message with few entries truncates the log.
    ShortMessages,
    /// New voters count before the old ones have agreed.
    NoJointVoters,
    /// A snapshot also replaces the entries after it.
    TruncatingSnapshots,
    /// A snapshot has entries that are not committed.
    EarlySnapshots,
    /// A repeated request is a new one.
    RequestsForgotten,
    /// A request is accepted however late it arrives.
    LateRequests,
    /// The others accept a node whose disk was put back.
    OldDisks,
    /// The leader's clock is never doubted.
    LeadersClock,
}

impl Model for Scope {
    type State = Cluster;
    type Action = Action;

    fn init_states(&self) -> Vec<Cluster> {
        vec![Cluster::default()]
    }

    fn actions(&self, cluster: &Cluster, actions: &mut Vec<Action>) {
        cluster.actions(self, actions);
    }

    fn next_state(&self, cluster: &Cluster, action: Action) -> Option<Cluster> {
        cluster.step(self, action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("all leaders commit one log", |_, cluster: &Cluster| {
                !cluster.is_broken && !cluster.contradicts_snapshot()
            }),
            Property::always(
                "the verdicts keep their promises",
                |scope: &Self, cluster: &Cluster| {
                    verdicts::broken_promise(cluster.committed, scope).is_none()
                },
            ),
            Property::always(
                "one wrong clock does not set the time",
                |scope: &Self, cluster: &Cluster| scope.nodes == 1 || !cluster.is_ahead(),
            ),
            Property::always(
                "no use is lost, and requests are answered, once the faults end",
                |scope: &Self, cluster: &Cluster| cluster.is_broken || cluster.recovers(scope),
            ),
        ]
    }
}

/// Three voters, and two requests for the one use of a link.
const THREE_NODES: Scope = Scope {
    name: "two requests for the last use",
    nodes: 3,
    begins_alone: false,
    terms: 2,
    commands: &[Command::Spend(0), Command::Spend(1)],
    copies: 1,
    crashes: 1,
    moments: 1,
    sets_clock: false,
    copies_disk: false,
    sends_snapshot: false,
    fault: None,
};

const ONE_REQUEST: Scope = Scope { commands: &[Command::Spend(0)], ..THREE_NODES };

const CLOCKS: Scope = Scope {
    name: "a clock that is days ahead, until the link and its counter are forgotten",
    moments: 4,
    sets_clock: true,
    ..ONE_REQUEST
};

const OLD_DISK: Scope = Scope {
    name: "a disk that is put back to a copy",
    copies_disk: true,
    crashes: 0,
    ..ONE_REQUEST
};

const REPEATS: Scope =
    Scope { name: "a request that is repeated, late or twice", copies: 2, ..ONE_REQUEST };

const LATE_REPEATS: Scope = Scope {
    name: "a request that is repeated until its verdict is forgotten",
    moments: 2,
    ..REPEATS
};

const NEW_VOTERS: Scope = Scope {
    name: "one voter becomes three",
    begins_alone: true,
    commands: &[Command::Spend(0), Command::Spend(1), Command::Joint, Command::Uniform],
    ..THREE_NODES
};

const THREE_TERMS: Scope = Scope { name: "three terms", terms: 3, ..ONE_REQUEST };

const SNAPSHOTS: Scope =
    Scope { name: "a snapshot that arrives at any time", sends_snapshot: true, ..ONE_REQUEST };

const SCOPES: [Scope; 12] = [
    Scope {
        name: "one node, and requests that are repeated",
        nodes: 1,
        copies: 2,
        crashes: 2,
        ..THREE_NODES
    },
    Scope {
        name: "one node, whose time is set back after its clock was ahead",
        nodes: 1,
        commands: &[Command::Spend(0), Command::Spend(1), Command::SetTimeBack],
        ..CLOCKS
    },
    THREE_NODES,
    THREE_TERMS,
    Scope { name: "two requests in three terms", terms: 3, crashes: 0, ..THREE_NODES },
    REPEATS,
    LATE_REPEATS,
    Scope {
        name: "a link that is revoked",
        commands: &[Command::Spend(0), Command::Revoke],
        ..THREE_NODES
    },
    NEW_VOTERS,
    CLOCKS,
    OLD_DISK,
    SNAPSHOTS,
];

/// Each fault, and a scope in which it is found.
const FAULTS: [(Fault, Scope); 16] = [
    (Fault::UnsyncedEntries, ONE_REQUEST),
    (Fault::VolatileVotes, ONE_REQUEST),
    (Fault::OldBallots, ONE_REQUEST),
    (Fault::ShortLogs, ONE_REQUEST),
    (Fault::RestoredLeaders, ONE_REQUEST),
    (Fault::OldLeaders, ONE_REQUEST),
    (Fault::OldTerms, THREE_TERMS),
    (Fault::OldMessages, ONE_REQUEST),
    (Fault::ShortMessages, ONE_REQUEST),
    (Fault::NoJointVoters, NEW_VOTERS),
    (Fault::TruncatingSnapshots, SNAPSHOTS),
    (Fault::RequestsForgotten, REPEATS),
    (Fault::EarlySnapshots, SNAPSHOTS),
    (Fault::LateRequests, LATE_REPEATS),
    (Fault::OldDisks, OLD_DISK),
    (Fault::LeadersClock, CLOCKS),
];

/// What an exploration has found.
struct Exploration {
    states: usize,
    steps: usize,
    depth: usize,
    /// A promise that does not hold, and the shortest way to break it.
    broken: Option<(&'static str, Vec<Action>)>,
}

/// One thread explores in order, so it finds the shortest way to a fault.
fn threads(scope: &Scope) -> usize {
    if scope.fault.is_some() { 1 } else { available_parallelism().unwrap().get() }
}

/// Explores all states within a scope, or those up to the first broken promise.
fn explore(scope: Scope) -> Exploration {
    let checker = scope.checker().threads(threads(&scope)).finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    let discoveries = checker.discoveries().into_iter();
    Exploration {
        states: checker.unique_state_count(),
        steps: checker.state_count(),
        depth: checker.max_depth(),
        broken: discoveries.map(|(name, path)| (name, path.into_actions())).next(),
    }
}

#[test]
fn a_small_cluster_keeps_all_promises() {
    for scope in SCOPES {
        let found = explore(Scope { terms: 1, crashes: 0, ..scope });
        assert_eq!(found.broken, None, "{}", scope.name);
        assert!(found.states > 30, "{}: {} states", scope.name, found.states);
    }
}

#[test]
#[ignore = "takes minutes: make model"]
fn every_scope_keeps_all_promises() {
    println!("| scope | states | steps | depth | seconds |\n|---|---|---|---|---|");
    let mut all = 0;
    for scope in SCOPES {
        let began = Instant::now();
        let Exploration { states, steps, depth, broken } = explore(scope);
        let seconds = began.elapsed().as_secs();
        println!("| {} | {states} | {steps} | {depth} | {seconds} |", scope.name);
        assert_eq!(broken, None);
        all += states;
    }
    println!("| all | {all} |  |  |  |");
}

#[test]
#[ignore = "is fast only if it is optimized: make model"]
fn finds_each_fault() {
    for (fault, scope) in FAULTS {
        let found = explore(Scope { fault: Some(fault), ..scope });
        let (promise, actions) = found.broken.unwrap_or_else(|| panic!("{fault:?} is not found"));
        println!("{fault:?}: it is not true that {promise}, after {} states:", found.states);
        actions.iter().for_each(|action| println!("    {action}"));
    }
}
