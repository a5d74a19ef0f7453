//! Disks and networks that are slow.

use super::processor::DiskDelays;
use super::world::simulate;
use super::*;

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
