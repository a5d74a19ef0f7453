//! Checks that a cluster grants uses as soon as a majority is sound.
//!
//! Random faults come and go, which can hide that a cluster is stuck: the next fault frees it. So
//! one node keeps its faults while the others must grant. Source: TigerBeetle's "liveness mode".

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::{join_all, select_all};
use tokio::time::{sleep, timeout};

use super::super::RaftLedger;
use super::link::Link;
use super::random_faults::FaultInjector;
use super::story::note;
use super::world::World;
use crate::{Ledger as _, NodeId};

/// How long a majority of a healed cluster may take to grant a use.
const GRANTS_WITHIN: Duration = Duration::from_secs(5);

/// The same if it needs each of its nodes. A faulty leader pauses after 5 s, and a node may then
/// wait 3 s for a lost piece of a snapshot.
const CATCHES_UP_WITHIN: Duration = Duration::from_secs(20);

/// Ends the faults of all nodes but one, which gets more. Checks that another voter soon grants a
/// use. Returns `false`, and does nothing, if the majority needs that node.
pub(super) async fn check_without_one(world: &World, injector: &FaultInjector) -> bool {
    let faulty = if world.chance(50) { injector.leader() } else { injector.victim() };
    if is_needed(world, faulty) {
        return false;
    }
    injector.end_faults_but_of(Some(faulty)).await;
    let others = || world.ids().into_iter().filter(|other| *other != faulty);
    match world.roll(7) {
        0 => others().for_each(|other| world.cut(other, faulty)),
        1 => others().for_each(|other| world.cut(faulty, other)),
        2 => others().filter(|_| world.chance(50)).for_each(|other| world.cut(other, faulty)),
        3 => world.crash(faulty).await,
        4 => world.close_port(faulty),
        5 => world.lose_entries(faulty),
        _ => {}
    }
    let voters = &world.voters() - &BTreeSet::from([faulty]);
    let granting = select_all(voters.iter().map(|node| Box::pin(grant(world, *node))));
    // A late heartbeat hides the pause of a faulty leader, so that fault lasts until it has arrived.
    let within = world.time_to_last_late_message() + CATCHES_UP_WITHIN;
    let is_granted = timeout(within, granting).await.is_ok();
    let statuses = || world.all(|ledger| format!("{:?}", ledger.status()));
    assert!(is_granted, "none of {voters:?} grants uses without node {faulty}: {:#?}", statuses());
    true
}

/// Checks that most voters soon grant a use. All faults must have ended.
pub(super) async fn check_healed(world: &World) {
    let voters = world.voters();
    let granting = voters.iter().map(|node| timeout(GRANTS_WITHIN, grant(world, *node)));
    let granted = join_all(granting).await.into_iter().filter(Result::is_ok).count();
    assert!(granted * 2 > voters.len(), "{granted} of the voters {voters:?} grant uses");
}

/// Returns `true` if the log of any member has voters whose majority needs `node`.
fn is_needed(world: &World, node: u64) -> bool {
    let needs = |ledger: &RaftLedger| {
        ledger.view.metrics(|metrics| {
            let mut sets = metrics.membership_config.membership().get_joint_config().iter();
            sets.any(|voters| voters.len() < 3 && voters.contains(&NodeId(node)))
        })
    };
    world.members().into_iter().filter_map(|id| world.running(id)).any(|ledger| needs(&ledger))
}

/// Returns once a node has granted a use of a link that was just minted.
async fn grant(world: &World, node: u64) {
    // A stale node refuses downloads. Its commands may be too old to be repeated.
    while world.read(node, |ledger| ledger.staleness().is_stale()) != Some(false) {
        sleep(Duration::from_millis(50)).await;
    }
    let link = Link::fresh(world, node);
    for request in 0.. {
        let spend = link.spend(request);
        match world.call(node, async |ledger| ledger.spend(spend).await).await {
            Some(Ok(Ok(_))) => return,
            other => note!("node {node} does not grant yet: {other:?}"),
        }
        sleep(Duration::from_millis(50)).await;
    }
}
