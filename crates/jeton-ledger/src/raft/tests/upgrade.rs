//! Upgrades to a version of jeton with a higher state version and another message format.

use std::assert_matches;
use std::ops::RangeInclusive;
use std::time::Duration;

use openraft::RaftSnapshotBuilder as _;
use openraft::storage::RaftStateMachine as _;
use tokio::time::sleep;

use super::super::{MESSAGE_FORMAT, MESSAGE_FORMATS};
use super::world::{World, simulate};
use super::{nodes, spend, *};
use crate::{
    Command, DownloadRule, Entry, MemberTraits, Membership as _, MembershipError, Unavailable,
    Unready,
};

/// What a jeton supports: the highest state version, and the message formats.
type Jeton = (StateVersion, RangeInclusive<u16>);

/// Returns the present jeton, and a later one.
fn old_and_new() -> [Jeton; 2] {
    let old = (StateVersion::NEWEST, MESSAGE_FORMAT..=MESSAGE_FORMAT);
    [old, later_jeton()]
}

pub(super) fn later_jeton() -> Jeton {
    (StateVersion::NEWEST.next(), MESSAGE_FORMAT..=MESSAGE_FORMAT + 1)
}

pub(super) async fn restart_with(world: &World, node: u64, jeton: &Jeton) {
    world.stop(node).await;
    world.install(node, jeton.clone());
    world.start(node).await;
}

/// Spends one use at each of the voters 1, 2 and 3.
async fn spend_everywhere(world: &World, request: &mut u32) {
    for node in 1..=3 {
        *request += 1;
        let grant = world.node(node).spend(spend(1, 1_000, *request)).await;
        assert_eq!(grant.unwrap().unwrap().used(), *request, "at node {node}");
    }
}

#[test]
fn a_rolling_upgrade_serves_throughout_and_raises_the_state_version_at_its_end() {
    for seed in 0..10 {
        simulate(seed, |world| async move {
            let [old, new] = old_and_new();
            world.create_cluster(3).await;
            world.add_learner(4).await;
            let mut request = 0;
            for node in 1..=4 {
                assert_eq!(world.converged().await.version(), old.0, "{} upgraded", node - 1);
                restart_with(&world, node, &new).await;
                spend_everywhere(&world, &mut request).await;
                sleep(Duration::from_secs(5)).await;
            }
            assert_eq!(world.converged().await.version(), new.0);
            assert_eq!(world.node(1).peers.formats.of(NodeId(2)), *new.1.end());
        });
    }
}

#[test]
fn a_member_that_is_down_keeps_the_state_version_until_it_is_removed() {
    simulate(1, |world| async move {
        let [old, new] = old_and_new();
        world.create_cluster(3).await;
        world.add_learner(4).await;
        world.crash(4).await;
        for node in 1..=3 {
            restart_with(&world, node, &new).await;
            world.leader().await;
        }
        sleep(Duration::from_secs(30)).await;
        assert_eq!(world.converged().await.version(), old.0);
        world.node(1).remove(nodes([4])).await.unwrap();
        sleep(Duration::from_secs(1)).await;
        assert_eq!(world.converged().await.version(), new.0);
    });
}

#[test]
fn a_node_that_returns_to_an_older_version_is_refused_and_says_why() {
    simulate(2, |world| async move {
        let [old, new] = old_and_new();
        world.create_cluster(3).await;
        world.add_learner(4).await;
        for node in 2..=4 {
            restart_with(&world, node, &new).await;
        }
        world.converged().await;
        world.node(2).transfer_leader(Some(NodeId(2))).await.unwrap();
        wait_secs(2).await;
        // The leader has just heard what node 4 supports, so the log of that node lacks the upgrade.
        world.stop(4).await;
        restart_with(&world, 1, &new).await;
        wait_secs(2).await;
        assert_eq!(world.converged().await.version(), new.0);

        world.install(4, old.clone());
        world.start(4).await;
        wait_secs(5).await;
        let why = world.node(4).status().ready.unwrap_err().to_string();
        let expected = format!("supports state versions up to {}: install", old.0);
        assert!(why.contains(&expected), "{why}");
        assert!(world.node(4).spend(spend(1, 9, 1)).await.is_err());
        assert_eq!(world.node(1).spend(spend(1, 9, 2)).await.unwrap().unwrap().used(), 1);

        // A node whose log has it does not start.
        world.stop(3).await;
        world.install(3, old);
        let refused = world.try_start(3).await.unwrap_err();
        assert_matches!(refused, OpenError::StateVersion(_));

        for node in [3, 4] {
            restart_with(&world, node, &new).await;
        }
        assert_eq!(world.converged().await.version(), new.0);
    });
}

/// Starts the sole voter 1, with a ledger of the last state version that is too old to serve.
async fn create_old_ledger(world: &World) {
    world.add_machine(1);
    world.install(1, (StateVersion::NODES, MESSAGE_FORMATS));
    world.start(1).await.bootstrap().await.unwrap();
}

#[test]
fn a_cluster_with_an_old_state_version_names_the_missing_member_and_serves_once_it_is_removed() {
    simulate(1, |world| async move {
        create_old_ledger(&world).await;
        for node in [2, 3] {
            world.add_learner(node).await;
        }
        wait_secs(2).await;
        world.crash(3).await;
        restart_with(&world, 1, &(StateVersion::NEWEST, MESSAGE_FORMATS)).await;
        wait_secs(15).await;

        let unready = Unready::OldStateVersion(vec![NodeId(3)]);
        let refusal = LedgerError::Unavailable(Unavailable::Unready(unready.clone()));
        for ledger in [world.node(1), world.node(2)] {
            let spend = spend(1, 9, 1);
            assert_eq!(ledger.status().ready, Err(unready.clone()));
            assert_eq!(ledger.standing(&token_of(&spend)).unwrap_err(), refusal);
            assert_eq!(ledger.permit(spend.user.clone(), true).await.unwrap_err(), refusal);
            assert_eq!(ledger.spend(spend).await.unwrap_err(), refusal);
            let admitted = ledger.admit(NodeId(4), "node-4".into(), MemberTraits::UNKNOWN).await;
            assert_eq!(admitted, Err(MembershipError::OldMember));
            assert_eq!(ledger.members().await.members.len(), 3);
        }

        world.node(2).remove(nodes([3])).await.unwrap();
        assert_eq!(world.converged().await.version(), StateVersion::NEWEST);
        assert_eq!(world.node(2).spend(spend(1, 9, 1)).await.unwrap().unwrap().used(), 1);
    });
}

#[test]
fn a_lone_node_with_an_old_state_version_upgrades_it_and_serves() {
    simulate(1, |world| async move {
        create_old_ledger(&world).await;
        restart_with(&world, 1, &(StateVersion::NEWEST, MESSAGE_FORMATS)).await;
        assert_eq!(world.converged().await.version(), StateVersion::NEWEST);
        assert_eq!(world.node(1).spend(spend(1, 9, 1)).await.unwrap().unwrap().used(), 1);
    });
}

/// Its refusal would blame members that are up to date.
#[test]
fn a_node_that_has_not_applied_its_log_does_not_take_the_cluster_for_an_older_one() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let node = 1 + world.leader().await % 3;
        world.crash(node).await;
        let ledger = world.start(node).await;
        assert_eq!(ledger.applied.version(), StateVersion::FIRST);
        let Spend { user, token, .. } = spend(1, 9, 1);
        let rule = DownloadRule::Token(token.nonce);
        for answer in [ledger.permit(user.clone(), true).await, ledger.end_downloads(rule).await] {
            let Err(LedgerError::Unavailable(why)) = answer else { panic!("{answer:?}") };
            assert_matches!(why, Unavailable::Unready(Unready::Stale(_)));
        }
        world.converged().await;
        ledger.permit(user, true).await.unwrap();
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_node_does_not_open_a_ledger_that_a_newer_version_has_served() {
    let (parent, dir) = created().await;
    let backup = parent.path().join("backup");
    let newest_version = StateVersion::NEWEST.next();
    for is_compacted in [false, true] {
        let opening = Opening::of(&dir, clock(), Options::default()).unwrap();
        let newer = RaftLedger::start(Opening { newest_version, ..opening }).await.unwrap();
        newer.raft.wait_for_recovery(Some(WAIT_MAX)).await.unwrap();
        let started = std::time::Instant::now();
        while newer.applied.version() < newest_version {
            assert!(started.elapsed() < WAIT_MAX, "the state version was not raised");
            sleep(Duration::from_millis(10)).await;
        }
        if is_compacted {
            newer.compact().await.unwrap();
        }
        fs::write(&backup, encode_backup(&newer.copy().state, &[])).unwrap();
        newer.close().await;
        let refused = open(&dir).await.unwrap_err();
        assert_matches!(refused, OpenError::StateVersion(_));
        for copy in [&dir, &backup] {
            let refused = LedgerCopy::read(copy).unwrap_err();
            assert_matches!(refused, OpenError::StateVersion(_));
        }
    }
}

/// This node cannot know what a snapshot of such a state must contain.
#[tokio::test]
async fn a_state_with_unknown_rules_gets_no_snapshot() {
    for (supported, snapshots) in [(StateVersion::NEWEST, 1), (StateVersion::FIRST, 0)] {
        let state = State::new(UnixSeconds::new(NOW));
        let applied = Applied::new(state, SnapshotMeta::default(), supported).unwrap();
        let commands = vec![Command::Upgrade(StateVersion::NEWEST)];
        applied.tamper(|state| drop(state.apply(&Entry { commands, ..Entry::default() })));
        let disk = SimDisk::new();
        let mut machine = StateMachine::new(applied, SnapshotFiles::new(Box::new(disk.handle())));
        machine.get_snapshot_builder().await.build_snapshot().await.unwrap();
        assert_eq!(disk.files().len(), snapshots);
    }
}
