//! Several nodes in one thread, with simulated disks, clocks and network. Time is virtual and all
//! randomness comes from a seed, so the same seed always gives the same run.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn};
use std::ops::RangeInclusive;
use std::panic;
use std::pin::pin;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once};
use std::task::Waker;
use std::time::Duration;

use jeton_core::os::clock::Clock;
use openraft::AsyncRuntime as _;
use tokio::time::{Instant, sleep};

use super::super::life::{KEPT_ENTRIES, Opening, SNAPSHOT_EVERY};
use super::super::peers::MESSAGE_FORMATS;
use super::super::runtime::Runtime;
use super::super::store::RollbackGuard;
use super::super::types::StoredMembership;
use super::network::{Network, SimTransport};
use super::processor::{self, DiskDelays, Processor};
use super::seeded::{random_millis, set_seed};
use super::sim_disk::{Dice, DiskFailure, SimDisk, Survivors};
use super::story::{Story, is_quiet, note};
use super::trace::{self, Tracing};
use super::*;
use crate::autopilot::VoterCount;
use crate::log::{LedgerId, Log, SegmentLen, Turn, Writer};
use crate::size::IS_SHIPPED;
use crate::{Membership as _, NodeId, StateVersion, snapshot};

pub(super) const NOW: u64 = 1_790_000_000;
const LEDGER: [u8; 16] = [7; 16];

/// The longest time that a disk takes for a write, in milliseconds.
const WRITE_MAX_MS: u64 = 4;

thread_local! {
    static PANICS: Cell<usize> = const { Cell::new(0) };
    /// Wakes the simulation of this thread, so that it fails as soon as a task of a node panics.
    static MAIN: RefCell<Option<Waker>> = const { RefCell::new(None) };
}

/// The message of a panic that belongs to a simulation.
const PLANTED: &str = "planted";

/// Counts the panics of each thread. Otherwise, a panic in a task would look like the failure of a
/// node.
fn count_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let default_hook = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            if panic.payload().downcast_ref() == Some(&PLANTED) {
                return;
            }
            PANICS.set(PANICS.get() + 1);
            if !is_quiet() {
                default_hook(panic);
            }
            if let Some(waker) = MAIN.take() {
                waker.wake();
            }
        }));
    });
    PANICS.set(0);
}

/// Runs `simulation` in virtual time. If it fails, prints what happened in it.
pub(super) fn simulate<F: Future>(seed: u64, simulation: impl FnOnce(World) -> F) -> F::Output {
    count_panics();
    set_seed(seed);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .on_thread_park(processor::note_idle)
        .build()
        .unwrap();
    let world = {
        let _virtual_time = runtime.enter();
        World::new(seed)
    };
    let output = runtime.block_on(async {
        let (_story, _tracing) = (Story::begin(), Tracing::begin());
        let mut simulation = pin!(simulation(world.clone()));
        poll_fn(|context| {
            assert_eq!(PANICS.get(), 0, "a task of a node panicked");
            MAIN.set(Some(context.waker().clone()));
            simulation.as_mut().poll(context)
        })
        .await
    });
    drop(runtime);
    // The transport of each node holds the world, so neither would ever be freed.
    let nodes = std::mem::take(&mut world.inner().nodes);
    drop(nodes);
    assert_eq!(PANICS.get(), 0, "a task of a node panicked");
    output
}

/// All nodes and the network between them. Clones are handles to the same world.
#[derive(Clone, Debug)]
pub(super) struct World(Arc<Mutex<Inner>>);

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) dice: Dice,
    run: u64,
    true_time: Arc<TrueTime>,
    nodes: BTreeMap<u64, SimMachine>,
    pub(super) network: Network,
    log_retention: LogRetention,
    /// For nodes that start from now on.
    pub(super) election_timeout: ElectionTimeout,
    /// For nodes that start from now on.
    pub(super) voters: Option<VoterCount>,
    /// How often machines were suspended.
    suspensions: u32,
}

/// How much log each node keeps.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogRetention {
    /// A snapshot is due after this many bytes of log.
    pub(super) snapshot_every: u64,
    /// The number of entries to keep behind a snapshot.
    pub(super) entries: u64,
}

/// A machine: its disks, its clock, its processor, and its node if it is running.
#[derive(Debug)]
struct SimMachine {
    address: String,
    disks: [SimDisk; 3],
    clock: Arc<SimClock>,
    /// The number of its last start.
    run: u64,
    /// The highest state version and the message formats that its jeton supports.
    jeton: (StateVersion, RangeInclusive<u16>),
    ledger: Option<Arc<RaftLedger>>,
    /// The guard of the node's last start, which still knows what that start had applied.
    last_guard: Option<Arc<RollbackGuard>>,
    /// Whether a test may have taken synced data from the disks.
    is_tampered: bool,
    processor: Processor,
}

/// The time that right clocks show.
#[derive(Debug)]
struct TrueTime {
    began: Instant,
    /// The seconds that passed while all machines were suspended.
    skipped: AtomicU64,
}

impl TrueTime {
    /// Returns the time since all machines booted.
    fn uptime(&self) -> Duration {
        self.began.elapsed() + Duration::from_secs(self.skipped.load(Ordering::SeqCst))
    }

    fn now(&self) -> u64 {
        NOW + self.uptime().as_secs()
    }
}

#[derive(Debug)]
struct SimClock {
    true_time: Arc<TrueTime>,
    offset: AtomicI64,
}

impl Clock for SimClock {
    fn now(&self) -> UnixSeconds {
        let offset = self.offset.load(Ordering::SeqCst);
        UnixSeconds::new(self.true_time.now().saturating_add_signed(offset))
    }

    fn uptime(&self) -> Duration {
        self.true_time.uptime()
    }
}

impl World {
    fn new(seed: u64) -> Self {
        let true_time = TrueTime { began: Instant::now(), skipped: AtomicU64::new(0) };
        Self(Arc::new(Mutex::new(Inner {
            dice: Dice(seed),
            run: 0,
            true_time: Arc::new(true_time),
            nodes: BTreeMap::new(),
            network: Network::default(),
            log_retention: LogRetention { snapshot_every: SNAPSHOT_EVERY, entries: KEPT_ENTRIES },
            election_timeout: ElectionTimeout::default(),
            voters: None,
            suspensions: 0,
        })))
    }

    pub(super) fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap()
    }

    pub(super) fn roll(&self, sides: usize) -> usize {
        self.inner().dice.roll(sides)
    }

    /// Returns `true` with a probability of `percent`.
    pub(super) fn chance(&self, percent: usize) -> bool {
        self.roll(100) < percent
    }

    /// Sets the log retention of nodes that start from now on.
    pub(super) fn set_log_retention(&self, log_retention: LogRetention) {
        self.inner().log_retention = log_retention;
    }

    pub(super) fn ids(&self) -> Vec<u64> {
        self.inner().nodes.keys().copied().collect()
    }

    /// Returns the time that right clocks show.
    pub(super) fn true_time(&self) -> u64 {
        self.inner().true_time.now()
    }

    /// Returns the time since the simulation began, with suspensions of all machines.
    pub(super) fn elapsed(&self) -> Duration {
        self.inner().true_time.uptime()
    }

    /// Returns how often machines were suspended so far.
    pub(super) fn suspensions(&self) -> u32 {
        self.inner().suspensions
    }

    /// Suspends all machines together: only wall clocks go on.
    pub(super) fn suspend_all(&self, seconds: u64) {
        note!("all machines are suspended for {seconds} s");
        let mut inner = self.inner();
        inner.suspensions += 1;
        inner.true_time.skipped.fetch_add(seconds, Ordering::SeqCst);
    }

    /// Sets the clock of a machine `offset` seconds off the true time.
    pub(super) fn set_clock(&self, node: u64, offset: i64) {
        if self.inner().nodes[&node].clock.offset.swap(offset, Ordering::SeqCst) != offset {
            note!("the clock of node {node} is set {offset} s off");
        }
    }

    /// Replaces the disks of a machine.
    pub(super) fn replace_disks(&self, node: u64, disks: [SimDisk; 3]) {
        note!("the disks of node {node} are replaced");
        trace::disk_replaced(node);
        self.inner().nodes.get_mut(&node).unwrap().is_tampered = true;
        self.inner().nodes.get_mut(&node).unwrap().disks = disks;
    }

    /// Returns handles to the disks of a machine: log, snapshots, and the directory itself.
    pub(super) fn disks(&self, node: u64) -> [SimDisk; 3] {
        self.inner().nodes.get_mut(&node).unwrap().is_tampered = true;
        self.inner().nodes[&node].disks.each_ref().map(SimDisk::handle)
    }

    pub(super) fn copy_disks(&self, node: u64) -> [SimDisk; 3] {
        note!("the disks of node {node} are copied");
        let inner = self.inner();
        inner.nodes[&node].disks.each_ref().map(|disk| disk.reboot(Survivors::Everything))
    }

    pub(super) fn identity(node: u64) -> Identity {
        let node_id = NodeId(node);
        Identity { ledger_id: LEDGER, node_id, born_at: UnixSeconds::new(NOW) }
    }

    /// Adds a machine with an empty log.
    pub(super) fn add_machine(&self, node: u64) {
        let disks = [SimDisk::new(), SimDisk::new(), SimDisk::new()];
        let log = Box::new(disks[0].handle());
        drop(Log::create(log, LedgerId(LEDGER), segment_len()).unwrap());
        let mut inner = self.inner();
        let true_time = Arc::clone(&inner.true_time);
        let clock = Arc::new(SimClock { true_time, offset: AtomicI64::new(0) });
        let (jeton, processor) = ((StateVersion::NEWEST, MESSAGE_FORMATS), Processor::new(node));
        let address = format!("node-{node}");
        let machine = SimMachine {
            address,
            disks,
            clock,
            run: 0,
            jeton,
            ledger: None,
            last_guard: None,
            is_tampered: false,
            processor,
        };
        inner.nodes.insert(node, machine);
    }

    /// Gives a machine another address, which the next start of its node knows.
    pub(super) fn move_machine(&self, node: u64, address: &str) {
        address.clone_into(&mut self.inner().nodes.get_mut(&node).unwrap().address);
    }

    pub(super) fn machine_at(&self, address: &str) -> Option<u64> {
        self.inner().nodes.iter().find(|(_, one)| one.address == address).map(|(id, _)| *id)
    }

    /// Installs another version of jeton, which the next start runs.
    pub(super) fn install(&self, node: u64, jeton: (StateVersion, RangeInclusive<u16>)) {
        self.inner().nodes.get_mut(&node).unwrap().jeton = jeton;
    }

    /// Starts the node on a machine.
    pub(super) async fn start(&self, node: u64) -> Arc<RaftLedger> {
        self.try_start(node).await.unwrap()
    }

    /// Starts the node on a machine, unless it refuses what is on its disks.
    pub(super) async fn try_start(&self, node: u64) -> Result<Arc<RaftLedger>, OpenError> {
        note!("node {node} starts");
        let (opening, processor) = {
            let mut inner = self.inner();
            inner.run += 1;
            let Inner { run, log_retention, election_timeout, voters, .. } = *inner;
            let machine = inner.nodes.get_mut(&node).unwrap();
            machine.run = run;
            machine.processor = Processor::new(node);
            let (newest_version, formats) = machine.jeton.clone();
            let [log, snapshots, home] = machine.disks.each_ref().map(|disk| disk.handle());
            let home = [home, machine.disks[2].handle()].map(|home| Box::new(home) as _);
            let transport = Arc::new(SimTransport::new(self, node));
            let address = Some(machine.address.clone());
            let opening = Opening {
                dir: "simulated".into(),
                identity: Self::identity(node),
                first: State::new(Self::identity(node).born_at),
                log: Box::new(log),
                snapshots: Box::new(snapshots),
                home,
                boot_id: "simulated".to_owned(),
                clock: Arc::clone(&machine.clock) as Arc<dyn Clock>,
                options: Options {
                    transport,
                    address,
                    election_timeout,
                    voters,
                    ..Options::default()
                },
                snapshot_every: log_retention.snapshot_every,
                kept_entries: log_retention.entries,
                incarnation: run,
                newest_version,
                formats,
                segment_len: segment_len(),
                start_writer: |log, state| Ok(Writer::simulated(log, state, write_soon)),
            };
            (opening, machine.processor.clone())
        };
        let started = processor.call(Box::pin(RaftLedger::start(opening))).await.unwrap();
        let ledger = Arc::new(started?);
        let mut inner = self.inner();
        let machine = inner.nodes.get_mut(&node).unwrap();
        machine.ledger = Some(Arc::clone(&ledger));
        let guard = ledger.rollback_guard();
        if let Some(last) = machine.last_guard.replace(Arc::clone(guard))
            && !machine.is_tampered
        {
            guard.examine(last.checkpoint(), "the last start");
            assert!(!guard.is_rolled_back(), "node {node} takes a fault for a rollback");
        }
        Ok(ledger)
    }

    /// Returns a node, which must be running.
    pub(super) fn node(&self, node: u64) -> Arc<RaftLedger> {
        self.running(node).unwrap()
    }

    pub(super) fn running(&self, node: u64) -> Option<Arc<RaftLedger>> {
        self.inner().nodes.get(&node)?.ledger.clone()
    }

    fn running_on(&self, node: u64) -> Option<(Arc<RaftLedger>, Processor)> {
        let inner = self.inner();
        let machine = inner.nodes.get(&node)?;
        Some((machine.ledger.clone()?, machine.processor.clone()))
    }

    /// Has a node do something. Returns `None` if it is down or loses its power.
    pub(super) async fn call<T>(
        &self,
        node: u64,
        work: impl AsyncFnOnce(Arc<RaftLedger>) -> T,
    ) -> Option<T> {
        let (ledger, processor) = self.running_on(node)?;
        processor.call(work(ledger)).await
    }

    /// Reads something of a node. Returns `None` if it is down or suspended.
    pub(super) fn read<T>(&self, node: u64, read: impl FnOnce(&RaftLedger) -> T) -> Option<T> {
        let (ledger, processor) = self.running_on(node)?;
        processor.runs().then(|| processor.run(|| read(&ledger)))
    }

    /// Suspends a machine until [`World::resume`], or stops its process. The monotonic clock of a
    /// suspended machine stands still.
    pub(super) fn suspend(&self, node: u64, is_whole_machine: bool) {
        note!("node {node} is {}", if is_whole_machine { "suspended" } else { "stopped" });
        let mut inner = self.inner();
        inner.suspensions += 1;
        inner.nodes[&node].processor.suspend(is_whole_machine);
    }

    /// Lets a suspended machine go on.
    pub(super) fn resume(&self, node: u64) {
        if self.inner().nodes[&node].processor.resume() {
            note!("node {node} goes on");
        }
    }

    /// Stops a node gracefully: a leader transfers its leadership first.
    pub(super) async fn stop(&self, node: u64) {
        note!("node {node} is shut down");
        let transfer = async |ledger: Arc<RaftLedger>| {
            if ledger.is_leader() {
                let _ = ledger.changes.transfer_leader(None).await;
            }
        };
        self.call(node, transfer).await;
        let Some((ledger, processor)) = self.running_on(node) else { return };
        self.inner().nodes.get_mut(&node).unwrap().ledger = None;
        let writer = Arc::downgrade(&ledger.writer);
        processor.call(close(ledger)).await;
        processor.power_off();
        if writer.strong_count() > 0 {
            // A task that waits for a slow disk holds the log until tokio drops it.
            tokio::task::yield_now().await;
        }
    }

    /// Makes one of the next operations of one disk fail; in three of five cases, the disk is that
    /// of the log.
    pub(super) fn plan_disk_fault(&self, node: u64, fault: DiskFailure) {
        let (disk, n) = (self.roll(5).saturating_sub(2), self.roll(40) as u64);
        let n = if disk == 0 { n } else { n % 8 };
        note!("operation {n} of disk {disk} of node {node} will fail: {fault:?}");
        self.inner().nodes[&node].disks[disk].plan(n, fault);
    }

    /// Makes the disks of a node slow, until its next start.
    pub(super) fn slow_down_disks(&self, node: u64, delays: DiskDelays) {
        if self.inner().nodes[&node].processor.set_disk_delays(delays) {
            note!("node {node} has {delays:?}");
        }
    }

    /// Cuts the power of a machine, and returns once its tasks have ended. Writes that were not
    /// synced may be lost.
    pub(super) async fn crash(&self, node: u64) {
        note!("node {node} loses its power");
        let seed = self.roll(usize::MAX) as u64;
        let ledger = {
            let mut inner = self.inner();
            let machine = inner.nodes.get_mut(&node).unwrap();
            machine.disks =
                machine.disks.each_ref().map(|disk| disk.reboot(Survivors::Sectors(seed)));
            machine.processor.power_off();
            machine.ledger.take()
        };
        drop(ledger);
        tokio::task::yield_now().await;
    }

    /// Cuts the power of a machine, and discards it with its disks. Returns its address.
    pub(super) async fn destroy(&self, node: u64) -> String {
        self.crash(node).await;
        note!("node {node} is gone for good");
        self.inner().nodes.remove(&node).unwrap().address
    }

    /// Has the engine of a node panic, in its main task or in another one.
    pub(super) async fn plant_panic(&self, node: u64, is_main_task: bool) {
        let panicking = self.node(node);
        let panicked = panicking.raft.with_raft_state(move |_| {
            if is_main_task {
                panic::panic_any(PLANTED);
            }
            drop(Runtime::spawn(async { panic::panic_any(PLANTED) }));
        });
        assert_eq!(panicked.await.is_err(), is_main_task);
    }

    /// Creates a cluster of the voters `1..=count`.
    pub(super) async fn create_cluster(&self, count: u64) {
        self.add_machine(1);
        self.start(1).await.bootstrap().await.unwrap();
        let others: BTreeSet<u64> = (2..=count).collect();
        for node in &others {
            self.add_learner(*node).await;
        }
        if !others.is_empty() {
            self.node(1).promote(others.into_iter().map(NodeId).collect()).await.unwrap();
        }
    }

    /// Starts a new node and adds it as a learner.
    pub(super) async fn add_learner(&self, node: u64) -> Arc<RaftLedger> {
        self.add_machine(node);
        let ledger = self.start(node).await;
        let member = self.inner().nodes.values().find_map(|machine| machine.ledger.clone());
        member.unwrap().add_learner(NodeId(node), format!("node-{node}")).await.unwrap();
        ledger
    }

    /// Returns the newest membership that a running node knows to be committed.
    pub(super) fn membership(&self) -> Arc<StoredMembership> {
        let running = self.ids().into_iter().filter_map(|id| self.running(id));
        let known = running
            .map(|one| one.view.metrics(|metrics| metrics.committed_membership_config.clone()));
        known.max_by_key(|config| *config.log_id()).unwrap()
    }

    pub(super) fn members(&self) -> BTreeSet<u64> {
        self.membership().nodes().map(|(id, _)| id.0).collect()
    }

    pub(super) fn voters(&self) -> BTreeSet<u64> {
        self.membership().voter_ids().map(|id| id.0).collect()
    }

    /// Returns the machines whose nodes are not members, in order.
    pub(super) fn non_members(&self) -> Vec<u64> {
        let members = self.members();
        self.ids().into_iter().filter(|id| !members.contains(id)).collect()
    }

    /// Returns the incarnation of the last start of `node`.
    pub(super) fn last_start(&self, node: u64) -> u64 {
        self.inner().nodes[&node].run
    }

    /// Waits until the running members agree on a leader; returns it.
    pub(super) async fn leader(&self) -> u64 {
        for _ in 0..3_000 {
            let leaders: BTreeSet<_> = self.all(|ledger| ledger.status().leader);
            if let [Some(leader)] = Vec::from_iter(leaders)[..]
                && self.running(leader.0).is_some_and(|ledger| ledger.is_leader())
            {
                return leader.0;
            }
            sleep(Duration::from_millis(10)).await;
        }
        panic!("no leader: {:?}", self.all(|ledger| format!("{:?}", ledger.status())));
    }

    /// Waits until `node` knows a leader; returns it.
    pub(super) async fn leader_of(&self, node: u64) -> u64 {
        loop {
            if let Some(leader) = self.node(node).status().leader {
                return leader.0;
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    /// Returns the distinct results of `get` over all running members.
    pub(super) fn all<T: Ord>(&self, get: impl Fn(&RaftLedger) -> T) -> BTreeSet<T> {
        self.members().into_iter().filter_map(|id| self.read(id, &get)).collect()
    }

    /// Waits until all running members are ready and have applied the same log; returns their
    /// state.
    pub(super) async fn converged(&self) -> State {
        for _ in 0..3_000 {
            let last: BTreeSet<_> = self.all(|one| one.view.metrics(|m| m.last_log_index));
            let applied = self.all(|one| Some(one.status().applied));
            let ready = self.all(|one| one.status().ready.is_ok());
            if last.len() == 1 && applied == last && ready == BTreeSet::from([true]) {
                let hashes = self.all(|one| one.applied.show(snapshot::state_hash));
                assert_eq!(hashes.len(), 1, "the nodes have different states");
                let any = self.members().into_iter().find_map(|id| self.running(id)).unwrap();
                return any.applied.show(State::clone);
            }
            sleep(Duration::from_millis(10)).await;
        }
        panic!("the nodes do not converge: {:#?}", self.all(|one| format!("{:?}", one.status())));
    }
}

/// Has the disk write what is in the log's queue. Other nodes, and this one, go on meanwhile.
fn write_soon(turn: Turn) {
    let takes = Duration::from_millis(random_millis(WRITE_MAX_MS));
    processor::spawn(async move {
        processor::sleep(takes).await;
        processor::wait_for_disk(|delays| delays.log).await;
        turn.take();
    });
}

/// Closes a node without a message to the others.
async fn close(ledger: Arc<RaftLedger>) {
    let _ = ledger.raft.shutdown().await;
    let mut ledger = ledger;
    for _ in 0..20_000 {
        ledger = match Arc::try_unwrap(ledger) {
            Ok(ledger) => return ledger.close().await,
            Err(shared) => shared,
        };
        sleep(Duration::from_millis(1)).await;
    }
    panic!("a stopped node is still in use");
}

fn segment_len() -> SegmentLen {
    if IS_SHIPPED.get() { SegmentLen::default() } else { SegmentLen::new(16 * 1024).unwrap() }
}

#[test]
fn a_run_frees_its_world() {
    let world = simulate(1, |world| async move {
        world.create_cluster(3).await;
        Arc::downgrade(&world.0)
    });
    assert_eq!(world.strong_count(), 0);
}
