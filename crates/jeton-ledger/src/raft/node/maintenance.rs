//! The maintenance task of a node. It runs four times a second. An idle lone node runs it every five
//! seconds instead, and turns off the engine's ticks: it has no one to send heartbeats to.
//!
//! - A leader with other members writes an empty entry if none was written for a second, so that
//!   the others know how fresh they are.
//! - The clock is watched.
//! - A node stands for election once its start is announced, unless its clock is off, it has
//!   forgotten what it acknowledged, or its state differs from that of others.
//! - A node of which a task has panicked stops, so that another one leads.
//! - The leader finishes a half-done change of the members, and runs the autopilot.
//! - The leader raises the state version once all members support a higher one.
//! - The leader notes which members make no progress.
//! - A node whose address has changed reports it.
//! - A node that no other one reaches logs that once.
//! - Voters that do not lead keep connections to each other open, which an election would need.
//! - What the other nodes have acknowledged is written to disk.
//! - Ephemeral nodes that have left are forgotten.
//! - A snapshot is made if one is due, even without spends.
//! - Space is kept back for the log.
//!
//! After the engine has stopped it does nothing: a node that cannot take part must not look alive.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::{join, join_all};
use tokio::task::JoinHandle;

use super::announcement::Announcement;
use super::reachability::Reachability;
use crate::autopilot::VoterCount;
use crate::raft::members::{Autopilot, CHANGE_MAX, Changes};
use crate::raft::peers::{MemberChange, Peers, Request, View};
use crate::raft::runtime::{Instant, Panics, off_thread, sleep, spawn, timeout};
use crate::raft::spend::Forwarder;
use crate::raft::store::{Compactor, Raft};
use crate::size::Size;
use crate::{State, WatchTopic};

/// How long the task waits between two runs.
const PERIOD: Duration = Duration::from_millis(250);

/// The longest time for which a leader with other members writes nothing.
const QUIET_MAX: Duration = Duration::from_secs(1);

/// How long a job may take before it is dropped and tried again.
const JOB_MAX: Duration = Duration::from_secs(3);

/// How often a node reports its new address, or asks whether it is still a member, until it hears a
/// leader.
const ASK_AGAIN: Duration = Duration::from_secs(2);

/// How often voters that do not lead use the connections between them. Opening a connection takes
/// several round trips, too long while there is no leader.
const KEEP_WARM: Duration = Duration::from_secs(1);

/// How many connections to each voter are kept open: a new leader sends entries and heartbeats at
/// the same time, and both again if they are lost. Simulated connections need no time to open.
const WARM_CONNECTIONS: Size = Size { shipped: 4, in_tests: 1 };

/// How often to check that space is kept back for the log. The first time is after the start: on a
/// full disk, the small files that each start writes need some of that space.
const KEEP_RESERVE: Duration = Duration::from_secs(2);

/// How often it is written to disk what the other nodes have acknowledged.
const PERSIST_EVERY: Duration = Duration::from_secs(10);

/// The maintenance task. It ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Maintenance(JoinHandle<()>);

impl Drop for Maintenance {
    fn drop(&mut self) {
        self.stop();
    }
}

/// The parts of a node that the maintenance task uses.
pub(crate) struct MaintenanceContext {
    pub(crate) raft: Raft,
    pub(crate) view: View,
    pub(crate) peers: Arc<Peers>,
    pub(crate) forwarder: Arc<Forwarder>,
    pub(crate) changes: Arc<Changes>,
    pub(crate) compactor: Arc<Compactor>,
    pub(crate) reachability: Reachability,
    pub(crate) announcement: Announcement,
    pub(crate) panics: Panics,
    pub(crate) voters: Option<VoterCount>,
}

impl Maintenance {
    pub(crate) fn stop(&self) {
        self.0.abort();
    }

    pub(crate) fn start(node: MaintenanceContext) -> Self {
        let panics = node.panics.clone();
        let persisting = persist_records(node.view.clone(), Arc::clone(&node.peers));
        let mut maintenance = MaintenanceLoop {
            autopilot: Arc::new(Autopilot::new(Arc::clone(&node.changes), node.voters)),
            node,
            is_stopped: false,
            may_lead: false,
            is_clock_wrong: false,
            is_clock_believed: false,
            is_unreached_logged: false,
            asked_at: None,
            warmed_at: None,
            reserved_at: Instant::now(),
            has_reserved: false,
            leading: BackgroundJob::default(),
            handing_over: BackgroundJob::default(),
            changing_members: BackgroundJob::default(),
        };
        let running = async move {
            loop {
                let idle_at = maintenance.node.view.idle_at();
                maintenance.run().await;
                sleep(PERIOD).await;
                if let Some(index) = idle_at {
                    maintenance.rest(index).await;
                }
            }
        };
        Self(spawn(panics.watch(async {
            join(running, persisting).await;
        })))
    }
}

/// Writes the small files from time to time. A disk that hangs must not stop the other work.
async fn persist_records(view: View, peers: Arc<Peers>) {
    sleep(PERSIST_EVERY).await;
    while view.runs() {
        peers.forget_departed();
        let shared = Arc::clone(&peers);
        if let Err(error) = off_thread(move || shared.incarnations.persist()).await {
            tracing::warn!(
                %error, "what the other nodes have acknowledged cannot be written"
            );
        }
        let shared = Arc::clone(&peers);
        if let Err(error) = off_thread(move || shared.clock.persist()).await {
            tracing::warn!(%error, "the file `clock` cannot be written");
        }
        sleep(PERSIST_EVERY).await;
    }
}

struct MaintenanceLoop {
    node: MaintenanceContext,
    autopilot: Arc<Autopilot>,
    is_stopped: bool,
    /// Whether elections are enabled.
    may_lead: bool,
    is_clock_wrong: bool,
    is_clock_believed: bool,
    is_unreached_logged: bool,
    asked_at: Option<Instant>,
    warmed_at: Option<Instant>,
    reserved_at: Instant,
    /// Whether space has been kept back since the start, or at least tried.
    has_reserved: bool,
    leading: BackgroundJob,
    /// A leader that cannot hand over must go on with its other work.
    handing_over: BackgroundJob,
    changing_members: BackgroundJob,
}

/// Work that does not delay the loop. The flag says whether it is running.
#[derive(Default)]
struct BackgroundJob(Arc<AtomicBool>);

impl BackgroundJob {
    /// Starts `job`, unless the last one is still running. Drops it after `within`.
    fn start(&self, within: Duration, job: impl Future<Output = ()> + Send + 'static) {
        if self.0.swap(true, Ordering::AcqRel) {
            return;
        }
        let is_running = Arc::clone(&self.0);
        spawn(async move {
            let _ = timeout(within, job).await;
            is_running.store(false, Ordering::Release);
        });
    }
}

impl MaintenanceLoop {
    async fn run(&mut self) {
        self.stop_after_panic();
        if !self.node.view.runs() {
            return;
        }
        if self.reserved_at.elapsed() >= KEEP_RESERVE {
            self.reserved_at = Instant::now();
            self.has_reserved = true;
            self.node.compactor.log.keep_reserve();
        }
        self.check_clock();
        self.check_candidacy();
        self.check_reachability();
        self.node.peers.stalls.observe(&self.node.view);
        self.node.compactor.make_snapshot_if_due().await;
        // A leader asks, too: it may have a successor of which it has not heard.
        if let Some(request) = self.request_for_leader() {
            let forwarder = Arc::clone(&self.node.forwarder);
            spawn(async move { forwarder.ask_leader(&request).await });
        }
        if self.autopilot.next_step().is_some() {
            let autopilot = Arc::clone(&self.autopilot);
            self.changing_members.start(CHANGE_MAX, async move { autopilot.take_step().await });
        }
        if self.node.view.is_leader() {
            let applied = &self.node.peers.applied;
            let can_upgrade = applied.version() < applied.newest_version();
            let absent = can_upgrade.then(|| self.autopilot.absent());
            let forwarder = Arc::clone(&self.node.forwarder);
            let changes = Arc::clone(&self.node.changes);
            self.leading.start(JOB_MAX, async move {
                changes.tidy().await;
                if let Some(absent) = absent {
                    forwarder.upgrade(&absent, JOB_MAX).await;
                }
                forwarder.write_if_quiet(QUIET_MAX, JOB_MAX).await;
                forwarder.write_if_idle(JOB_MAX).await;
            });
        }
        self.keep_warm();
    }

    /// Runs rarely, and without the engine's ticks, for as long as the log ends at `index` and nothing
    /// is wrong.
    async fn rest(&mut self, index: u64) {
        if self.node.view.idle_at() != Some(index) || !self.may_rest() {
            return;
        }
        self.node.raft.runtime_config().tick(false);
        while self.may_rest() && self.node.view.stays_idle(index).await {
            self.run().await;
        }
        self.node.raft.runtime_config().tick(true);
    }

    /// Returns `false` while this node waits for something that causes no entry, such as free space.
    fn may_rest(&self) -> bool {
        let Compactor { log, snapshots, .. } = &*self.node.compactor;
        self.may_lead
            && self.has_reserved
            && !self.is_clock_wrong
            && log.shortage().is_none()
            && snapshots.fault().is_none()
    }

    /// Sends requests to the other voters. A leader exchanges messages with them anyway.
    fn keep_warm(&mut self) {
        let is_warm = self.warmed_at.is_some_and(|at| at.elapsed() < KEEP_WARM);
        if is_warm || self.node.view.is_leader() {
            return;
        }
        self.warmed_at = Some(Instant::now());
        for voter in self.node.view.fellow_voters() {
            let Some(voter) = self.node.peers.address(voter) else { continue };
            let peers = Arc::clone(&self.node.peers);
            spawn(async move {
                let request = Request::Members;
                let ask = || peers.ask(&voter, &request, KEEP_WARM);
                // Only the exchange matters, not the response.
                join_all((0..WARM_CONNECTIONS.get()).map(|_| ask())).await;
            });
        }
    }

    /// Returns the request that this node has for the leader, if one is due.
    fn request_for_leader(&mut self) -> Option<Request> {
        if self.asked_at.is_some_and(|at| at.elapsed() < ASK_AGAIN) {
            return None;
        }
        let own = self.node.peers.identity.node_id;
        // A removed node hears from no leader; a response says that it was removed.
        let request = match self.node.changes.moved_to() {
            Some(address) => Some(Request::Change(MemberChange::SetAddress(own, address))),
            None => self.is_silent().then_some(Request::Members),
        };
        self.asked_at = request.as_ref().map(|_| Instant::now());
        request
    }

    /// Stops the engine if only some of its tasks have panicked.
    fn stop_after_panic(&mut self) {
        if self.node.panics.happened() && !self.is_stopped {
            self.is_stopped = true;
            tracing::error!("the ledger panicked and counts no use of a link until a restart");
            let raft = self.node.raft.clone();
            spawn(async move { raft.shutdown().await });
        }
    }

    /// Lets this node stand for election if it may lead, and else has another voter lead.
    fn check_candidacy(&mut self) {
        let is_able = self.node.peers.why_not_lead().is_none();
        let may_lead = is_able && self.node.announcement.is_done();
        if may_lead != self.may_lead {
            self.may_lead = may_lead;
            self.node.raft.runtime_config().elect(may_lead);
        }
        if !is_able && self.node.view.is_leader() {
            let changes = Arc::clone(&self.node.changes);
            self.handing_over.start(JOB_MAX, async move {
                let _ = changes.transfer_leader(None).await;
            });
        }
    }

    fn check_clock(&mut self) {
        let peers = &self.node.peers;
        let others_ahead = peers.others_ahead();
        let reached = peers.applied.show(State::reached);
        peers.clock.observe(others_ahead, (!self.node.view.is_lone()).then_some(reached));
        let fault = peers.clock.fault(reached);
        let is_believed = peers.clock.is_believed();
        if (is_believed, fault.is_some()) != (self.is_clock_believed, self.is_clock_wrong) {
            self.is_clock_believed = is_believed;
            peers.applied.topics().announce(WatchTopic::Access);
        }
        if fault.is_some() != self.is_clock_wrong {
            self.is_clock_wrong = fault.is_some();
            match fault {
                Some(fault) => tracing::error!("{fault}; correct it (NTP)"),
                None => tracing::info!("the clock is right again"),
            }
        }
    }

    fn check_reachability(&mut self) {
        if self.is_unreached_logged {
            return;
        }
        if let Some(alarm) = self.node.reachability.alarm() {
            self.is_unreached_logged = true;
            tracing::warn!("{}", alarm.to_unnamed_line());
        }
    }

    fn is_silent(&self) -> bool {
        self.node.peers.fresh_for().is_none_or(|age| age > ASK_AGAIN)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU32;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_job_that_hangs_keeps_the_next_from_starting_until_it_is_dropped() {
        let (job, starts) = (BackgroundJob::default(), Arc::new(AtomicU32::new(0)));
        for expected in [1, 1, 2] {
            let counter = Arc::clone(&starts);
            job.start(JOB_MAX, async move {
                counter.fetch_add(1, Ordering::Relaxed);
                std::future::pending::<()>().await;
            });
            sleep(JOB_MAX * 2 / 3).await;
            assert_eq!(starts.load(Ordering::Relaxed), expected);
        }
    }
}
