//! Upgrades to a version of jeton with a higher state version and another message format.

use std::ops::RangeInclusive;
use std::time::Duration;

use openraft::storage::RaftStateMachine as _;
use openraft::{EntryPayload, RaftSnapshotBuilder as _};
use tokio::time::sleep;

use super::super::store::log_store;
use super::super::types::RaftEntry;
use super::super::{MESSAGE_FORMAT, MESSAGE_FORMATS};
use super::world::{World, simulate};
use super::{nodes, spend, *};
use crate::{
    Command, DownloadId, DownloadRule, Entry, Issuance, Membership as _, PublicKeyHash,
    TokenRecord, Unavailable, Unready,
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
        assert!(matches!(refused, OpenError::StateVersion(_)), "{refused:?}");

        for node in [3, 4] {
            restart_with(&world, node, &new).await;
        }
        assert_eq!(world.converged().await.version(), new.0);
    });
}

#[test]
fn a_command_is_refused_until_all_members_know_it() {
    for version in [StateVersion::FIRST, StateVersion::DOWNLOAD_RULES, StateVersion::CERTIFICATES] {
        simulate(1, |world| async move {
            world.add_machine(1);
            world.install(1, (version, MESSAGE_FORMATS));
            let ledger = world.start(1).await;
            ledger.bootstrap().await.unwrap();
            let spend = spend(1, 9, 1);
            let ended = ledger.end_downloads(DownloadRule::Token(spend.token.nonce)).await;
            assert_eq!(ended.is_ok(), version >= StateVersion::DOWNLOAD_RULES, "{version}");
            let token = token_of(&spend);
            let issuance = Issuance {
                token: TokenRecord::of(token.id(), spend.kind, token.claims()),
                request_id: spend.request_id,
                public_key: PublicKeyHash::of(b"a key"),
                made_at: spend.issued_at,
                not_after: spend.expires_at,
                node: NodeId(1),
            };
            let issued = ledger.issue(issuance).await;
            assert_eq!(issued.is_ok(), version >= StateVersion::CERTIFICATES, "{version}");
            let download = ledger.download(DownloadId { token: token.id(), number: 1 });
            assert_eq!(download.is_some(), issued.is_ok(), "{version}");

            ledger.permit(spend.user, true).await.unwrap();
            let last = ledger.writer.state().entries().values().next_back().cloned().unwrap();
            let last = log_store::decode::<RaftEntry>(&last).unwrap().payload;
            let EntryPayload::Normal(last) = last else { panic!("{last:?}") };
            let has_key = matches!(last.commands[..], [Command::PermitOnce { .. }]);
            assert_eq!(has_key, version >= StateVersion::PERMIT_ONCE, "{version}");

            let applied = ledger.applied.index();
            ledger.trust_clock().await.unwrap();
            assert_eq!(ledger.applied.index(), applied, "a right clock needs no entry");
            world.set_clock(1, 86_400);
            wait_secs(1).await;
            ledger.trust_clock().await.unwrap();
            ledger.revoke(Revocation::Key(KeyId([9; 4]))).await.unwrap();
            world.set_clock(1, 0);
            wait_secs(1).await;
            let set_back = ledger.trust_clock().await;
            assert_eq!(set_back.is_ok(), version >= StateVersion::TIME_HORIZON, "{version}");
        });
    }
}

#[test]
fn links_and_downloads_are_revoked_by_one_command_once_all_members_know_it() {
    for version in [StateVersion::CERTIFICATES, StateVersion::REVOKE_WITH_DOWNLOADS] {
        simulate(1, |world| async move {
            world.add_machine(1);
            world.install(1, (version, MESSAGE_FORMATS));
            let ledger = world.start(1).await;
            ledger.bootstrap().await.unwrap();
            let Spend { user, issued_at, .. } = spend(1, 9, 1);
            let revocation = Revocation::User { user, issued_until: issued_at };
            let first = ledger.applied.index() + 1;
            ledger.revoke_with_downloads(revocation.clone()).await.unwrap();

            let commands = |bytes: &Arc<[u8]>| {
                let payload = log_store::decode::<RaftEntry>(bytes).unwrap().payload;
                let EntryPayload::Normal(entry) = payload else { panic!("{payload:?}") };
                entry.commands
            };
            let log = ledger.writer.state();
            let logged: Vec<_> =
                log.entries().range(first..).flat_map(|(_, one)| commands(one)).collect();
            let two = [
                Command::Revoke(revocation.clone()),
                Command::EndDownloads(revocation.downloads()),
            ];
            let one = [Command::RevokeWithDownloads(revocation)];
            assert_eq!(logged, if version == StateVersion::CERTIFICATES { &two[..] } else { &one });
        });
    }
}

/// It would send a permission without an idempotency key, whose repetition can undo a later one.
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
            assert!(matches!(why, Unavailable::Unready(Unready::Stale(_))), "{why}");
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
        assert!(matches!(refused, OpenError::StateVersion(_)), "{refused:?}");
        for copy in [&dir, &backup] {
            let refused = LedgerCopy::read(copy).unwrap_err();
            assert!(matches!(refused, OpenError::StateVersion(_)), "{refused:?}");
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
