//! Disks that lack what their node has acknowledged, and engines that have panicked.

use std::assert_matches;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::super::peers::{CallError, Envelope, PeerAddress, Request};
use super::super::store::{Acknowledged, History, Incarnations, PeerRecord, Verdict};
use super::super::types::Vote;
use super::messages::deliver;
use super::network::NetworkFaults;
use super::sim_disk::Survivors;
use super::world::{World, simulate};
use super::{spend, *};
use crate::{Entry, Membership as _, NodeId, Unavailable, Unready};

async fn granted(world: &World, node: u64, request: u32) -> u32 {
    world.node(node).spend(spend(1, 1_000, request)).await.unwrap().unwrap().used()
}

/// Returns the two nodes of a cluster of three that are not `node`.
fn others(node: u64) -> [u64; 2] {
    [1 + node % 3, 1 + (node + 1) % 3]
}

/// Starts `node` on `disks`. Checks that the other two refuse it, say so, and serve without it.
async fn assert_refused_on(world: &World, node: u64, disks: [SimDisk; 3]) {
    world.crash(node).await;
    world.replace_disks(node, disks);
    let ledger = world.start(node).await;
    let started = Instant::now();
    for request in 0..30 {
        for other in others(node) {
            granted(world, other, 10_000 + 10 * request + u32::try_from(other).unwrap()).await;
        }
        sleep(Duration::from_millis(100)).await;
    }
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    let why = ledger.status().ready.unwrap_err().to_string();
    assert!(why.contains("old disk") && why.contains("fresh directory"), "{why}");
    assert!(ledger.spend(spend(2, 9, 20_000)).await.is_err());
    let remedy = format!("`jeton cluster replace {} --by NEW`", NodeId(node));
    let alarms = others(node).map(|other| world.node(other).peer_errors());
    assert!(alarms.concat().iter().any(|alarm| alarm.cause.contains(&remedy)), "{alarms:?}");
}

/// Unless the follower is refused, it and the leader repeat their messages without end.
#[test]
fn a_follower_that_lost_the_last_entry_it_acknowledged_is_refused_and_stops_no_other() {
    for seed in 0..20 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            let [follower, third] = others(leader);
            for request in 0..10 {
                granted(&world, leader, request).await;
            }
            sleep(Duration::from_secs(2)).await;
            // Without the third node, the use is granted because the follower has it on disk.
            world.isolate(third);
            let old = world.copy_disks(follower);
            granted(&world, leader, 10).await;
            world.heal();
            assert_refused_on(&world, follower, old).await;
        });
    }
}

/// By its number alone, the last entry of the old disk reaches as far.
#[test]
fn a_disk_with_an_entry_that_was_never_committed_does_not_pass_for_a_newer_one() {
    for seed in 0..20 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            world.isolate(leader);
            for _ in 0..30 {
                let raft = world.node(leader).raft.clone();
                tokio::spawn(async move { raft.client_write(Entry::default()).await });
            }
            sleep(Duration::from_secs(5)).await;
            let old = world.copy_disks(leader);
            let uncommitted = world.node(leader).writer.state().head().last_index();
            world.heal();
            granted(&world, leader, 1).await;
            let ledger = world.node(leader);
            while ledger.applied.last().unwrap().leader_id.node_id == NodeId(leader) {
                sleep(Duration::from_millis(1)).await;
            }
            assert!(Some(ledger.applied.index()) <= uncommitted, "the old disk is shorter");
            drop(ledger);
            assert_refused_on(&world, leader, old).await;
        });
    }
}

/// A leader commits nothing that only the lost entries confirm, so they are sent again.
#[test]
fn a_follower_that_lost_entries_of_earlier_leaders_while_it_caught_up_receives_them_again() {
    for seed in 0..5 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            world.node(1).transfer_leader(Some(NodeId(1))).await.unwrap();
            world.crash(3).await;
            for request in 0..400 {
                granted(&world, 1, request).await;
            }
            world.node(1).transfer_leader(Some(NodeId(2))).await.unwrap();
            let all = world.node(2).status().applied;

            world
                .set_network_faults(NetworkFaults { delay_max_ms: 20, ..NetworkFaults::default() });
            let ledger = world.start(3).await;
            let held = || ledger.writer.state().head().last_index().unwrap();
            let grown = async |from: u64| {
                while held() == from {
                    sleep(Duration::from_millis(1)).await;
                }
                held()
            };
            let first = grown(held()).await;
            let old = world.copy_disks(3);
            let second = grown(first).await;
            assert!(first < second && second < all - 10, "{first} {second} {all}");
            drop(ledger);
            world.crash(3).await;
            world.replace_disks(3, old);
            world.start(3).await;
            assert_eq!(world.converged().await.token(spend(1, 1, 0).token).unwrap().used, 400);
        });
    }
}

/// Voters that do not know of the start would later accept an older disk of this node.
#[test]
fn all_voters_know_of_a_start_before_the_node_takes_part() {
    for seed in 0..20 {
        simulate(seed, |world| async move {
            world.create_cluster(3).await;
            world.node(3).transfer_leader(Some(NodeId(1))).await.unwrap();
            world.stop(3).await;
            let old = world.copy_disks(3);
            // The leader answers faster, and could make it ready alone.
            world.slow_down(2, Duration::from_millis(100));
            let ledger = world.start(3).await;
            while ledger.applied.freshness().leader_heard_at().is_none() {
                sleep(Duration::from_millis(1)).await;
            }
            let known = world.node(2).peers.incarnations.peer(NodeId(3)).unwrap();
            assert_eq!(known.incarnation, ledger.incarnation, "it has answered the leader");
            while ledger.status().ready.is_err() {
                sleep(Duration::from_millis(1)).await;
            }
            let known = world.node(2).peers.incarnations.peer(NodeId(3)).unwrap();
            assert_eq!(known.incarnation, ledger.incarnation);
            drop(ledger);
            world.heal();
            world.crash(3).await;
            let current = world.copy_disks(3);
            // Each of the others knows of it by itself.
            let other = 1 + seed % 2;
            world.stop(other).await;
            world.replace_disks(3, old.each_ref().map(|disk| disk.reboot(Survivors::Everything)));
            let ledger = world.start(3).await;
            sleep(Duration::from_secs(2)).await;
            let why = ledger.status().ready.unwrap_err().to_string();
            assert!(why.contains("old disk"), "seed {seed}: {why}");
            drop(ledger);
            world.start(other).await;
            assert_refused_on(&world, 3, old).await;
            world.crash(3).await;
            world.replace_disks(3, current);
            world.start(3).await;
            world.converged().await;
        });
    }
}

/// Creates the sole voter 1 with the learner 2. Returns a copy of the voter's disks.
async fn create_sole_voter(world: &World) -> [SimDisk; 3] {
    world.create_cluster(1).await;
    world.add_learner(2).await;
    world.converged().await;
    world.copy_disks(1)
}

/// Has the sole voter grant a use, and starts it on disks that lack it, cut off from all others.
async fn set_back(world: &World, old: [SimDisk; 3]) {
    granted(world, 1, 1).await;
    wait_secs(2).await;
    world.crash(1).await;
    world.isolate(1);
    world.replace_disks(1, old);
    world.start(1).await;
    wait_secs(5).await;
}

/// Checks that the sole voter grants nothing, and tells no VPN server which downloads are ended.
async fn assert_stopped(world: &World) {
    let again = world.node(1).spend(spend(1, 1_000, 2)).await;
    assert!(again.is_err() && world.node(1).peers.is_old(), "{again:?}");
    assert!(world.node(1).status().staleness.is_stale());
}

#[test]
fn a_sole_voter_learns_of_its_old_disk_from_a_member_that_joined_later() {
    simulate(1, |world| async move {
        let old = create_sole_voter(&world).await;
        world.add_learner(3).await;
        world.node(1).remove(nodes([2])).await.unwrap();
        world.crash(2).await;
        set_back(&world, old).await;
        world.heal();
        wait_secs(5).await;
        assert_stopped(&world).await;
    });
}

#[test]
fn a_sole_voter_learns_of_its_old_disk_from_a_member_that_has_moved_since() {
    simulate(1, |world| async move {
        let old = create_sole_voter(&world).await;
        world.crash(2).await;
        world.move_machine(2, "elsewhere");
        world.start(2).await;
        wait_secs(5).await;
        set_back(&world, old).await;
        world.heal();
        wait_secs(5).await;
        assert_stopped(&world).await;
    });
}

/// Copies of two nodes have run elsewhere, as in a drill, and one of them reaches the real cluster.
#[test]
fn a_copy_that_knows_a_copy_of_a_node_does_not_stop_that_node() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        world.converged().await;
        let head = world.node(2).peers.head(NodeId(1), None).unwrap();
        let known = PeerRecord { incarnation: 99, ..head.known_receiver.unwrap() };
        let history = History::new(vec![head.incarnation, 98], Acknowledged::default());
        for introduction in [None, Some(history)] {
            let (known_receiver, incarnation) = (Some(known), 98);
            let head = Envelope { incarnation, known_receiver, introduction, ..head.clone() };
            deliver(&world, &head, &Request::Members).await;
        }
        granted(&world, 1, 1).await;
    });
}

#[test]
fn no_answer_counts_of_a_node_that_has_learned_meanwhile_that_its_disk_is_old() {
    simulate(1, |world| async move {
        create_sole_voter(&world).await;
        world.node(2).peers.incarnations.mark_old().unwrap();
        let to = PeerAddress { node_id: NodeId(2), address: "node-2".to_owned() };
        let asked = world.node(1).peers.ask(&to, &Request::Members, Duration::from_secs(1)).await;
        assert_matches!(asked, Err(CallError::Unknown(_)));
        assert!(world.node(1).peer_errors().iter().any(|error| error.cause.contains("old disk")));
    });
}

/// In its first start it has elected itself, in a higher term than the learner knows.
#[test]
fn a_second_start_does_not_hide_that_the_disk_of_a_sole_voter_is_old() {
    simulate(1, |world| async move {
        let old = create_sole_voter(&world).await;
        set_back(&world, old).await;
        world.crash(1).await;
        world.heal();
        world.start(1).await;
        wait_secs(5).await;
        assert_stopped(&world).await;
        assert!(world.node(2).peer_errors().iter().any(|error| error.cause.contains("old disk")));
    });
}

/// The voter believes the learner only after its introduction, which follows that of the voter.
#[test]
fn a_restarted_learner_that_speaks_first_does_not_accept_the_old_disk_of_a_sole_voter() {
    simulate(1, |world| async move {
        let old = create_sole_voter(&world).await;
        set_back(&world, old).await;
        world.stop(2).await;
        world.start(2).await;
        world.crash(1).await;
        world.start(1).await;
        wait_secs(5).await;
        world.heal();
        let to = PeerAddress { node_id: NodeId(1), address: "node-1".to_owned() };
        let asked = world.node(2).peers.ask(&to, &Request::Members, Duration::from_secs(1)).await;
        asked.unwrap_err();
        assert_stopped(&world).await;
    });
}

#[test]
fn a_sole_voter_that_knows_of_its_old_disk_grants_nothing_after_a_restart() {
    simulate(1, |world| async move {
        let old = create_sole_voter(&world).await;
        set_back(&world, old).await;
        world.heal();
        wait_secs(5).await;
        world.crash(2).await;
        world.crash(1).await;
        world.start(1).await;
        wait_secs(5).await;
        assert_stopped(&world).await;
    });
}

#[test]
fn a_leader_that_knows_of_its_old_disk_keeps_no_learner_ready() {
    simulate(1, |world| async move {
        create_sole_voter(&world).await;
        world.node(1).peers.incarnations.mark_old().unwrap();
        let applied = world.node(2).status().applied;
        wait_secs(15).await;
        assert_eq!(world.node(2).status().applied, applied);
        assert!(world.node(2).status().ready.is_err());
    });
}

/// Its machine has resumed from a snapshot of its memory, so the followers know its incarnation.
#[test]
fn a_leader_commits_nothing_by_the_answer_that_shows_what_it_has_forgotten() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        world.converged().await;
        let acknowledged = Acknowledged::new(Some(Vote::new(99, NodeId(leader))), None);
        let record = PeerRecord { incarnation: world.last_start(leader), acknowledged };
        for other in others(leader) {
            world.node(other).peers.incarnations.update(NodeId(leader), record);
        }
        let ledger = world.node(leader);
        let write = timeout(Duration::from_secs(1), ledger.raft.client_write(Entry::default()));
        assert!(!matches!(write.await, Ok(Ok(_))));
    });
}

#[test]
fn keeps_a_late_acknowledgment_that_arrives_while_the_next_start_is_stored() {
    let disk = SimDisk::new();
    let peer = Incarnations::open(Box::new(disk.handle()), 1, Acknowledged::default()).unwrap();
    let vote = |term| Acknowledged::new(Some(Vote::new(term, NodeId(1))), None);
    let record = |incarnation, term| PeerRecord { incarnation, acknowledged: vote(term) };
    peer.check(NodeId(2), record(7, 1), None).unwrap();
    let history = History::new(vec![7, 8], vote(1));
    std::thread::scope(|scope| {
        let hung = disk.hang();
        let introduction = scope.spawn(|| peer.check(NodeId(2), record(8, 1), Some(&history)));
        // It waits for the disk by then.
        std::thread::sleep(Duration::from_millis(100));
        assert!(peer.update(NodeId(2), record(7, 2)));
        drop(hung);
        assert_eq!(introduction.join().unwrap().unwrap(), Verdict::OldCopy);
    });
    peer.persist().unwrap();
    let restarted = Incarnations::open(Box::new(disk), 2, Acknowledged::default()).unwrap();
    assert_eq!(restarted.peer(NodeId(2)), Some(record(7, 2)));
}

/// Of two disks of a node, a peer accepts the first that it hears from.
#[test]
fn the_newest_disk_is_refused_after_another_node_has_accepted_an_older_one() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        let leader = world.leader().await;
        let [follower, unaware] = others(leader);
        sleep(Duration::from_secs(2)).await;
        world.isolate(unaware);
        let old = world.copy_disks(follower);
        granted(&world, leader, 1).await;
        world.crash(follower).await;
        let newest = world.copy_disks(follower);
        world.heal();
        world.isolate(leader);
        world.replace_disks(follower, old);
        world.start(follower).await;
        sleep(Duration::from_millis(100)).await;
        world.crash(follower).await;
        world.heal();
        world.replace_disks(follower, newest);
        let ledger = world.start(follower).await;
        sleep(Duration::from_secs(2)).await;
        let why = ledger.status().ready.unwrap_err().to_string();
        assert!(why.contains("old disk") && why.contains("fresh directory"), "{why}");
        granted(&world, leader, 2).await;
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_node_whose_engine_has_panicked_is_not_ready_and_grants_nothing() {
    let (_parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    assert_eq!(ledger.spend(spend(1, 9, 1)).await.unwrap().unwrap().used(), 1);
    let panicked = ledger.raft.with_raft_state::<_, ()>(|_| panic!("planted")).await;
    panicked.unwrap_err();
    let ready = ledger.status().ready.unwrap_err();
    assert_matches!(&ready, Unready::Stopped(why) if why.contains("panicked"));
    let spent = ledger.spend(spend(1, 9, 2)).await.unwrap_err();
    assert_eq!(spent, LedgerError::Unavailable(Unavailable::Stopped));
    assert!(ledger.status().staleness.age > Some(Duration::ZERO));
    ledger.close().await;
    let ledger = open(&dir).await.unwrap();
    assert_eq!(ledger.spend(spend(1, 9, 4)).await.unwrap().unwrap().used(), 2);
    ledger.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_state_is_half_changed_is_not_ready() {
    let (_parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    let change = || ledger.applied.tamper(|_| panic!("planted"));
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(change)).unwrap_err();
    let ready = ledger.status().ready.unwrap_err();
    assert_matches!(&ready, Unready::Stopped(_));
    ledger.close().await;
}

#[test]
fn another_node_leads_after_a_panic_of_the_leader() {
    for is_main_task in [true, false] {
        simulate(1, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            world.plant_panic(leader, is_main_task).await;
            let [one, _] = others(leader);
            assert_eq!(granted(&world, one, 1).await, 1);
            assert_matches!(world.node(leader).status().ready, Err(Unready::Stopped(_)));
            assert_ne!(world.leader_of(one).await, leader);
            world.crash(leader).await;
            world.start(leader).await;
            world.converged().await;
        });
    }
}
