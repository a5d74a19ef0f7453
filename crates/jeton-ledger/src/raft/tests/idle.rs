//! A ledger without work, and the tasks that wait for it.

use openraft::type_config::async_runtime::watch::WatchReceiver as _;

use super::world::{World, simulate};
use super::*;
use crate::WatchTopic;

#[tokio::test]
async fn a_download_wakes_only_those_who_wait_for_everything() {
    let (_parent, dir) = created().await;
    let ledger = open(&dir).await.unwrap();
    // The first look at the clock is announced, too.
    wait_secs(1).await;
    let mut channels = [WatchTopic::All, WatchTopic::Access].map(|topic| ledger.watch(topic));
    let mut changed = || channels.each_mut().map(|it| it.borrow_and_update().has_changed());
    assert_eq!(changed(), [false, false]);

    assert!(ledger.spend(spend(1, 1, 1)).await.unwrap().is_ok());
    assert_eq!(changed(), [true, false]);
    let nonce = spend(2, 1, 2).token.nonce;
    ledger.revoke(Revocation::Token { nonce, expires_at: None }).await.unwrap();
    assert_eq!(changed(), [true, true]);
    ledger.trust_clock().await.unwrap();
    assert_eq!(changed(), [true, true]);
    ledger.close().await;
}

#[test]
fn a_node_that_has_been_idle_alone_sends_heartbeats_to_a_new_member() {
    simulate(1, async |world: World| {
        world.create_cluster(1).await;
        wait_secs(60).await;
        let leader = world.node(1);
        let mut metrics = leader.raft.metrics();
        metrics.borrow_and_update();
        let changed = tokio::time::timeout(Duration::from_secs(60), metrics.changed());
        assert!(changed.await.is_err(), "the engine is still at work");

        world.add_learner(2).await;
        for _ in 0..20 {
            tokio::time::sleep(Duration::from_millis(700)).await;
            let silence = leader.view.acknowledged(NodeId(2)).unwrap();
            assert!(silence < Duration::from_millis(500), "{silence:?}");
        }
    });
}
