//! Disks and networks that are slow.

use super::processor::DiskDelays;
use super::world::{LogRetention, simulate};
use super::*;
use crate::raft::peers::{MemberChange, RoleChange};
use crate::{ChangeUnavailable, Membership as _, MembershipError};

#[test]
fn a_leader_keeps_its_learner_fresh_while_a_small_file_hangs() {
    simulate(1, |world| async move {
        world.create_cluster(1).await;
        world.add_learner(2).await;
        world.slow_down_disks(1, DiskDelays { files: Duration::MAX, ..DiskDelays::default() });
        wait_secs(30).await;
        world.node(2).status().ready.unwrap();
    });
}

/// Returns `true` if a slow cluster grants a use 20 s after the death of its leader. Such a cluster
/// must also be able to transfer its leadership.
fn survives_its_leader(seed: u64, timeout_ms: u64, (sync_ms, round_trip_ms): (u64, u64)) -> bool {
    simulate(seed, |world| async move {
        world.inner().election_timeout = ElectionTimeout::from_millis(timeout_ms).unwrap();
        world.create_cluster(3).await;
        wait_secs(2).await;
        let sync = Duration::from_millis(sync_ms);
        for node in world.ids() {
            world.slow_down_disks(node, DiskDelays { log: sync, files: sync });
            world.slow_down(node, Duration::from_millis(round_trip_ms / 2));
        }
        world.crash(1).await;
        wait_secs(20).await;
        let is_granted = matches!(world.node(2).spend(spend(1, 1, 1)).await, Ok(Ok(_)));
        if is_granted {
            world.node(2).transfer_leader(None).await.unwrap();
        }
        is_granted
    })
}

#[test]
fn nodes_that_are_400_ms_apart_elect_no_leader_by_default() {
    assert!(!survives_its_leader(1, 300, (0, 400)));
}

#[test]
fn a_slow_cluster_elects_a_leader_with_the_advised_timeout() {
    for delays @ (sync_ms, round_trip_ms) in [(400, 0), (0, 400), (300, 300), (650, 0)] {
        let advised_ms = 3 * (sync_ms + round_trip_ms);
        for seed in 0..5 {
            assert!(survives_its_leader(seed, advised_ms, delays), "{delays:?}, seed {seed}");
        }
    }
}

/// The follower applies nothing until the piece arrives.
#[test]
fn a_lost_piece_of_a_small_snapshot_is_sent_again_within_seconds() {
    simulate(1, |world| async move {
        world.set_log_retention(LogRetention { snapshot_every: 2_000, entries: 5 });
        world.create_cluster(3).await;
        world.crash(3).await;
        for number in 0..200 {
            let _grant = world.node(1).spend(spend(number, 1, 1)).await.unwrap().unwrap();
        }
        wait_secs(2).await;
        let applied = world.node(1).applied.index();
        world.slow_down(3, Duration::from_millis(20));
        let lagging = world.start(3).await;
        while world.pieces() == 0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        world.cut(1, 3);
        wait_secs(1).await;
        assert!(lagging.applied.index() < applied);
        world.heal();
        wait_secs(5).await;
        assert!(lagging.applied.index() >= applied);
    });
}

/// openraft refuses such a change until a majority has stored the first entry of the leader.
#[test]
fn a_change_of_the_members_waits_for_the_first_entry_of_a_new_leader() {
    simulate(1, |world| async move {
        world.create_cluster(3).await;
        world.add_learner(4).await;
        let successor = 1 + world.leader().await % 3;
        for node in world.ids() {
            let log = Duration::from_millis(50);
            world.slow_down_disks(node, DiskDelays { log, ..DiskDelays::default() });
        }
        let ledger = world.node(successor);
        let transfer = ledger.transfer_leader(Some(NodeId(successor)));
        let removal = async {
            ledger.raft.wait(None).current_leader(NodeId(successor), "elected").await.unwrap();
            let change = RoleChange { remove: nodes([4]), ..RoleChange::default() };
            let at_once = ledger.change_here(NodeId(successor), MemberChange::Roles(change)).await;
            assert_eq!(
                at_once,
                Err(MembershipError::Unavailable(ChangeUnavailable::LeaderChanged))
            );
            ledger.remove(nodes([4])).await
        };
        assert_eq!(tokio::join!(biased; transfer, removal), (Ok(()), Ok(())));
        assert_eq!(world.members(), [1, 2, 3].into());
    });
}
