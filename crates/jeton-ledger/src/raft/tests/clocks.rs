//! Clocks that are wrong for a while, on one node and on three.

use tokio::time::sleep;

use super::world::{World, simulate};
use super::*;
use crate::{AccessChange, TimeRange, Unready};

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

/// How far the clocks are ahead while they are wrong, in seconds; the last one shows the year 2100.
const STEPS: [i64; 5] = [2 * HOUR, 2 * DAY, 400 * DAY, -2 * DAY, 2_318_000_000];

fn set_clocks(world: &World, ahead: i64) {
    world.ids().into_iter().for_each(|node| world.set_clock(node, ahead));
}

/// Spends a use of a link that was minted now and lives for `lifetime` seconds.
async fn use_new_link(world: &World, number: u8, lifetime: u64) -> Option<u32> {
    let now = UnixSeconds::new(world.true_time());
    let expires_at = now.plus(lifetime);
    let ledger = world.node(world.leader().await);
    let TimeRange { earliest, latest } = ledger.time();
    assert_eq!((earliest, latest), (now, now), "the node does not know the time");
    let spend = Spend { issued_at: now, expires_at, ..spend(number, 1, number.into()) };
    ledger.spend(spend).await.unwrap().ok().map(|grant| grant.used())
}

/// Checks that nodes with wrong clocks are not ready but can revoke, and that nothing of it lasts.
async fn check_wrong_clocks(world: &World, ahead: i64) {
    wait_secs(5).await;
    let leader = world.node(world.leader().await);
    for node in world.ids() {
        let status = world.node(node).status();
        let fault = status.clock_fault.unwrap();
        assert_eq!(status.ready, Err(Unready::Clock(fault)), "node {node}");
        assert!((fault.offset() - ahead).abs() < 100, "node {node}: {fault}");
    }
    let revoked = spend(1, 9, 1);
    let revocation = Revocation::Token { nonce: revoked.token.nonce, expires_at: None };
    leader.revoke(revocation).await.unwrap();
    assert_eq!(leader.spend(revoked).await.unwrap(), Err(SpendRefusal::Revoked));
    // A link that was used up stays so, whatever the clocks show.
    assert_eq!(leader.spend(spend(2, 1, 9)).await.unwrap(), Err(SpendRefusal::UsedUp));
    set_clocks(world, 0);
    wait_secs(2).await;
    for node in world.ids() {
        assert_eq!(world.node(node).status().ready, Ok(()), "node {node}, {ahead}");
    }
    assert_eq!(use_new_link(world, 3, 60).await, Some(1), "{ahead}");
    assert_eq!(leader.spend(spend(2, 1, 10)).await.unwrap(), Err(SpendRefusal::UsedUp));
}

fn for_each_step(run: impl AsyncFn(World, i64)) {
    for nodes in [1, 3] {
        for ahead in STEPS {
            simulate(nodes, async |world: World| {
                world.create_cluster(nodes).await;
                wait_secs(5).await;
                let leader = world.node(world.leader().await);
                assert!(leader.spend(spend(2, 1, 2)).await.unwrap().is_ok());
                drop(leader);
                run(world, ahead).await;
            });
        }
    }
}

#[test]
fn clocks_that_are_set_wrongly_for_seconds_do_no_harm() {
    for_each_step(async |world, ahead| {
        set_clocks(&world, ahead);
        check_wrong_clocks(&world, ahead).await;
    });
}

/// An operator has trusted clocks that were ahead, as each node does after an hour.
#[test]
fn a_ledger_that_was_ahead_can_follow_the_clocks_again() {
    for nodes in [1, 3] {
        simulate(nodes, async |world: World| {
            world.create_cluster(nodes).await;
            wait_secs(5).await;
            let leader = world.node(world.leader().await);
            let expires_at = UnixSeconds::new(world.true_time()).plus(200_000);
            let used_up = [1, 2].map(|number| Spend { expires_at, ..spend(number, 1, 0) });
            assert!(leader.spend(used_up[0].clone()).await.unwrap().is_ok());
            set_clocks(&world, 2 * DAY);
            wait_secs(5).await;
            for node in world.ids() {
                world.node(node).trust_clock().await.unwrap();
            }
            assert!(leader.spend(used_up[1].clone()).await.unwrap().is_ok());
            set_clocks(&world, 0);
            wait_secs(5).await;
            for node in world.ids() {
                let fault = world.node(node).status().clock_fault.unwrap();
                assert!((fault.offset() + 2 * DAY).abs() < 100, "node {node}: {fault}");
            }
            // Any node can do it for all.
            world.node(nodes).trust_clock().await.unwrap();
            wait_secs(2).await;
            for node in world.ids() {
                assert_eq!(world.node(node).status().ready, Ok(()), "node {node}");
            }
            assert_eq!(use_new_link(&world, 3, 60).await, Some(1));
            assert!(!leader.forwarder.is_forgotten(leader.forwarder.log_time()));
            assert!(leader.forwarder.is_forgotten(leader.forwarder.log_time().minus(60)));
            for spent in used_up {
                let again = Spend { request_id: RequestId([9; 16]), ..spent };
                assert_eq!(leader.spend(again).await.unwrap(), Err(SpendRefusal::UsedUp));
            }
        });
    }
}

#[test]
fn clocks_that_are_wrong_at_a_start_do_no_harm() {
    for_each_step(async |world, ahead| {
        wait_secs(15).await;
        for node in world.ids() {
            world.stop(node).await;
        }
        set_clocks(&world, ahead);
        for node in world.ids() {
            world.start(node).await;
        }
        check_wrong_clocks(&world, ahead).await;
    });
}

#[test]
fn a_sole_voter_with_a_wrong_clock_keeps_its_learners_fresh() {
    simulate(1, async |world: World| {
        world.create_cluster(1).await;
        world.add_learner(2).await;
        world.add_learner(3).await;
        world.set_clock(1, -90);
        wait_secs(60).await;
        assert!(world.node(1).peers.is_clock_off());
        assert_eq!([2, 3].map(|node| world.node(node).status().ready), [Ok(()), Ok(())]);
    });
}

/// After an entry late in a second, the log's time is behind early in the next one. If it dated a
/// block, a connection from just before that block would seem to have come back.
#[test]
fn a_block_has_the_time_of_the_clock_even_if_the_log_is_a_second_behind() {
    simulate(1, async |world: World| {
        world.create_cluster(1).await;
        wait_secs(5).await;
        let leader = world.node(world.leader().await);
        let mut was_behind = false;
        // Each pair of blocks begins a tenth of a second later in its second.
        for (number, pause_ms) in [1_800, 300].repeat(10).into_iter().enumerate() {
            sleep(Duration::from_millis(pause_ms)).await;
            let user = UserName::new(format!("user{number}")).unwrap();
            let now = UnixSeconds::new(world.true_time());
            let block = AccessChange::Block { user: user.clone(), at: now };
            leader.change_access(block).await.unwrap();
            let state = leader.copy().state;
            assert!(state.access().revoked_at(&user) >= Some(now), "block {number}");
            was_behind |= state.log_time() < now;
        }
        assert!(was_behind);
    });
}
