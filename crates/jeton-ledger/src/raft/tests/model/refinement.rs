//! Checks that the model and the [`Protocol`] describe the same Raft: each step of the model is
//! replayed as steps of the protocol, which must allow them and arrive at the same logs.
//!
//! Real nodes are replayed in the same way ([`trace`](crate::raft::tests::trace)). A disk
//! that is put back is left out, because the model also takes back a vote that no node has heard of.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use stateright::{Checker, HasDiscoveries, Model, Property};

use super::cluster::{Cluster, Node, candidate, members, term};
use super::log::{Command, Log};
use super::{Action, FAULTS, Fault, NEW_VOTERS, ONE_REQUEST, REPEATS, SNAPSHOTS, Scope};
use crate::NodeId;
use crate::raft::store::Voters;
use crate::raft::tests::protocol::{self, Action as Step, Ballot, Protocol, Rule};

/// The ballot of the first entry, which names the voters. The logs of the model leave it out.
const FOUNDING: Ballot = (0, NodeId(1));

struct Refinement(Scope);

/// A state of the model, and the state of the protocol after the first path that has reached it.
#[derive(Clone, Debug, PartialEq)]
struct Pair {
    cluster: Cluster,
    protocol: Result<Protocol, Rule>,
}

impl Hash for Pair {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.cluster, self.agrees()).hash(hasher);
    }
}

impl Pair {
    /// Returns `true` if each node has the same ballot and log in both, and the protocol has
    /// committed all that the model has.
    fn agrees(&self) -> bool {
        let Ok(protocol) = &self.protocol else { return false };
        let has_same = |(number, node): (u8, &Node)| {
            let same = protocol.node(id(number));
            let ballots = (2..=same.log.len()).map(|len| same.log.ballot_at(len).unwrap());
            same.ballot == ballot(node.ballot)
                && ballots.eq(node.log.entries().map(|entry| ballot(entry.ballot)))
        };
        let (of, len) = last(self.cluster.committed);
        (0..).zip(&self.cluster.nodes).all(has_same) && protocol.is_committed(of, len)
    }
}

impl Model for Refinement {
    type State = Pair;
    type Action = Action;

    fn init_states(&self) -> Vec<Pair> {
        let voters = if self.0.begins_alone { nodes(1) } else { nodes(self.0.nodes) };
        let mut log = protocol::Log::EMPTY;
        log.grow(FOUNDING, 1, Some(vec![voters]));
        let mut protocol = Protocol::founded(FOUNDING.1, log);
        for joined in [1, 2].map(id) {
            protocol.step(joined, &Step::Hear(FOUNDING)).unwrap();
            protocol.step(joined, &Step::Accept(1)).unwrap();
        }
        vec![Pair { cluster: Cluster::default(), protocol: Ok(protocol) }]
    }

    fn actions(&self, pair: &Pair, actions: &mut Vec<Action>) {
        pair.cluster.actions(&self.0, actions);
    }

    fn next_state(&self, pair: &Pair, action: Action) -> Option<Pair> {
        let cluster = pair.cluster.step(&self.0, action)?;
        let mut protocol = pair.protocol.clone().ok()?;
        let steps = steps(&pair.cluster, action, &cluster);
        let made = steps.iter().try_for_each(|(node, step)| protocol.step(id(*node), step));
        Some(Pair { cluster, protocol: made.map(|()| protocol) })
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("the protocol agrees", |_, pair: &Pair| pair.agrees())]
    }
}

/// Returns the steps of the protocol that one step of the model stands for.
fn steps(before: &Cluster, action: Action, after: &Cluster) -> Vec<(u8, Step)> {
    let now = |node: u8| after.nodes[usize::from(node)];
    let synced = |node| (node, Step::Acknowledge(u64::from(now(node).synced) + 1));
    match action {
        Action::Elect { node, voters } => {
            let own = ballot(now(node).ballot);
            let votes = members(voters).map(|voter| (voter, Step::Hear(own)));
            let lead = [Step::Lead, Step::Write(None)].map(|step| (node, step));
            let lead = lead.into_iter().filter(|_| now(node).is_leader);
            [(node, Step::Stand(own.0))].into_iter().chain(votes).chain(lead).collect()
        }
        Action::Write { node, command } => vec![(node, Step::Write(voters(command)))],
        Action::Receive { node, ballot: sender, entries }
        | Action::InstallSnapshot { node, ballot: sender, entries } => {
            let is_new = before.nodes[usize::from(node)].ballot != sender;
            let hear = is_new.then_some((node, Step::Hear(ballot(sender))));
            let accept = (node, Step::Accept(u64::from(entries) + 1));
            hear.into_iter().chain([accept, synced(node)]).collect()
        }
        Action::Sync { node } | Action::TakeSnapshot { node, .. } => vec![synced(node)],
        Action::Crash { node, .. } => {
            let (of, len) = last(now(node).log);
            vec![(node, Step::Restart(of, len))]
        }
        // The protocol commits as soon as it may, and has no time.
        Action::Commit { .. } | Action::PassTime | Action::SetClock { .. } => Vec::new(),
        Action::CopyDisk { .. } | Action::PutDiskBack => unreachable!("no such scope is replayed"),
    }
}

fn id(node: u8) -> NodeId {
    NodeId(u64::from(node) + 1)
}

fn nodes(count: u8) -> BTreeSet<NodeId> {
    (0..count).map(id).collect()
}

fn ballot(number: u8) -> Ballot {
    if number == 0 { FOUNDING } else { (term(number).into(), id(candidate(number))) }
}

/// Returns the ballot of the last entry, and the length of the log in the protocol.
fn last(log: Log) -> (Ballot, u64) {
    let (of, len) = log.last();
    (ballot(of), u64::from(len) + 1)
}

fn voters(command: Command) -> Option<Voters> {
    let joint = (command == Command::Joint).then(|| vec![nodes(1), nodes(3)]);
    joint.or_else(|| (command == Command::Uniform).then(|| vec![nodes(3)]))
}

/// Returns how many states there are, and the shortest path that the protocol does not agree with.
fn replay(scope: Scope) -> (usize, Option<Vec<Action>>) {
    let checker = Refinement(scope).checker().finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.threads(super::threads(&scope)).spawn_bfs().join();
    let path = checker.discoveries().into_values().next();
    (checker.unique_state_count(), path.map(stateright::Path::into_actions))
}

#[test]
fn each_step_of_a_small_model_is_a_path_of_the_protocol() {
    for scope in [ONE_REQUEST, NEW_VOTERS, SNAPSHOTS] {
        assert_eq!(replay(Scope { terms: 1, ..scope }).1, None, "{}", scope.name);
    }
}

#[test]
#[ignore = "takes minutes: make model"]
fn each_step_of_the_model_is_a_path_of_the_protocol() {
    println!("| scope | states |\n|---|---|");
    let changes = Scope { commands: &[Command::Joint, Command::Uniform], ..NEW_VOTERS };
    for scope in [REPEATS, changes] {
        let (states, path) = replay(scope);
        println!("| {} | {states} |", scope.name);
        assert_eq!(path, None);
    }
}

#[test]
#[ignore = "is fast only if it is optimized: make model"]
fn the_protocol_finds_each_fault_of_raft_in_the_model() {
    let is_of_raft = |(fault, _): &(Fault, Scope)| *fault != Fault::RequestsForgotten;
    for (fault, scope) in FAULTS.into_iter().take_while(is_of_raft) {
        let (_, path) = replay(Scope { fault: Some(fault), ..scope });
        assert!(path.is_some(), "{fault:?} is not found");
    }
}
