//! Simulation runs in which nodes join, leave and lose their disks during other faults, and no
//! operator changes the members.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::autopilot::{PERSISTENT, within};
use super::history::ClientHistory;
use super::link::CLIENTS;
use super::random_faults::{FaultInjector, FaultKind};
use super::seeds::Faults;
use super::simulation::{FAULTS, LOG_RETENTION, check_non_members};
use super::story::note;
use super::world::World;
use super::{RaftLedger, liveness, wait_secs};
use crate::autopilot::VoterCount;
use crate::{MemberTraits, Membership as _, MembershipError, NodeId};

const KINDS: [FaultKind; 10] = [
    FaultKind::Isolation,
    FaultKind::Cut,
    FaultKind::Partition,
    FaultKind::LossyNetwork,
    FaultKind::LateMessages,
    FaultKind::Crash,
    FaultKind::SlowDisk,
    FaultKind::WrongClock,
    FaultKind::Transfer,
    FaultKind::Snapshot,
];

/// The highest number of machines at a time.
const MACHINES_MAX: usize = 8;

/// Ephemeral nodes have ids above this.
const EPHEMERAL_IDS: u64 = 100;

/// What happened to the members in a run, to check that the runs cover all cases.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum ChurnEvent {
    MoreVoters,
    LostVoterReplaced,
    RunningVoterReplaced,
    StoppedNodeRemoved,
    RunningNodeRemoved,
}

impl ChurnEvent {
    pub(super) const COUNT: usize = 5;
}

/// Starts and stops machines, as an orchestrator does.
struct Orchestrator {
    world: World,
    started: u64,
    /// Each task returns its node, if the leader has refused it for good.
    joins: Vec<JoinHandle<Option<u64>>>,
}

pub(super) async fn run(world: World, faults: &Faults) -> BTreeSet<ChurnEvent> {
    let wanted = [3, 5][world.roll(2)];
    world.set_log_retention(LOG_RETENTION);
    world.inner().voters = VoterCount::new(wanted);
    world.create_cluster(3).await;
    world.report_no_servers().await;
    let history = ClientHistory::default();
    let clients = (0..CLIENTS).map(|client| {
        let (history, world) = (history.clone(), world.clone());
        tokio::spawn(async move { history.run_client(&world, client).await })
    });
    let clients: Vec<_> = clients.collect();
    let watcher = tokio::spawn(watch_members(world.clone(), history.clone()));

    let mut injector = FaultInjector::new(&world, &history);
    let mut orchestrator = Orchestrator { world: world.clone(), started: 3, joins: Vec::new() };
    for number in (0..FAULTS).filter(|number| faults.contains(number)) {
        orchestrator.act().await;
        // Often the fault hits in the middle of the change.
        let pause_max_ms = [30, 3_000][world.roll(2)];
        sleep(Duration::from_millis(world.roll(pause_max_ms) as u64)).await;
        if number % 3 == 2 {
            injector.end_faults().await;
        }
        injector.inject(KINDS[world.roll(KINDS.len())]).await;
        // A few faults outlast the autopilot's timers.
        let seconds = match world.roll(40) {
            0 => 310,
            1..3 => 70,
            _ => world.roll(6) as u64,
        };
        wait_secs(seconds).await;
    }
    injector.end_faults().await;
    world.last_late_message().await;
    within(60, "all nodes join", || orchestrator.joins.iter().all(JoinHandle::is_finished)).await;
    let joins = join_all(orchestrator.joins).await;
    let refused = joins.into_iter().filter_map(Result::unwrap).collect();
    settle(&world, wanted as usize, &refused).await;
    liveness::check_healed(&world).await;

    history.end();
    join_all(clients).await.into_iter().for_each(|client| client.unwrap());
    history.check(&world, &world.converged().await);
    check_non_members(&world).await;
    watcher.await.unwrap()
}

/// Waits until the members have settled. Fails with the leader's list if that takes over 90 s.
async fn settle(world: &World, wanted: usize, refused: &BTreeSet<u64>) {
    let give_up = Instant::now() + Duration::from_secs(90);
    while !is_settled(world, wanted, refused) {
        if Instant::now() >= give_up {
            let members = world.call(world.ids()[0], async |ledger| ledger.members().await).await;
            panic!("the members do not settle with {wanted} voters: {members:?}");
        }
        sleep(Duration::from_millis(20)).await;
    }
}

/// Returns `true` if all members run, and as many of them vote as can and should.
fn is_settled(world: &World, wanted: usize, refused: &BTreeSet<u64>) -> bool {
    let members = world.members();
    let persistent =
        world.ids().into_iter().filter(|id| *id < EPHEMERAL_IDS && !refused.contains(id));
    let possible = if persistent.clone().count() < 5 { 3 } else { 5 };
    members.iter().all(|id| world.running(*id).is_some())
        && members.is_superset(&persistent.collect())
        && world.voters().len() == wanted.min(possible)
}

/// Checks each change of the members until the clients stop.
async fn watch_members(world: World, history: ClientHistory) -> BTreeSet<ChurnEvent> {
    let (mut events, mut before) = (BTreeSet::new(), world.membership());
    let mut joined = BTreeSet::new();
    while !history.is_over() {
        sleep(Duration::from_millis(50)).await;
        let now = world.membership();
        assert!(now.voter_ids().all(|id| id.0 < EPHEMERAL_IDS), "an ephemeral node votes");
        for node in world.ids().into_iter().filter(|id| *id < EPHEMERAL_IDS) {
            // A new leader may drop an admission that was not committed. The new node is then rightly
            // refused as a non-member (seed 607).
            if world.read(node, RaftLedger::is_removed) == Some(true) {
                assert!(!joined.contains(&node), "node {node} takes itself for removed");
            } else if now.get_node(&NodeId(node)).is_some() {
                joined.insert(node);
            }
        }
        if now.log_id() <= before.log_id() || now.membership().get_joint_config().len() > 1 {
            continue;
        }
        let [old, new] = [&before, &now].map(|one| one.voter_ids().collect::<BTreeSet<_>>());
        assert!(new.len() >= old.len(), "the voters {old:?} became {new:?}");
        events.extend((new.len() > old.len()).then_some(ChurnEvent::MoreVoters));
        for demoted in old.difference(&new) {
            events.insert(match world.running(demoted.0) {
                Some(_) => ChurnEvent::RunningVoterReplaced,
                None => ChurnEvent::LostVoterReplaced,
            });
        }
        for (removed, _) in before.nodes().filter(|(id, _)| now.get_node(id).is_none()) {
            note!("node {} is no member any more", removed.0);
            history.node_removed(removed.0);
            events.insert(match world.running(removed.0) {
                Some(_) => ChurnEvent::RunningNodeRemoved,
                None => ChurnEvent::StoppedNodeRemoved,
            });
        }
        before = now;
    }
    events
}

impl Orchestrator {
    async fn act(&mut self) {
        let world = self.world.clone();
        let ids = world.ids();
        let node = ids[world.roll(ids.len())];
        match (world.roll(6), node > EPHEMERAL_IDS) {
            (0, _) if ids.len() < MACHINES_MAX => self.start(PERSISTENT, None).await,
            (1 | 2, _) if ids.len() < MACHINES_MAX => {
                self.start(MemberTraits::EPHEMERAL, None).await;
            }
            (3, true) => {
                // If that fails, the leader has to notice.
                let _ = world.call(node, async |ledger| ledger.leave().await).await;
                world.destroy(node).await;
            }
            (4, true) => drop(world.destroy(node).await),
            (_, true) => self.start(MemberTraits::EPHEMERAL, Some(world.destroy(node).await)).await,
            (_, false) if self.may_lose_a_disk() => {
                self.start(PERSISTENT, Some(world.destroy(node).await)).await;
            }
            (_, false) => {}
        }
    }

    /// Returns `true` once no member lists a persistent node that is lost, and all joins are over.
    fn may_lose_a_disk(&self) -> bool {
        let listed = self.world.all(|ledger| Vec::from_iter(ledger.view.members().into_keys()));
        let ids = self.world.ids();
        listed.iter().flatten().all(|id| id.0 > EPHEMERAL_IDS || ids.contains(&id.0))
            && self.joins.iter().all(JoinHandle::is_finished)
    }

    /// Starts a node that keeps trying to join through any other node.
    async fn start(&mut self, traits: MemberTraits, address: Option<String>) {
        self.started += 1;
        let node = self.started + if traits.is_ephemeral { EPHEMERAL_IDS } else { 0 };
        let (world, address) =
            (self.world.clone(), address.unwrap_or_else(|| format!("node-{node}")));
        world.start_new(node, &address).await;
        self.joins.push(tokio::spawn(async move {
            let mut is_first_attempt = true;
            while world.ids().contains(&node) {
                let members = Vec::from_iter(world.members());
                let (peer, address) = (members[world.roll(members.len())], address.clone());
                let admitted =
                    world.call(peer, async move |it| it.admit(NodeId(node), address, traits).await);
                match admitted.await {
                    Some(Ok(())) => return None,
                    // The leader has met the node in a failed attempt, so it needs a new directory.
                    Some(Err(MembershipError::WasMember(_))) => {
                        assert!(!is_first_attempt, "the new node {node} is taken for a former one");
                        return Some(node);
                    }
                    Some(Err(_)) | None => wait_secs(1).await,
                }
                is_first_attempt = false;
            }
            None
        }));
    }
}
