//! All paths of the protocol among three nodes, within the bounds of a [`Scope`].

use std::collections::BTreeSet;
use std::thread::available_parallelism;
use std::time::Instant;

use stateright::{Checker, HasDiscoveries, Model, Property};

use super::{Action, Log, Protocol, Rule};
use crate::NodeId;
use crate::raft::store::Voters;

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

#[derive(Clone, Copy, Debug)]
struct Scope {
    /// The sets of voters that there may be; the cluster begins with the first.
    voters: &'static [&'static [u64]],
    /// The node that may be the candidate in each term.
    candidates: &'static [u64],
    /// How many entries all leaders may write.
    entries: usize,
    restarts: bool,
    ignored: Option<Rule>,
}

impl Scope {
    fn sets(&self) -> impl Iterator<Item = BTreeSet<NodeId>> {
        self.voters.iter().map(|ids| ids.iter().copied().map(NodeId).collect())
    }

    /// Returns all changes of the voters in a log, also those that a rule forbids.
    fn changes(&self, log: &Log) -> Vec<Voters> {
        let Some((old, _)) = log.voters().filter(|_| self.voters.len() > 1) else {
            return Vec::new();
        };
        let joint = self.sets().filter(|new| *new != old[0]).map(|new| vec![old[0].clone(), new]);
        joint.chain(self.sets().map(|new| vec![new])).filter(|new| new != old).collect()
    }
}

impl Model for Scope {
    type State = Protocol;
    type Action = (NodeId, Action);

    fn init_states(&self) -> Vec<Protocol> {
        let (mut log, first) = (Log::EMPTY, (0, NODES[0]));
        log.grow(first, 1, Some(self.sets().take(1).collect()));
        let mut protocol = Protocol { ignored: self.ignored, ..Protocol::founded(NODES[0], log) };
        let founder = protocol.node(NODES[0]).clone();
        // The others have just joined.
        let node = |id: NodeId| self.voters[0].contains(&id.0).then(|| founder.clone());
        protocol.nodes = NODES.map(|id| (id, node(id).unwrap_or_default())).into();
        vec![protocol]
    }

    fn actions(&self, protocol: &Protocol, all: &mut Vec<Self::Action>) {
        let written = protocol.ballots.iter().skip(1).map(|(ballot, one)| {
            (1..=one.log.len()).filter(|len| one.log.ballot_at(*len) == Some(*ballot)).count()
        });
        let may_write = written.sum::<usize>() < self.entries;
        for (id, node) in &protocol.nodes {
            let mut actions = vec![Action::Lead];
            let terms = (1..).zip(self.candidates).filter(|(_, candidate)| **candidate == id.0);
            let terms = terms.filter(|(term, _)| !protocol.ballots.contains_key(&(*term, *id)));
            actions.extend(terms.map(|(term, _)| Action::Stand(term)));
            if may_write && node.ballot.1 == *id {
                let changes = self.changes(&node.log).into_iter().map(Some);
                actions.extend(changes.chain([None]).map(Action::Write));
            }
            for (ballot, one) in &protocol.ballots {
                actions.push(Action::Hear(*ballot));
                let own =
                    (1..=one.log.len()).filter(|len| one.log.ballot_at(*len) == Some(*ballot));
                actions
                    .extend(own.filter(|_| self.restarts).map(|len| Action::Restart(*ballot, len)));
            }
            actions.extend(self.restarts.then_some(Action::Restart(node.ballot, 0)));
            let sent = protocol.leader_of(node).map_or(0, Log::len);
            actions.extend((1..=sent).map(Action::Accept));
            actions.extend((0..node.log.len()).map(Action::Truncate));
            actions.extend((1..=node.log.len()).map(Action::Acknowledge));
            all.extend(actions.into_iter().map(|action| (*id, action)));
        }
    }

    fn next_state(&self, protocol: &Protocol, (id, action): Self::Action) -> Option<Protocol> {
        let mut next = protocol.clone();
        next.step(id, &action).ok()?;
        // Forgets the votes that can have no effect, so that equal futures are equal states.
        for (ballot, one) in &mut next.ballots {
            if next.nodes[&ballot.1].ballot > *ballot && self.ignored != Some(Rule::BallotsGrow) {
                one.votes.clear();
            }
        }
        (next != *protocol).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("no committed entry is lost", |_, protocol: &Protocol| {
            !protocol.ballots.keys().any(|ballot| protocol.loses_entries(*ballot))
        })]
    }
}

const TWO_LEADERS: Scope =
    Scope { voters: &[&[1, 2, 3]], candidates: &[1, 2], entries: 1, restarts: true, ignored: None };

const FEWER_VOTERS: Scope = Scope { voters: &[&[1, 2, 3], &[1]], entries: 2, ..TWO_LEADERS };

/// The Raft paper, figure 8.
const ALTERNATING: Scope =
    Scope { candidates: &[1, 2, 1, 2], entries: 2, restarts: false, ..TWO_LEADERS };

const SCOPES: [(&str, Scope); 7] = [
    ("two leaders, four entries", Scope { entries: 4, ..TWO_LEADERS }),
    ("one voter becomes three", Scope { voters: &[&[1], &[1, 2, 3]], entries: 3, ..TWO_LEADERS }),
    ("three voters become one", Scope { entries: 3, ..FEWER_VOTERS }),
    ("a voter is replaced", Scope { voters: &[&[1, 2], &[2, 3]], entries: 3, ..TWO_LEADERS }),
    ("a leader that returns", Scope { candidates: &[1, 2, 1], entries: 2, ..TWO_LEADERS }),
    ("three leaders", Scope { candidates: &[1, 2, 3], entries: 2, ..TWO_LEADERS }),
    ("two leaders in turns, without restarts", ALTERNATING),
];

/// Each rule, and a scope in which it is needed.
const RULES: [(Rule, Scope); 11] = [
    (Rule::BallotsGrow, TWO_LEADERS),
    (Rule::NoVoteForAnOlderLog, TWO_LEADERS),
    (Rule::OnlyACandidateWins, Scope { entries: 2, ..TWO_LEADERS }),
    (Rule::AMajorityElects, TWO_LEADERS),
    (Rule::OnlyALeaderWrites, Scope { entries: 2, ..TWO_LEADERS }),
    (Rule::OnlyALeaderIsFollowed, Scope { candidates: &[1, 2, 2], ..TWO_LEADERS }),
    (Rule::CommonEntriesStay, TWO_LEADERS),
    (Rule::CountedEntriesStay, TWO_LEADERS),
    (Rule::OnlyOwnEntriesCount, ALTERNATING),
    (Rule::VotersChangeJointly, FEWER_VOTERS),
    (Rule::OneChangeAtATime, FEWER_VOTERS),
];

/// Explores all states of a scope, or those up to the first loss of an entry.
fn explore(scope: Scope) -> impl Checker<Scope> {
    let checker = scope.checker().threads(available_parallelism().unwrap().get());
    checker.finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join()
}

#[test]
fn the_rules_keep_all_committed_entries_of_two_leaders() {
    explore(Scope { entries: 2, ..TWO_LEADERS }).assert_properties();
}

#[test]
#[ignore = "takes minutes: make model"]
fn the_rules_keep_all_committed_entries_in_each_scope() {
    println!("| scope | states | steps | depth | seconds |\n|---|---|---|---|---|");
    for (name, scope) in SCOPES {
        let (began, found) = (Instant::now(), explore(scope));
        let (states, steps) = (found.unique_state_count(), found.state_count());
        let (depth, seconds) = (found.max_depth(), began.elapsed().as_secs());
        println!("| {name} | {states} | {steps} | {depth} | {seconds} |");
        found.assert_properties();
    }
}

#[test]
#[ignore = "is fast only if it is optimized: make model"]
fn each_rule_is_needed() {
    for (rule, scope) in RULES {
        let found = explore(Scope { ignored: Some(rule), ..scope });
        let path = found.discoveries().into_values().next();
        let actions = path.unwrap_or_else(|| panic!("{rule:?} is not needed")).into_actions();
        println!("without {rule:?}, an entry is lost after {} states:", found.unique_state_count());
        actions.iter().for_each(|(id, action)| println!("    node {}: {action:?}", id.0));
    }
}
