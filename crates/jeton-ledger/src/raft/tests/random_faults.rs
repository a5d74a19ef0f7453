//! The random faults of a simulation run.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::super::RaftLedger;
use super::super::store::{Acknowledged, PeerRecord};
use super::history::ClientHistory;
use super::network::NetworkFaults;
use super::processor::DiskDelays;
use super::sim_disk::{DiskFailure, SimDisk};
use super::story::note;
use super::world::World;
use super::{nodes, upgrade};
use crate::{Ledger as _, Membership as _, MembershipError, NodeId};

/// The highest number of machines, including those that were replaced.
const MACHINES_MAX: usize = 6;

/// The time limit for a membership change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(3);

/// A network that loses and duplicates messages.
const LOSSY_NETWORK: NetworkFaults = NetworkFaults {
    lost_percent: 5,
    duplicated_percent: 10,
    delay_max_ms: 50,
    late_percent: 0,
    late_max_ms: 0,
};

/// A network on which some messages are under way for very long, or arrive twice.
const LATE_MESSAGES: NetworkFaults = NetworkFaults { duplicated_percent: 10, ..GOOD_NETWORK };

/// A network without faults.
const GOOD_NETWORK: NetworkFaults = NetworkFaults {
    lost_percent: 0,
    duplicated_percent: 0,
    delay_max_ms: 5,
    late_percent: 0,
    late_max_ms: 0,
};

/// A kind of fault, or a change that makes faults interesting.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum FaultKind {
    /// A node is cut off.
    Isolation,
    /// One link is cut in one direction.
    Cut,
    /// The nodes are split into two groups.
    Partition,
    /// The network loses and duplicates messages.
    LossyNetwork,
    /// Some messages are under way for up to 90 s.
    LateMessages,
    /// A machine loses its power and starts again.
    Crash,
    /// So it does after a failure of one of its disks.
    DiskFailure,
    /// The disks of a node take up to 4 s for a write.
    SlowDisk,
    /// All machines lose their power together, and start in any order.
    Blackout,
    /// A node starts from an old copy of its disks.
    OldDisk,
    /// A disk reports syncs that it does not do, and a power failure shows it: the log loses what
    /// the node has acknowledged. Its other files may be newer. A non-member writes only at its
    /// start, so for it this is the same as an old disk.
    LyingDisk,
    /// A bit of one of its files changes while a node is down.
    FlippedBit,
    /// A machine is suspended, or the process of its node is stopped.
    Suspension,
    /// All machines are suspended together.
    CommonSuspension,
    /// A clock is less than a minute off.
    InexactClock,
    /// A clock is so far off that the other nodes reject it.
    WrongClock,
    /// The leadership is transferred.
    Transfer,
    /// Nodes are promoted or demoted.
    Voters,
    /// Nodes restart one after the other as a later version of jeton, but perhaps not all. Nodes that
    /// are added later have it, too.
    Upgrade,
    /// A machine is replaced, and its node starts again.
    Replacement,
    /// A node restarts at another address. It is the same one throughout a run: two that have moved
    /// may not find each other.
    Move,
    /// A node takes a snapshot, which shortens its log.
    Snapshot,
    /// Nothing happens for longer than a node may be stale.
    Quiet,
}

impl FaultKind {
    pub(super) const ALL: [Self; 23] = [
        Self::Isolation,
        Self::Cut,
        Self::Partition,
        Self::LossyNetwork,
        Self::LateMessages,
        Self::Crash,
        Self::DiskFailure,
        Self::SlowDisk,
        Self::Blackout,
        Self::OldDisk,
        Self::LyingDisk,
        Self::FlippedBit,
        Self::Suspension,
        Self::CommonSuspension,
        Self::InexactClock,
        Self::WrongClock,
        Self::Transfer,
        Self::Voters,
        Self::Upgrade,
        Self::Replacement,
        Self::Move,
        Self::Snapshot,
        Self::Quiet,
    ];

    /// Returns `true` if the kinds may meet in one run. A machine that is suspended while its clock
    /// is set back cannot know for how long.
    pub(super) fn can_meet(self, other: Self) -> bool {
        let suspends = |one| matches!(one, Self::Suspension | Self::CommonSuspension);
        let sets_clocks = |one| matches!(one, Self::InexactClock | Self::WrongClock);
        !(suspends(self) && sets_clocks(other) || suspends(other) && sets_clocks(self))
    }

    /// Returns `true` if the fault hits one node, in any role.
    pub(super) const fn hits_one_node(self) -> bool {
        match self {
            Self::Isolation
            | Self::Cut
            | Self::Crash
            | Self::DiskFailure
            | Self::SlowDisk
            | Self::OldDisk
            | Self::LyingDisk
            | Self::FlippedBit
            | Self::Suspension
            | Self::InexactClock
            | Self::WrongClock
            | Self::Replacement
            | Self::Move
            | Self::Snapshot => true,
            Self::Partition
            | Self::Blackout
            | Self::LossyNetwork
            | Self::LateMessages
            | Self::CommonSuspension
            | Self::Transfer
            | Self::Voters
            | Self::Upgrade
            | Self::Quiet => false,
        }
    }
}

/// What a node was when a fault hit it.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Role {
    Leader,
    Follower,
    Learner,
    /// Removed, or never added.
    NonMember,
}

impl Role {
    pub(super) const ALL: [Self; 4] =
        [Self::Leader, Self::Follower, Self::Learner, Self::NonMember];
}

/// Injects faults into a world with clients.
pub(super) struct FaultInjector {
    world: World,
    history: ClientHistory,
    /// The node that moves.
    mover: Option<u64>,
    /// How often each kind of fault had an effect, by the role of the node that was chosen for it.
    pub(super) hits: BTreeMap<(FaultKind, Role), usize>,
}

/// An older copy of a node's disks.
struct Backup {
    /// The number of the node's last start before the copy.
    run: u64,
    /// What the node had acknowledged before the copy.
    acknowledged: Acknowledged,
    disks: [SimDisk; 3],
}

impl Backup {
    /// Returns `true` if it lacks what a peer has recorded of the node's last start.
    fn lacks(&self, peer: PeerRecord) -> bool {
        peer.incarnation != self.run || peer.acknowledged > self.acknowledged
    }
}

impl FaultInjector {
    pub(super) fn new(world: &World, history: &ClientHistory) -> Self {
        Self { world: world.clone(), history: history.clone(), mover: None, hits: BTreeMap::new() }
    }

    /// Injects one fault. Some end by themselves, others with [`FaultInjector::end_faults`].
    pub(super) async fn inject(&mut self, kind: FaultKind) {
        note!("{kind:?}:");
        let world = self.world.clone();
        let (node, other) = (self.victim(), self.random_node());
        let mut role = self.role(node);
        let mut has_effect = true;
        match kind {
            FaultKind::Isolation => world.isolate(node),
            FaultKind::Cut => world.cut(node, other),
            FaultKind::Partition => self.split(),
            FaultKind::LossyNetwork => world.set_network_faults(LOSSY_NETWORK),
            FaultKind::LateMessages => {
                let late_max_ms = [1_000, 15_000, 90_000][world.roll(3)];
                let late_percent = 1 + world.roll(20);
                let faults = NetworkFaults { late_percent, late_max_ms, ..LATE_MESSAGES };
                world.set_network_faults(faults);
            }
            FaultKind::Crash => self.crash_and_restart(node, None).await,
            FaultKind::DiskFailure => {
                let full = DiskFailure::Error(io::ErrorKind::StorageFull);
                let failure = if world.chance(50) { DiskFailure::PowerFailure } else { full };
                self.crash_and_restart(node, Some(failure)).await;
            }
            FaultKind::SlowDisk => self.slow_down_disks(node),
            FaultKind::Blackout => self.black_out().await,
            FaultKind::OldDisk | FaultKind::LyingDisk => {
                has_effect = self.start_old_disk(node, kind).await;
            }
            FaultKind::FlippedBit => has_effect = self.start_damaged(node).await,
            FaultKind::Suspension => self.suspend(node),
            FaultKind::CommonSuspension => world.suspend_all(10 + world.roll(1_200) as u64),
            FaultKind::InexactClock => {
                world.set_clock(node, world.roll(120).cast_signed() as i64 - 60);
            }
            FaultKind::WrongClock => role = self.set_wrong_clock(),
            FaultKind::Transfer => {
                let change = async |ledger: Arc<RaftLedger>| {
                    ledger.transfer_leader(Some(NodeId(other))).await
                };
                has_effect = matches!(self.change_at(node, change).await, Some(Ok(())));
            }
            FaultKind::Voters => has_effect = self.change_voters().await,
            FaultKind::Upgrade => {
                for node in world.ids().into_iter().filter(|_| world.chance(80)) {
                    upgrade::restart_with(&world, node, &upgrade::later_jeton()).await;
                }
            }
            FaultKind::Replacement => has_effect = self.replace(node).await,
            FaultKind::Move => {
                let node = *self.mover.get_or_insert(node);
                role = self.role(node);
                has_effect = self.move_node(node).await;
            }
            FaultKind::Snapshot => {
                let trigger =
                    async |ledger: Arc<RaftLedger>| ledger.raft.trigger().snapshot().await;
                has_effect = world.call(node, trigger).await.is_some();
            }
            FaultKind::Quiet => sleep(Duration::from_secs(12)).await,
        }
        *self.hits.entry((kind, role)).or_default() += usize::from(has_effect);
    }

    fn count(&self, kind: FaultKind) -> usize {
        Role::ALL.iter().filter_map(|role| self.hits.get(&(kind, *role))).sum()
    }

    fn role(&self, node: u64) -> Role {
        if self.world.read(node, RaftLedger::is_leader) == Some(true) {
            Role::Leader
        } else if self.world.voters().contains(&node) {
            Role::Follower
        } else if self.world.members().contains(&node) {
            Role::Learner
        } else {
            Role::NonMember
        }
    }

    /// Ends all faults that last.
    pub(super) async fn end_faults(&self) {
        note!("All faults end:");
        self.end_faults_but_of(None).await;
    }

    /// Ends all faults that last, except those of one node and its links.
    pub(super) async fn end_faults_but_of(&self, faulty: Option<u64>) {
        match faulty {
            Some(node) => self.world.heal_but(node),
            None => self.world.heal(),
        }
        self.world.set_network_faults(GOOD_NETWORK);
        for node in self.world.ids().into_iter().filter(|node| Some(*node) != faulty) {
            self.world.set_clock(node, 0);
            self.world.resume(node);
            self.world.slow_down_disks(node, DiskDelays::default());
            if self.world.running(node).is_none() {
                self.world.start(node).await;
            }
        }
    }

    fn random_node(&self) -> u64 {
        let ids = self.world.ids();
        ids[self.world.roll(ids.len())]
    }

    /// Returns a random node for a fault. Prefers a non-member, because few runs have one.
    pub(super) fn victim(&self) -> u64 {
        let non_member = self.world.non_members().first().copied();
        non_member.filter(|_| self.world.chance(30)).unwrap_or_else(|| self.random_node())
    }

    fn random_member(&self) -> u64 {
        let members = Vec::from_iter(self.world.members());
        members[self.world.roll(members.len())]
    }

    /// Cuts all links between two random groups of nodes.
    fn split(&self) {
        let (one, two): (Vec<u64>, Vec<u64>) =
            self.world.ids().into_iter().partition(|_| self.world.chance(50));
        for (one, two) in one.iter().flat_map(|one| two.iter().map(move |two| (*one, *two))) {
            self.world.cut(one, two);
            self.world.cut(two, one);
        }
    }

    /// Suspends a machine, or stops the process of its node, for up to 40 s.
    fn suspend(&self, node: u64) {
        let world = self.world.clone();
        world.suspend(node, world.chance(50));
        let duration = Duration::from_millis(world.roll(40_000) as u64);
        tokio::spawn(async move {
            sleep(duration).await;
            world.resume(node);
        });
    }

    /// Restarts a node at a new address. Returns `false` if its log does not list it yet: it could
    /// tell nobody, and would have to join again.
    async fn move_node(&self, node: u64) -> bool {
        let is_listed = self.world.read(node, |ledger| ledger.view.is_member()) == Some(true);
        if is_listed {
            self.world.stop(node).await;
            self.world.move_machine(node, &format!("node-{node}-{}", self.count(FaultKind::Move)));
            self.world.start(node).await;
        }
        is_listed
    }

    /// Crashes and restarts a node, after an optional fault of one of its disks.
    async fn crash_and_restart(&self, node: u64, fault: Option<DiskFailure>) {
        let world = &self.world;
        if let Some(fault) = fault {
            world.plan_disk_fault(node, fault);
            sleep(Duration::from_millis(world.roll(3_000) as u64)).await;
        }
        world.crash(node).await;
        sleep(Duration::from_millis(world.roll(3_000) as u64)).await;
        world.start(node).await;
    }

    fn slow_down_disks(&self, node: u64) {
        let [log, files] = [(); 2].map(|()| {
            let max_ms = [50, 500, 4_000][self.world.roll(3)];
            Duration::from_millis(self.world.roll(max_ms) as u64)
        });
        self.world.slow_down_disks(node, DiskDelays { log, files });
    }

    async fn black_out(&self) {
        let (world, mut down) = (&self.world, self.world.ids());
        for node in &down {
            world.crash(*node).await;
        }
        while !down.is_empty() {
            // Often a node starts while the one before it still announces its start.
            let pause_max_ms = [10, 2_000][world.roll(2)];
            sleep(Duration::from_millis(world.roll(pause_max_ms) as u64)).await;
            world.start(down.swap_remove(world.roll(down.len()))).await;
        }
    }

    /// Sets one clock so far off that the other nodes reject it. Only one clock is wrong at a time,
    /// and it is ahead and behind in turns; otherwise wrong clocks could agree. Returns the role of
    /// its node.
    fn set_wrong_clock(&self) -> Role {
        for node in self.world.ids() {
            self.world.set_clock(node, 0);
        }
        let offset = 61 + self.world.roll(4_000).cast_signed() as i64;
        let node = if self.world.chance(50) { self.leader() } else { self.victim() };
        let is_ahead = self.count(FaultKind::WrongClock).is_multiple_of(2);
        self.world.set_clock(node, if is_ahead { offset } else { -offset });
        self.role(node)
    }

    /// Returns a node that considers itself the leader, or any node if there is none.
    pub(super) fn leader(&self) -> u64 {
        let is_leader = |node: &u64| self.world.read(*node, |one| one.is_leader()) == Some(true);
        self.world.ids().into_iter().find(is_leader).unwrap_or_else(|| self.random_node())
    }

    /// Requests a membership change at a node. Returns `None` if the node is down, or if the
    /// request times out halfway.
    async fn change_at(
        &self,
        node: u64,
        change: impl AsyncFnOnce(Arc<RaftLedger>) -> Result<(), MembershipError>,
    ) -> Option<Result<(), MembershipError>> {
        timeout(CHANGE_TIMEOUT, self.world.call(node, change)).await.ok()?
    }

    /// Promotes or demotes two random nodes. Returns `true` if that succeeded.
    async fn change_voters(&self) -> bool {
        let both = nodes([self.random_node(), self.random_node()]);
        let promotes = self.world.chance(50);
        let change = async |ledger: Arc<RaftLedger>| {
            if promotes { ledger.promote(both).await } else { ledger.demote(both).await }
        };
        matches!(self.change_at(self.random_node(), change).await, Some(Ok(())))
    }

    /// Replaces the machine `old`, which is lost or cut off, with a new one. Then the old one is
    /// back; if it was removed from the cluster, the members must refuse it. Returns `true` if it
    /// was replaced, or if that was refused because it is not a member.
    async fn replace(&self, old: u64) -> bool {
        let world = &self.world;
        if world.ids().len() == MACHINES_MAX {
            return false;
        }
        let is_lost = world.chance(50);
        if is_lost {
            world.crash(old).await;
        } else {
            world.isolate(old);
        }
        let new = world.ids().last().unwrap() + 1;
        world.add_machine(new);
        if self.count(FaultKind::Upgrade) > 0 {
            world.install(new, upgrade::later_jeton());
        }
        world.start(new).await;
        let was_member = world.members().contains(&old);
        let mut has_effect = false;
        for _ in 0..2 {
            match self.replace_member(old, new).await {
                Some(Ok(())) => self.history.node_removed(old),
                Some(Err(MembershipError::NotAMember(id))) if id.0 == old && !was_member => {}
                Some(Err(_)) | None => continue,
            }
            has_effect = true;
        }
        if is_lost {
            world.start(old).await;
        } else {
            world.reconnect(old);
        }
        has_effect
    }

    async fn replace_member(&self, old: u64, new: u64) -> Option<Result<(), MembershipError>> {
        let node = self.random_member();
        let add = async |ledger: Arc<RaftLedger>| {
            ledger.add_learner(NodeId(new), format!("node-{new}")).await
        };
        self.change_at(node, add).await?.ok()?;
        let replace = async |ledger: Arc<RaftLedger>| {
            match ledger.replace(NodeId(old), NodeId(new)).await {
                // The old node was a learner.
                Err(MembershipError::EvenVoters(_)) => ledger.remove(nodes([old])).await,
                other => other,
            }
        };
        self.change_at(node, replace).await
    }

    /// Runs a node on an older copy of its disks for a while. The other nodes must refuse it. Does
    /// nothing if no member knows that the copy is old.
    async fn start_old_disk(&self, node: u64, kind: FaultKind) -> bool {
        let world = &self.world;
        if world.chance(50) {
            // Random faults rarely let all nodes know.
            self.end_faults().await;
            world.leader().await;
        }
        let is_member = world.members().contains(&node);
        let lies = is_member && kind == FaultKind::LyingDisk;
        let keeps_running = lies || is_member && world.chance(50);
        let Some(mut backup) = self.back_up(node, keeps_running).await else { return false };
        sleep(Duration::from_millis(world.roll(6_000) as u64)).await;
        // Only nodes that know what the backup lacks can refuse it.
        // Another one would accept it, and refuse the newest disk afterwards.
        let knows = |other: &u64| {
            let peer = world.read(*other, |one| one.peers.incarnations.peer(NodeId(node)));
            let start = world.last_start(node);
            let peer = peer.flatten().filter(|peer| peer.incarnation == start);
            world.members().contains(other) && peer.is_some_and(|peer| backup.lacks(peer))
        };
        let unaware: Vec<_> =
            world.ids().into_iter().filter(|id| *id != node && !knows(id)).collect();
        if unaware.len() + 1 == world.ids().len() {
            return false;
        }
        for other in &unaware {
            world.crash(*other).await;
            // A late message from the old disk must not reach it after its restart.
            world.cut(node, *other);
        }
        world.crash(node).await;
        let current = world.copy_disks(node);
        for (old, new) in backup.disks.iter_mut().zip(&current).skip(1) {
            if lies && world.chance(50) {
                *old = SimDisk::with_files(&new.files());
            }
        }
        world.replace_disks(node, backup.disks);
        let is_refused = match world.try_start(node).await {
            // The files contradict each other.
            Err(_) if lies => true,
            started => self.watch_old_disk(&started.unwrap()).await,
        };
        let start = world.last_start(node);
        for other in world.ids() {
            let known = world.read(other, |one| one.peers.incarnations.peer(NodeId(node)));
            let is_accepted = known.flatten().is_some_and(|known| known.incarnation == start);
            assert!(!is_accepted, "node {other} has accepted an old disk");
        }
        world.crash(node).await;
        world.replace_disks(node, current);
        world.reconnect(node);
        for node in unaware.into_iter().chain([node]) {
            world.start(node).await;
        }
        is_refused
    }

    /// Returns `true` once the other nodes refuse a node on an old disk, or `false` after a while.
    async fn watch_old_disk(&self, ledger: &RaftLedger) -> bool {
        let end = Instant::now() + Duration::from_millis(self.world.roll(6_000) as u64);
        while Instant::now() < end {
            sleep(Duration::from_millis(100)).await;
            assert!(!ledger.is_leader(), "a node on an old disk is the leader");
            if ledger.status().ready.unwrap_err().to_string().contains("old disk") {
                return true;
            }
        }
        false
    }

    /// Flips a bit in a file of a node that is down. The node must refuse to start, and gets its file
    /// back; or it does as well as before. Returns `true` if it refused.
    async fn start_damaged(&self, node: u64) -> bool {
        let world = &self.world;
        world.crash(node).await;
        let (whole, mut damaged) = (world.copy_disks(node), world.copy_disks(node));
        let disk = &mut damaged[world.roll(3)];
        let mut files = disk.files();
        // The rest of a segment is zeros.
        let len = |bytes: &[u8]| bytes.iter().rposition(|byte| *byte != 0).map_or(0, |at| at + 1);
        let mut written: Vec<_> = files.iter_mut().filter(|(_, bytes)| len(bytes) > 0).collect();
        if !written.is_empty() {
            let (name, bytes) = written.swap_remove(world.roll(written.len()));
            let bit = world.roll(8 * len(bytes));
            note!("bit {bit} of the file `{name}` of node {node} is flipped");
            bytes[bit / 8] ^= 1 << (bit % 8);
            *disk = SimDisk::with_files(&files);
        }
        world.replace_disks(node, damaged);
        let is_refused = world.try_start(node).await.is_err();
        if is_refused {
            world.replace_disks(node, whole);
            world.start(node).await;
        }
        is_refused
    }

    /// Copies the disks of a node, either while it runs or while it is stopped.
    async fn back_up(&self, node: u64, keeps_running: bool) -> Option<Backup> {
        // A sole voter grants from an old disk for a while: see `sole_voter`.
        let (has_other_voters, run, acknowledged) = self.world.read(node, |ledger| {
            let has_other_voters = ledger.view.metrics(|metrics| {
                let config = metrics.membership_config.membership().get_joint_config();
                config.iter().all(|voters| voters.len() > 1)
            });
            let run = ledger.peers.incarnations.current().unwrap();
            (has_other_voters, run, ledger.peers.acknowledged())
        })?;
        if !keeps_running {
            self.world.stop(node).await;
        }
        let disks = self.world.copy_disks(node);
        if !keeps_running {
            self.world.start(node).await;
        }
        has_other_voters.then_some(Backup { run, acknowledged, disks })
    }
}
