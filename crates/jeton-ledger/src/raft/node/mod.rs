//! A running node: [`RaftLedger`].
//!
//! | file | what it holds |
//! |---|---|
//! | `mod` | [`Ledger`] for [`RaftLedger`], and its shutdown |
//! | `membership` | [`Membership`](crate::Membership) for [`RaftLedger`] |
//! | `readiness` | whether it can grant a use now, who leads, and how old its state is |
//! | `announcement` | tells the voters of each start |
//! | `receive` | the server side: what it does with the messages of other nodes |
//! | `reachability` | whether the other nodes reach this one |
//! | `maintenance` | the maintenance task: what it does periodically |
//! | `survivor` | its state after the cluster has lost its majority |

mod announcement;
mod maintenance;
mod membership;
mod reachability;
mod readiness;
mod receive;
mod survivor;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::try_join_all;
use jeton_core::os::disk_fault::DiskFault;
use jeton_core::token::{Purpose, UnixSeconds, UseLimit, UserName, VerifiedToken};
use tokio::sync::watch;

use crate::autopilot::VoterCount;
use crate::log::Writer;
use crate::raft::members::Changes;
use crate::raft::peers::{IncomingSnapshot, PeerRefusal, Peers, View};
use crate::raft::runtime::{sleep, timeout};
use crate::raft::spend::{Batcher, Forwarder};
use crate::raft::store::{Applied, Compactor, Identity, LogStore, Raft, RollbackGuard};
use crate::{
    AccessChange, ClockFault, Command, DeviceSpend, DownloadId, DownloadPage, DownloadQuery,
    DownloadRecord, DownloadRule, DownloadRules, DownloadSpend, Grant, Issuance, Ledger,
    LedgerError, LedgerFuture, LedgerStatus, Note, Outcome, OutcomeUnknown, RegistryChange,
    RequestId, Requester, Revocation, Spend, SpendRefusal, Standing, State, StateAt, StateVersion,
    TimeRange, TokenPage, TokenQuery, TokenRecord, Unavailable, Unready, WatchTopic,
};

pub(crate) use announcement::Announcement;
pub(crate) use maintenance::{Maintenance, MaintenanceContext};
pub(crate) use reachability::Reachability;

/// How long the engine's tasks may take to release the log after the engine has stopped. If they
/// take longer, the log is still locked, and the next open reports that.
const CLOSING_MAX: Duration = Duration::from_secs(5);

/// How many changes of one call are queued at a time, so that downloads find room in each entry.
const CHANGES_AT_ONCE: usize = 512;

/// How long to wait until this node has applied an access change that is committed, and how often.
const APPLIED_AGAIN: (Duration, u32) = (Duration::from_millis(5), 1_000);

/// How often to check whether the ledger has stopped, unless it is idle.
const STOPPED_CHECK: Duration = Duration::from_millis(500);

/// How long to wait until this node has applied that the ledger's time was set back, and how often.
/// An entry that was under way can set the time forward again.
const SET_BACK_AGAIN: (Duration, u32) = (Duration::from_millis(200), 10);

/// An open ledger whose log is replicated by Raft.
pub struct RaftLedger {
    pub(super) identity: Identity,
    pub(super) rollback: Arc<RollbackGuard>,
    pub(super) raft: Raft,
    pub(super) batcher: Batcher,
    pub(super) applied: Applied,
    pub(super) writer: Arc<Writer>,
    pub(super) log: LogStore,
    pub(super) compactor: Arc<Compactor>,
    pub(super) peers: Arc<Peers>,
    pub(super) view: View,
    pub(super) forwarder: Arc<Forwarder>,
    pub(super) changes: Arc<Changes>,
    pub(super) reachability: Reachability,
    pub(super) announcement: Announcement,
    pub(super) incoming: IncomingSnapshot,
    pub(super) maintenance: Maintenance,
    pub(super) max_staleness: Duration,
    pub(super) voters: Option<VoterCount>,
    /// The number of this start, which is random.
    pub(super) incarnation: u64,
    /// How many request ids were drawn since.
    pub(super) requests: AtomicU64,
    /// Its sender is dropped when the last user of `writer` has dropped it and the log is closed.
    pub(super) log_closed: watch::Receiver<()>,
}

impl RaftLedger {
    /// Closes a ledger that has one owner; see [`RaftLedger::close_shared`].
    pub async fn close(self) {
        Self::close_shared(Arc::new(self)).await;
    }

    /// Stops the engine, and returns once everything written is durable and the log is closed, so
    /// that another process can open the directory. The log is closed when every other owner has
    /// dropped the ledger. Does not transfer leadership.
    pub async fn close_shared(self: Arc<Self>) {
        // The others rely on the maintenance task meanwhile, if this node still leads.
        if self.vouch().is_ok() {
            self.compactor.make_snapshot_before_stop(self.applied.index()).await;
        }
        self.maintenance.stop();
        // If it fails, what others reported in the last seconds is forgotten.
        let _ = self.peers.incarnations.persist();
        self.compactor.snapshots.close();
        // It fails only if the engine had stopped by itself.
        let _ = self.raft.shutdown().await;
        let mut log_closed = self.log_closed.clone();
        drop(self);
        // The engine's tasks release the log a moment after it has stopped.
        if timeout(CLOSING_MAX, log_closed.changed()).await.is_err() {
            tracing::warn!("the ledger is closed, but its log is still open");
        }
    }

    /// Completes once the ledger has stopped for good, after a failed write or a panic, and returns
    /// the reason. Only a restart helps then.
    pub async fn stopped(&self) -> Unready {
        loop {
            if let Err(why @ (Unready::Log(_) | Unready::Stopped(_))) = self.readiness() {
                return why;
            }
            match self.view.idle_at() {
                Some(index) if self.view.stays_idle(index).await => {}
                Some(_) | None => sleep(STOPPED_CHECK).await,
            }
        }
    }

    async fn submit(&self, command: Command) -> Result<Outcome, LedgerError> {
        self.check_accepts(&command)?;
        self.batcher.submit(command).await
    }

    /// Fails if this node cannot take `command` now.
    fn check_accepts(&self, command: &Command) -> Result<(), LedgerError> {
        if !self.view.runs() {
            return Err(LedgerError::Unavailable(Unavailable::Stopped));
        }
        self.vouch()?;
        // Every version has these commands, so a starting node may forward them.
        let is_basic =
            matches!(command, Command::Spend(_) | Command::Revoke(_) | Command::Record { .. });
        match self.require(StateVersion::OLDEST_SERVED) {
            Err(Unavailable::Unready(Unready::Stale(_))) if is_basic => {}
            result => result.map_err(LedgerError::Unavailable)?,
        }
        if self.refuses_for_rollback(command) {
            return Err(unready(Unready::RolledBack));
        }
        self.check_room(command)
    }

    /// Fails if the disk has little room left, and `command` is not worth it: revocations and
    /// permissions are. Also fails if the disk hangs.
    fn check_room(&self, command: &Command) -> Result<(), LedgerError> {
        match self.decisive_fault() {
            Some(fault) if fault == DiskFault::Hung || !self.is_vital(command) => {
                Err(unready(Unready::Disk(fault)))
            }
            Some(_) | None => Ok(()),
        }
    }

    fn is_vital(&self, command: &Command) -> bool {
        match command {
            // What recurs would use up the room.
            Command::ChangeAccess { change: AccessChange::Report { server, report }, .. } => {
                self.applied.show(|state| {
                    let last = state.servers().get(server);
                    last.is_none_or(|last| last.position != report.position)
                })
            }
            Command::ChangeAccess { change: AccessChange::DateCrl { .. }, .. }
            | Command::Spend(_)
            | Command::Issue(_)
            | Command::SpendOnDevice(_)
            | Command::Register {
                change:
                    RegistryChange::RecordLink { .. }
                    | RegistryChange::RecordLinkWithFacts { .. }
                    | RegistryChange::LinkMailed { .. }
                    | RegistryChange::InvitationExpired(_)
                    | RegistryChange::Seen { .. },
                ..
            }
            | Command::Record { .. }
            | Command::Admit { .. }
            | Command::ClockReading(_)
            | Command::Upgrade(_)
            | Command::SetTimeBack(_) => false,
            Command::Revoke(_)
            | Command::RevokeWithDownloads(_)
            | Command::EndDownloads(_)
            | Command::ChangeAccess { .. }
            | Command::Register { .. }
            | Command::Permit { .. }
            | Command::PermitOnce { .. } => true,
        }
    }

    /// Carries out a command that ends downloads, and waits until this node has applied it.
    async fn end(&self, command: Command) -> Result<(), LedgerError> {
        let was_leader = self.is_leader();
        self.submit(command).await?;
        self.catch_up(was_leader).await
    }

    /// Waits until this node has applied the commands whose outcomes it has received. A node that
    /// `was_leader` before it submitted them, and still leads, has done so.
    async fn catch_up(&self, was_leader: bool) -> Result<(), LedgerError> {
        if was_leader && self.is_leader() {
            return Ok(());
        }
        let applied = self.change_access(AccessChange::Barrier).await;
        applied.map_err(|_| LedgerError::OutcomeUnknown(OutcomeUnknown::TimedOut))
    }

    /// Fails if what this node has applied may be wrong, which Raft does not notice: it has
    /// forgotten what it acknowledged, or other nodes hold another state.
    fn vouch(&self) -> Result<(), LedgerError> {
        if self.peers.is_old() {
            Err(unready(Unready::Refused(PeerRefusal::OldDirectory.to_string())))
        } else if self.peers.is_doubtful() {
            Err(unready(Unready::Doubtful))
        } else {
            Ok(())
        }
    }

    /// Fails unless `version` is in force. A stale node cannot know that it is not.
    fn require(&self, version: StateVersion) -> Result<(), Unavailable> {
        let is_in_force = || self.applied.version() >= version;
        if is_in_force() {
            return Ok(());
        }
        let staleness = self.staleness();
        if staleness.is_stale() {
            return Err(Unavailable::Unready(Unready::Stale(staleness)));
        }
        self.check_state_version().map_err(Unavailable::Unready)?;
        // The node may have caught up since the first check.
        if is_in_force() { Ok(()) } else { Err(Unavailable::OldMember) }
    }

    /// Sets the ledger's time back to this node's clock.
    async fn set_time_back(&self) -> Result<(), LedgerError> {
        let (pause, attempts) = SET_BACK_AGAIN;
        for _ in 0..attempts {
            if !matches!(self.clock_fault(), Some(ClockFault::Ledger(_))) {
                break;
            }
            self.submit(Command::SetTimeBack(self.peers.clock.now())).await?;
            sleep(pause).await;
        }
        Ok(())
    }

    /// Returns an idempotency key that no other node and no other start uses.
    fn next_request_id(&self) -> RequestId {
        let number = self.requests.fetch_add(1, Ordering::Relaxed);
        RequestId((u128::from(self.incarnation) << 64 | u128::from(number)).to_be_bytes())
    }

    /// Carries out a command that spends one use of `uses`.
    fn grant(
        &self,
        (uses, command): (UseLimit, Command),
        requester: Option<Arc<dyn Requester>>,
    ) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        Box::pin(async move {
            self.check_accepts(&command)?;
            match self.batcher.submit_spend(command, requester).await? {
                Outcome::Granted { used } => Ok(Grant::of(uses, used)),
                Outcome::Refused(refusal) => Ok(Err(refusal)),
                Outcome::Done => Err(LedgerError::OutcomeUnknown(OutcomeUnknown::Missing)),
            }
        })
    }

    fn change(&self, command: Command) -> LedgerFuture<'_, ()> {
        Box::pin(async move { self.submit(command).await.map(|_outcome| ()) })
    }

    pub(super) fn is_leader(&self) -> bool {
        self.view.is_leader()
    }
}

/// Returns the use limit of the token in `spend`, and the command.
fn spend_command(spend: DownloadSpend) -> (UseLimit, Command) {
    match spend {
        DownloadSpend::OnDevice(spend) => (spend.uses(), Command::SpendOnDevice(spend)),
        DownloadSpend::Plain(spend) => (UseLimit::Limited(spend.max), Command::Spend(spend)),
    }
}

const fn unready(unready: Unready) -> LedgerError {
    LedgerError::Unavailable(Unavailable::Unready(unready))
}

impl Ledger for RaftLedger {
    fn spend(&self, spend: Spend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant(spend_command(DownloadSpend::Plain(spend)), None)
    }

    fn issue(&self, issuance: Issuance) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant((issuance.token.uses, Command::Issue(issuance)), None)
    }

    fn spend_on_device(&self, spend: DeviceSpend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant(spend_command(DownloadSpend::OnDevice(spend)), None)
    }

    fn spend_for(
        &self,
        spend: DownloadSpend,
        requester: Arc<dyn Requester>,
    ) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant(spend_command(spend), Some(requester))
    }

    fn download(&self, id: DownloadId) -> Option<DownloadRecord> {
        self.applied.show(|state| state.downloads().get(id).cloned())
    }

    fn downloads(&self, query: &DownloadQuery, now: UnixSeconds) -> DownloadPage {
        self.applied.show(|state| state.downloads().page(query, now))
    }

    fn revoke(&self, revocation: Revocation) -> LedgerFuture<'_, ()> {
        self.change(Command::Revoke(revocation))
    }

    fn revoke_with_downloads(&self, revocation: Revocation) -> LedgerFuture<'_, ()> {
        Box::pin(self.end(Command::RevokeWithDownloads(revocation)))
    }

    fn end_downloads(&self, rule: DownloadRule) -> LedgerFuture<'_, ()> {
        Box::pin(self.end(Command::EndDownloads(rule)))
    }

    fn change_access(&self, change: AccessChange) -> LedgerFuture<'_, ()> {
        Box::pin(async move {
            let request_id = self.next_request_id();
            self.submit(Command::ChangeAccess { request_id, change }).await?;
            let (pause, attempts) = APPLIED_AGAIN;
            for _ in 0..attempts {
                if self.applied.show(|state| state.has_access_change(request_id)) {
                    return Ok(());
                }
                sleep(pause).await;
            }
            Err(LedgerError::OutcomeUnknown(OutcomeUnknown::TimedOut))
        })
    }

    fn register(&self, changes: Vec<RegistryChange>) -> LedgerFuture<'_, ()> {
        Box::pin(async move {
            let Some(version) = changes.iter().map(RegistryChange::version).max() else {
                return Ok(());
            };
            self.require(version).map_err(LedgerError::Unavailable)?;

            let was_leader = self.is_leader();
            for batch in changes.chunks(CHANGES_AT_ONCE) {
                let submitted = batch.iter().cloned().map(|change| {
                    self.submit(Command::Register { request_id: self.next_request_id(), change })
                });
                try_join_all(submitted).await?;
            }
            self.catch_up(was_leader).await
        })
    }

    fn permit(&self, user: UserName, autologin: bool) -> LedgerFuture<'_, ()> {
        self.change(Command::PermitOnce { request_id: self.next_request_id(), user, autologin })
    }

    fn record(&self, record: TokenRecord, note: Note) -> LedgerFuture<'_, ()> {
        self.change(Command::Record { record, note })
    }

    fn trust_clock(&self) -> LedgerFuture<'_, ()> {
        Box::pin(async move {
            if !matches!(self.clock_fault(), Some(ClockFault::OtherClocks(_))) {
                self.peers.clock.believe();
                self.applied.topics().announce(WatchTopic::Access);
                self.set_time_back().await?;
            }
            self.clock_fault().map_or(Ok(()), |fault| Err(unready(Unready::Clock(fault))))
        })
    }

    fn standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError> {
        let staleness = self.staleness();
        if staleness.is_stale() {
            // Another reason may explain more.
            return Err(unready(self.readiness().err().unwrap_or(Unready::Stale(staleness))));
        }
        // Admin tokens keep working, so that an administrator can fix either cause.
        if matches!(token.claims().purpose, Purpose::Profile(_)) {
            self.check_state_version().map_err(unready)?;
            if self.rollback.is_rolled_back() {
                return Err(unready(Unready::RolledBack));
            }
        }
        self.last_known_standing(token)
    }

    fn last_known_standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError> {
        self.applied.read(|state| state.standing(token.id(), token.claims()))
    }

    fn tokens(&self, query: &TokenQuery, now: UnixSeconds) -> TokenPage {
        self.applied.show(|state| state.tokens(query, now))
    }

    fn download_rules(&self) -> Arc<DownloadRules> {
        self.applied.show(|state| Arc::clone(state.download_rules()))
    }

    fn autologin_users(&self) -> BTreeSet<UserName> {
        self.applied.show(|state| state.autologin_users().clone())
    }

    fn time(&self) -> TimeRange {
        self.peers.clock.time(self.applied.show(State::reached))
    }

    fn status(&self) -> LedgerStatus {
        let (born_at, log_time, integrity) = self
            .applied
            .show(|state| (state.born_at(), state.log_time(), self.rollback.integrity(state)));
        LedgerStatus {
            ready: self.readiness(),
            integrity,
            disk: self.disk_fault(),
            clock_fault: self.clock_fault(),
            node_id: self.identity.node_id,
            staleness: self.staleness(),
            leader: self.live_leader(),
            term: self.view.metrics(|metrics| metrics.current_term),
            born_at,
            log_time,
            applied: self.applied.index(),
        }
    }

    fn copy(&self) -> StateAt {
        self.applied.copy()
    }

    fn watch(&self, topic: WatchTopic) -> watch::Receiver<()> {
        self.applied.topics().watch(topic)
    }
}

impl fmt::Debug for RaftLedger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RaftLedger").field("identity", &self.identity).finish_non_exhaustive()
    }
}
