//! Nodes that hold another state after the same entries.

use std::time::Duration;

use tokio::time::sleep;

use super::world::{World, simulate};
use super::{spend, *};
use crate::{Command, Entry, Membership as _, Unready};

/// How long the nodes may take to notice a difference.
const NOTICED_WITHIN: Duration = Duration::from_secs(65);

/// Counts a use on one node only.
fn tamper(world: &World, node: u64) {
    let entry = Entry { commands: vec![Command::Spend(spend(1, 9, 1_000))], ..Entry::default() };
    world.node(node).applied.tamper(|state| drop(state.apply(&entry)));
}

fn is_doubtful(world: &World, node: u64) -> bool {
    world.node(node).status().ready == Err(Unready::Doubtful)
}

#[test]
fn a_node_that_differs_from_the_majority_grants_nothing_until_a_restart_corrects_it() {
    for is_leader in [false, true] {
        simulate(1, |world| async move {
            world.create_cluster(3).await;
            let leader = world.leader().await;
            let wrong = if is_leader { leader } else { 1 + leader % 3 };
            let right = 1 + wrong % 3;
            // The first hashes agree.
            sleep(NOTICED_WITHIN).await;
            tamper(&world, wrong);
            sleep(NOTICED_WITHIN).await;

            assert!(is_doubtful(&world, wrong));
            let ledger = world.node(wrong);
            assert!(ledger.spend(spend(2, 9, 1)).await.is_err());
            assert!(ledger.standing(&token_of(&spend(2, 9, 1))).is_err());
            assert!(!ledger.is_leader());
            drop(ledger);
            let alarms = world.node(right).peer_errors();
            let remedy = format!("`jeton cluster replace {} --by NEW`", NodeId(wrong));
            assert!(alarms.iter().any(|alarm| alarm.cause.contains(&remedy)), "{alarms:?}");
            assert!(world.node(right).spend(spend(1, 1, 1)).await.unwrap().is_ok());

            world.crash(wrong).await;
            world.start(wrong).await;
            sleep(NOTICED_WITHIN).await;
            world.converged().await;
            assert_eq!(world.node(right).peer_errors(), []);
        });
    }
}

#[test]
fn of_two_nodes_that_differ_neither_grants_until_a_third_decides() {
    simulate(2, |world| async move {
        world.create_cluster(3).await;
        world.crash(3).await;
        tamper(&world, 2);
        sleep(NOTICED_WITHIN).await;
        assert!(is_doubtful(&world, 1) && is_doubtful(&world, 2));
        assert!(world.node(1).spend(spend(2, 9, 1)).await.is_err());
        world.start(3).await;
        sleep(NOTICED_WITHIN).await;
        assert!(!is_doubtful(&world, 1) && is_doubtful(&world, 2));
        assert!(world.node(1).spend(spend(2, 9, 2)).await.unwrap().is_ok());
    });
}
