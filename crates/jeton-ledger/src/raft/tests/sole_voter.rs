//! Simulation runs in which the disk of a sole voter is put back, between random faults.
//!
//! It grants from that disk until a learner contacts it, so these runs count no uses. They check
//! that the old disk is detected in the end, and that no other disk is taken for an old one.

use std::assert_matches;
use std::time::Duration;

use tokio::time::sleep;

use super::history::ClientHistory;
use super::random_faults::{FaultInjector, FaultKind};
use super::seeds::Faults;
use super::story::note;
use super::world::World;
use super::{spend, trace, wait_secs};
use crate::{Ledger as _, NodeId};

const VOTER: u64 = 1;

/// The faults that need no other voter. Restarts are the most likely.
const KINDS: [FaultKind; 13] = [
    FaultKind::Crash,
    FaultKind::Crash,
    FaultKind::Blackout,
    FaultKind::Blackout,
    FaultKind::DiskFailure,
    FaultKind::Move,
    FaultKind::Isolation,
    FaultKind::Cut,
    FaultKind::Partition,
    FaultKind::LossyNetwork,
    FaultKind::LateMessages,
    FaultKind::Suspension,
    FaultKind::Snapshot,
];

/// Runs one voter and up to three learners. Of the faults, only those with these numbers are
/// injected: 0 and 1 before the copy, 2 and 3 after it, and the others once it is put back.
pub(super) async fn run(world: &World, faults: &Faults) {
    world.create_cluster(1).await;
    world.add_learner(2).await;
    let has_third = world.chance(50);
    if has_third {
        world.add_learner(3).await;
    }
    let mut injector = FaultInjector::new(world, &ClientHistory::default());
    inject(world, &mut injector, faults.range(..2)).await;
    let is_stopped = world.chance(20);
    if is_stopped {
        world.stop(VOTER).await;
    }
    let old = world.copy_disks(VOTER);
    if is_stopped {
        world.start(VOTER).await;
    }
    // Often the voter is not restarted between the copy and the loss: the harder case.
    if world.chance(50) {
        inject(world, &mut injector, faults.range(2..4)).await;
    }
    if has_third && world.chance(50) {
        note!("Node 3 will not know what the voter loses:");
        world.crash(3).await;
    }
    if world.chance(25) {
        world.add_learner(4).await;
    }
    grant_and_remember(world).await;

    world.crash(VOTER).await;
    world.replace_disks(VOTER, old);
    trace::end();
    if world.chance(50) {
        world.isolate(VOTER);
    }
    let last_sound_start = world.last_start(VOTER);
    world.start(VOTER).await;
    inject(world, &mut injector, faults.range(4..)).await;
    wait_secs(10).await;
    check(world, last_sound_start).await;
}

/// Injects a fault for each number, and ends them all.
async fn inject(world: &World, injector: &mut FaultInjector, numbers: impl Iterator) {
    for _ in numbers {
        sleep(Duration::from_millis(world.roll(1_000) as u64)).await;
        injector.inject(KINDS[world.roll(KINDS.len())]).await;
    }
    injector.end_faults().await;
    world.last_late_message().await;
    wait_secs(5).await;
}

/// Has the voter grant a use, and waits until the running learners have its record on disk.
async fn grant_and_remember(world: &World) {
    world.converged().await;
    let granted = world.call(VOTER, async |ledger| ledger.spend(spend(1, 1, 1)).await).await;
    assert_matches!(granted, Some(Ok(Ok(_))));
    wait_secs(12).await;
}

/// Checks that the voter knows of its old disk, and that the use is granted nowhere again.
async fn check(world: &World, last_sound_start: u64) {
    let known = world.node(2).peers.incarnations.peer(NodeId(VOTER)).unwrap();
    assert_eq!(known.incarnation, last_sound_start, "node 2 has accepted an old disk");
    for node in world.ids() {
        assert_eq!(world.node(node).peers.is_old(), node == VOTER, "node {node} is taken for old");
        let again = world.call(node, async |ledger| ledger.spend(spend(1, 1, 2)).await).await;
        assert!(!matches!(again, Some(Ok(Ok(_)))), "node {node} grants the use again");
    }
}
