//! Simulation runs: clients at all nodes, and a dozen random faults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use jeton_core::token::Nonce;
use tokio::time::{Instant, sleep};

use super::churn::{self, ChurnEvent};
use super::history::{ClientHistory, ResponseCounts};
use super::link::CLIENTS;
use super::network::NetworkFaults;
use super::random_faults::{FaultInjector, FaultKind, Role};
use super::seeds::{self, Faults, print_line};
use super::world::{LogRetention, World, simulate};
use super::{liveness, registry, sole_voter, spend};
use crate::size::IS_SHIPPED;
use crate::{Ledger as _, Note, Spend, StateVersion};

/// Small enough that a run takes several snapshots and that a lagging node needs one.
pub(super) const LOG_RETENTION: LogRetention = LogRetention { snapshot_every: 8_000, entries: 5 };

/// The number of faults in a run.
pub(super) const FAULTS: usize = 12;

/// How many kinds of faults a run has. A few kinds that occur often find more than all kinds that
/// occur once. Source: Groce et al., "Swarm Testing", ISSTA 2012.
const KINDS: usize = 6;

/// One of this many seeds gives a run of [`sole_voter`].
const SOLE_VOTER_EVERY: u64 = 10;

/// Of every ten seeds, these give a run of [`churn`].
const CHURN_SEEDS: [u64; 2] = [3, 7];

/// How many runs cover all cases.
const COVERING: usize = 1_000;

/// What happened in a run, to check that the runs cover all cases.
#[derive(Clone, Debug, Eq, PartialEq)]
struct Coverage {
    responses: ResponseCounts,
    hits: BTreeMap<(FaultKind, Role), usize>,
    /// Snapshot pieces that arrived, without the first of each snapshot.
    pieces: usize,
    /// Users whose last day of access was enforced.
    shut_out: usize,
    /// Whether all nodes were upgraded, so that new rules are in force.
    is_upgraded: bool,
    /// Whether the cluster had to grant while one node kept its faults.
    has_faulty_node: bool,
}

/// Returns the kinds of faults of one run.
fn random_kinds(world: &World) -> Vec<FaultKind> {
    let mut kinds: Vec<FaultKind> = Vec::new();
    while kinds.len() < KINDS {
        let kind = FaultKind::ALL[world.roll(FaultKind::ALL.len())];
        if !kinds.contains(&kind) && kinds.iter().all(|other| kind.can_meet(*other)) {
            kinds.push(kind);
        }
    }
    kinds
}

/// Runs clients and random faults on three voters and a learner. Of the faults, only those with
/// these numbers are injected.
async fn run(world: World, faults: &Faults) -> Coverage {
    if !IS_SHIPPED.get() {
        world.set_log_retention(LOG_RETENTION);
    }
    world.create_cluster(3).await;
    world.add_learner(4).await;
    let history = ClientHistory::default();
    let clients = (0..CLIENTS).map(|client| {
        let (history, world) = (history.clone(), world.clone());
        tokio::spawn(async move { history.run_client(&world, client).await })
    });
    let clients: Vec<_> = clients.collect();
    let administrator = tokio::spawn(registry::run_administrator(world.clone(), history.clone()));
    let mut injector = FaultInjector::new(&world, &history);
    let kinds = random_kinds(&world);
    for number in 0..FAULTS {
        sleep(Duration::from_millis(world.roll(2_000) as u64)).await;
        let kind = (!world.chance(20)).then(|| kinds[world.roll(kinds.len())]);
        match kind {
            _ if !faults.contains(&number) => {}
            None => injector.end_faults().await,
            Some(kind) => injector.inject(kind).await,
        }
    }
    let has_faulty_node = liveness::check_without_one(&world, &injector).await;
    injector.end_faults().await;
    liveness::check_healed(&world).await;
    history.end();
    join_all(clients).await.into_iter().for_each(|client| client.unwrap());
    let contractors = administrator.await.unwrap();
    world.last_late_message().await;
    let state = world.converged().await;
    history.check(&world, &state);
    for contractor in &contractors {
        contractor.check(&state);
    }
    check_non_members(&world).await;
    Coverage {
        responses: history.counts(),
        hits: injector.hits,
        pieces: world.pieces(),
        shut_out: contractors.iter().filter(|contractor| contractor.is_shut_out).count(),
        is_upgraded: state.version() > StateVersion::NEWEST,
        has_faulty_node,
    }
}

/// Checks that nodes that are not members are soon not ready.
pub(super) async fn check_non_members(world: &World) {
    let began = Instant::now();
    for node in world.non_members() {
        while world.read(node, |ledger| ledger.status().ready.is_ok()) == Some(true) {
            let waited = began.elapsed();
            assert!(waited < Duration::from_secs(15), "node {node} is ready but not a member");
            sleep(Duration::from_millis(100)).await;
        }
    }
}

#[test]
fn simulated_faults_never_add_uses_or_lose_grants() {
    let churn_events = Mutex::new(BTreeSet::new());
    let runs = seeds::run_seeds(30, FAULTS, |seed, faults| {
        if CHURN_SEEDS.contains(&(seed % 10)) {
            let events = simulate(seed, |world| churn::run(world, faults));
            churn_events.lock().unwrap().extend(events);
            return None;
        }
        if (seed + 1).is_multiple_of(SOLE_VOTER_EVERY) {
            simulate(seed, async |world| sole_voter::run(&world, faults).await);
            return None;
        }
        Some(simulate(seed, |world| run(world, faults)))
    });
    // A few runs may lack any of these by chance.
    if runs.len() < COVERING {
        return;
    }
    let churn_events = churn_events.into_inner().unwrap();
    assert_eq!(churn_events.len(), ChurnEvent::COUNT, "{churn_events:?}");
    let runs: Vec<_> = runs.into_iter().flatten().collect();
    let some = |count: &dyn Fn(&Coverage) -> usize| runs.iter().map(count).sum::<usize>() > 0;
    assert!(runs.iter().any(|run| run.responses.granted > 20));
    assert!(some(&|run| run.responses.revoked));
    assert!(some(&|run| run.responses.refused_as_revoked));
    assert!(some(&|run| run.responses.refused_as_denied));
    assert!(some(&|run| run.responses.refused_as_expired));
    assert!(some(&|run| run.responses.autologin_granted));
    assert!(some(&|run| run.pieces));
    assert!(some(&|run| run.shut_out));
    assert!(runs.iter().any(|run| run.is_upgraded));
    assert!(runs.iter().filter(|run| run.has_faulty_node).count() > runs.len() / 2);
    for kind in FaultKind::ALL {
        let hits =
            |run: &Coverage| Role::ALL.iter().filter_map(|role| run.hits.get(&(kind, *role))).sum();
        assert!(some(&hits), "{kind:?}");
    }
    check_hits(&runs);
}

/// Prints how often each fault of one node hit a node in each role, and checks that each did.
fn check_hits(runs: &[Coverage]) {
    print_line("| fault | leaders | followers | learners | non-members |");
    let mut missing = Vec::new();
    for kind in FaultKind::ALL.into_iter().filter(|kind| kind.hits_one_node()) {
        let mut line = format!("| {kind:?} |");
        for role in Role::ALL {
            let hits: usize = runs.iter().filter_map(|run| run.hits.get(&(kind, role))).sum();
            if hits == 0 {
                missing.push((kind, role));
            }
            line += &format!(" {hits} |");
        }
        print_line(&line);
    }
    assert!(missing.is_empty(), "no run had {missing:?}");
}

#[test]
fn with_the_shipped_sizes_random_faults_add_no_use_and_lose_no_grant() {
    IS_SHIPPED.set(true);
    let coverage = simulate(1, async |world| run(world, &(0..FAULTS).collect()).await);
    assert!(coverage.responses.granted > 0);
    assert!(coverage.shut_out > 0);
}

/// Random runs are too small to reach these sizes. This one exceeds the bytes of a message, a page
/// and a piece of a snapshot, and a segment of the log.
#[test]
fn with_the_shipped_sizes_nodes_catch_up_by_a_long_log_and_by_a_large_snapshot() {
    const BATCHES: u32 = 9;
    const BATCH_LEN: u32 = 1_000;
    let link = |number: u32| {
        let mut spend = spend(0, 1, number);
        spend.token.nonce = Nonce(u128::from(number).to_le_bytes());
        spend
    };
    IS_SHIPPED.set(true);
    simulate(1, async |world| {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let (ledger, lagging) = (world.node(leader), 1 + leader % 3);
        world.crash(lagging).await;
        let note = Note::new("\u{1f511}".repeat(Note::LEN_MAX * 2 / 3)).unwrap();
        for batch in 0..BATCHES {
            let links = || (batch * BATCH_LEN..(batch + 1) * BATCH_LEN).map(link);
            let records = links().map(|link| ledger.record(link.record(), note.clone()));
            join_all(records).await.into_iter().for_each(Result::unwrap);
            let grants = join_all(links().step_by(3).map(|link| ledger.spend(link))).await;
            assert!(grants.iter().all(|grant| matches!(grant, Ok(Ok(_)))));
        }
        world.start(lagging).await;
        world.converged().await;
        assert_eq!(world.pieces(), 0, "the log was too short");

        ledger.compact().await.unwrap();
        // Without a delay, no time would pass while pieces are sent.
        world.set_network_faults(NetworkFaults { delay_max_ms: 20, ..NetworkFaults::default() });
        let watched = world.clone();
        tokio::spawn(async move {
            // The snapshot has some 20 pieces.
            while watched.pieces() < 60 {
                sleep(Duration::from_millis(10)).await;
            }
            panic!("the snapshot is sent again and again");
        });
        let learner = world.add_learner(4).await;
        world.converged().await;
        assert!(world.pieces() > 0, "the snapshot had one piece");
        for (number, is_granted) in [(0, false), (1, true)] {
            let again = Spend { request_id: link(u32::MAX).request_id, ..link(number) };
            assert_eq!(learner.spend(again).await.unwrap().is_ok(), is_granted);
        }
    });
}

#[test]
fn a_seed_always_gives_the_same_run() {
    let outcome = |seed| {
        simulate(seed, |world| async move {
            let began = Instant::now();
            let coverage = run(world.clone(), &(0..FAULTS).collect()).await;
            let node = world.node(1);
            (coverage, began.elapsed(), node.status().applied, node.status().leader)
        })
    };
    assert_eq!(outcome(5), outcome(5));
    assert_ne!(outcome(5), outcome(6));
}
