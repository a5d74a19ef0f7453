//! How long a command waits, and what becomes of a spend whose client leaves.

use std::assert_matches;

use tokio::time::{Instant, sleep};

use super::world::{World, simulate};
use super::*;
use crate::{DownloadSpend, Requester};

/// A client that gives up at this time.
#[derive(Debug)]
struct LeavesAt(Instant);

impl Requester for LeavesAt {
    fn has_left(&self) -> bool {
        Instant::now() >= self.0
    }
}

/// Spends the only use of a link for a client with this patience. Returns the number of the use.
async fn spend_once(world: &World, node: u64, patience_s: u64) -> Result<u32, LedgerError> {
    let client = Arc::new(LeavesAt(Instant::now() + Duration::from_secs(patience_s)));
    let grant = world.node(node).spend_for(DownloadSpend::Plain(spend(1, 1, 1)), client).await?;
    Ok(grant.unwrap().used())
}

async fn heal_after(world: &World, seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
    world.heal();
}

/// Returns the leader and a follower of three nodes that all know the time of the log.
async fn cluster(world: &World) -> (u64, u64) {
    world.create_cluster(3).await;
    sleep(Duration::from_secs(2)).await;
    let leader = world.leader().await;
    (leader, 1 + leader % 3)
}

#[test]
fn a_spend_whose_answers_are_lost_is_resent_for_15_seconds_even_without_its_client() {
    for (lost_s, granted) in [(9, Some(1)), (17, None)] {
        simulate(1, |world| async move {
            let (leader, follower) = cluster(&world).await;
            world.cut(leader, follower);
            let began = Instant::now();
            let spending = async { (spend_once(&world, follower, 1).await, began.elapsed()) };
            let ((spent, took), ()) = tokio::join!(spending, heal_after(&world, lost_s));
            assert_matches!(spent, Ok(_) | Err(LedgerError::OutcomeUnknown(_)));
            assert_eq!(spent.ok(), granted);
            assert!(took.as_secs() <= 17, "{took:?}");
            assert_eq!(world.converged().await.token(spend(1, 1, 1).token).unwrap().used, 1);
        });
    }
}

#[test]
fn an_appended_spend_waits_for_20_seconds_and_any_other_command_for_5() {
    simulate(1, |world| async move {
        let (leader, _) = cluster(&world).await;
        world.isolate(leader);
        let (ledger, began) = (world.node(leader), Instant::now());
        let revocation = Revocation::Batch(Batch([9; 4]));
        let (spent, revoked) = tokio::join!(
            async { (spend_once(&world, leader, 60).await.unwrap_err(), began.elapsed()) },
            async { (ledger.revoke(revocation).await.unwrap_err(), began.elapsed()) },
        );
        for ((error, took), seconds) in [(spent, 20), (revoked, 5)] {
            assert_matches!(error, LedgerError::OutcomeUnknown(_));
            assert_eq!(took.as_secs(), seconds);
        }
    });
}

#[test]
fn a_spend_that_no_leader_has_seen_ends_after_5_seconds_or_when_its_client_leaves() {
    for (patience_s, expected_s) in [(60, 5), (2, 2)] {
        simulate(1, |world| async move {
            let (_, follower) = cluster(&world).await;
            for node in (1..=3).filter(|node| *node != follower) {
                world.crash(node).await;
            }
            let began = Instant::now();
            let spent = spend_once(&world, follower, patience_s).await;
            assert_matches!(spent, Err(LedgerError::Unavailable(_)));
            assert_eq!((began.elapsed() + Duration::from_millis(500)).as_secs(), expected_s);
        });
    }
}

#[test]
fn counts_nothing_for_a_client_that_has_left() {
    simulate(1, |world| async move {
        world.create_cluster(1).await;
        assert_matches!(spend_once(&world, 1, 0).await, Err(LedgerError::Unavailable(_)));
        assert!(world.converged().await.token(spend(1, 1, 1).token).is_none());
    });
}
