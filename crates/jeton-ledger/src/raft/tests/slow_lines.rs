//! Nodes that are far behind, on lines that carry few bytes. All sizes are the shipped ones.

use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use jeton_core::token::Nonce;
use tokio::time::{Instant, sleep};

use super::world::{World, simulate};
use super::{spend, wait_secs};
use crate::raft::RaftLedger;
use crate::size::IS_SHIPPED;
use crate::{Ledger as _, Membership as _, NodeId, Note};

/// The bytes of the longest note.
const NOTE_BYTES: u64 = 4 * Note::LEN_MAX as u64;

/// Records links with the longest note, all at once.
async fn record(ledger: &RaftLedger, numbers: Range<u32>) {
    let note = Note::new("\u{1f511}".repeat(Note::LEN_MAX)).unwrap();
    let records = numbers.map(|number| {
        let mut link = spend(0, 1, number);
        link.token.nonce = Nonce(u128::from(number).to_le_bytes());
        ledger.record(link.record(), note.clone())
    });
    join_all(records).await.into_iter().for_each(Result::unwrap);
}

/// Returns the leader, and a voter that is down and lacks `batches` of `batch_len` links each.
async fn far_behind(world: &World, batches: u32, batch_len: u32) -> (u64, u64) {
    world.create_cluster(3).await;
    let leader = world.leader().await;
    let lagging = 1 + leader % 3;
    world.crash(lagging).await;
    for batch in 0..batches {
        record(&world.node(leader), batch * batch_len..(batch + 1) * batch_len).await;
    }
    (leader, lagging)
}

/// Checks that `lagging` gets the notes of so many `links` at no less than two thirds of the line's
/// `rate`. So little is sent twice.
async fn catches_up(world: &World, (leader, lagging): (u64, u64), links: u64, rate: u64) {
    let applied = world.node(leader).applied.index();
    let line_time = Duration::from_millis(links * NOTE_BYTES * 1_000 / rate);
    let began = Instant::now();
    while world.node(lagging).applied.index() < applied {
        let took = began.elapsed();
        assert!(took < line_time * 3 / 2 + Duration::from_secs(2), "{took:?} at {rate} bytes/s");
        assert_eq!(world.node(leader).stalled_members(), []);
        sleep(Duration::from_millis(100)).await;
    }
    assert!(began.elapsed() >= line_time / 2, "the line was not slow");
    world.converged().await;
}

#[test]
fn a_node_catches_up_by_the_log_over_a_slow_line() {
    IS_SHIPPED.set(true);
    // Many short entries, and entries that are each longer than a message should be.
    for (batches, batch_len, rate) in [(60, 50, 40_000), (3, 1_000, 60_000), (6, 1_000, 2_500_000)]
    {
        simulate(1, async |world| {
            let nodes @ (_, lagging) = far_behind(&world, batches, batch_len).await;
            world.limit_rate(lagging, rate);
            world.start(lagging).await;
            catches_up(&world, nodes, u64::from(batches * batch_len), rate).await;
            assert_eq!(world.pieces(), 0, "the log was too short");
        });
    }
}

#[test]
fn a_new_node_catches_up_by_a_snapshot_over_a_slow_line() {
    const RATE: u64 = 40_000;
    IS_SHIPPED.set(true);
    simulate(1, async |world| {
        world.create_cluster(1).await;
        record(&world.node(1), 0..3_000).await;
        world.node(1).compact().await.unwrap();
        world.limit_rate(2, RATE);
        world.add_learner(2).await;
        catches_up(&world, (1, 2), 3_000, RATE).await;
        assert!(world.pieces() > 0, "the snapshot had one piece");
    });
}

#[test]
fn a_member_that_answers_but_gets_no_entry_is_stalled_until_it_gets_one() {
    IS_SHIPPED.set(true);
    simulate(1, async |world| {
        let (leader, lagging) = far_behind(&world, 1, 200).await;
        let stalled = || {
            let members = world.node(leader).stalled_members();
            members.iter().map(|member| member.node_id).collect::<Vec<_>>()
        };
        wait_secs(40).await;
        assert!(stalled().is_empty(), "a node that is down is only silent");

        world.lose_long_requests(lagging);
        world.start(lagging).await;
        wait_secs(25).await;
        assert_eq!(stalled(), [NodeId(lagging)]);

        world.heal();
        world.converged().await;
        wait_secs(1).await;
        assert!(stalled().is_empty());
    });
}
