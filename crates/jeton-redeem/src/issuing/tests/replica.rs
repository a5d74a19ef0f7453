//! The ledger of the simulation: the real state machine, of which each issuer has a copy that lags.
//! The simulation of `ledger/raft/` shows that the engine behaves like this.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::token::{UnixSeconds, UserName, VerifiedToken};
use jeton_ledger::{
    AccessChange, CLOCK_OFFSET_MAX, ClockFault, Command, DeviceSpend, DownloadId, DownloadPage,
    DownloadQuery, DownloadRecord, DownloadRule, DownloadRules, Entry, Grant, Issuance, Ledger,
    LedgerError, LedgerFuture, LedgerStatus, NodeId, Note, RegistryChange, RequestId, Revocation,
    Spend, SpendRefusal, Staleness, Standing, State, StateAt, StateVersion, TimeRange, TokenPage,
    TokenQuery, TokenRecord,
};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::NOW;

/// The committed state, the two issuers' copies of it, and their clocks.
#[derive(Debug)]
pub(super) struct Replicas {
    began: Instant,
    pub(super) head: State,
    pub(super) copies: [State; 2],
    /// How far the clock of each issuer is ahead, in seconds.
    pub(super) clocks_ahead: [i64; 2],
    /// How far the timestamps of entries are ahead. They lag after a boot.
    pub(super) log_ahead: i64,
    /// Whether the machines have booted within the last hour, so that no clock is believed.
    pub(super) has_booted: bool,
    /// Returns `true` for the changes that a planted fault drops.
    drops: fn(&AccessChange) -> bool,
    requests: u128,
}

impl Replicas {
    pub(super) fn new(drops: fn(&AccessChange) -> bool) -> Self {
        let mut head = State::new(NOW);
        head.apply(&Entry {
            timestamp: NOW,
            commands: vec![Command::Upgrade(StateVersion::NEWEST)],
        });
        Self {
            began: Instant::now(),
            copies: [head.clone(), head.clone()],
            head,
            clocks_ahead: [0; 2],
            log_ahead: 0,
            has_booted: false,
            drops,
            requests: 0,
        }
    }

    /// Returns what a clock shows that is `ahead` by so many seconds.
    pub(super) fn clock(&self, ahead: i64) -> UnixSeconds {
        UnixSeconds::new(
            NOW.plus(self.began.elapsed().as_secs()).get().saturating_add_signed(ahead),
        )
    }

    pub(super) fn request_id(&mut self) -> RequestId {
        self.requests += 1;
        RequestId(self.requests.to_be_bytes())
    }

    /// Commits a command through `node`, which thereby catches up.
    pub(super) fn commit(&mut self, node: usize, command: Command) {
        self.head.apply(&Entry { timestamp: self.clock(self.log_ahead), commands: vec![command] });
        self.copies[node] = self.head.clone();
    }
}

/// The ledger as one issuer sees it.
#[derive(Debug)]
pub(super) struct Replica(pub(super) Arc<Mutex<Replicas>>, pub(super) usize);

impl Replica {
    fn clock(&self) -> UnixSeconds {
        let all = self.0.lock();
        all.clock(all.clocks_ahead[self.1])
    }
}

/// Defines methods that no list needs.
macro_rules! unused {
    ($($name:ident($($argument:ty),*) -> $result:ty;)*) => {$(
        fn $name(&self, $(_: $argument),*) -> $result {
            unreachable!()
        }
    )*};
}

impl Ledger for Replica {
    fn change_access(&self, change: AccessChange) -> LedgerFuture<'_, ()> {
        let mut all = self.0.lock();
        if !(all.drops)(&change) {
            let request_id = all.request_id();
            all.commit(self.1, Command::ChangeAccess { request_id, change });
        }
        Box::pin(ready(Ok(())))
    }

    fn download_rules(&self) -> Arc<DownloadRules> {
        Arc::clone(self.copy().state.download_rules())
    }

    /// As `ClockWatch::time` has it.
    fn time(&self) -> TimeRange {
        let (now, ledger) = (self.clock(), self.copy().state.reached());
        let is_unknown = self.0.lock().has_booted && ledger.plus(CLOCK_OFFSET_MAX) < now;
        TimeRange::of(now, [if is_unknown { ledger } else { now }, ledger.max(now)])
    }

    fn status(&self) -> LedgerStatus {
        let state = self.copy().state;
        let behind = state.reached().get().saturating_sub(self.clock().get());
        LedgerStatus {
            ready: Ok(()),
            integrity: jeton_ledger::Integrity::of(&state, None),
            disk: None,
            clock_fault: (behind > CLOCK_OFFSET_MAX)
                .then(|| ClockFault::Ledger(-behind.cast_signed())),
            staleness: Staleness { age: Some(Duration::ZERO), max: Duration::MAX },
            node_id: NodeId(self.1 as u64 + 1),
            leader: None,
            term: 1,
            born_at: state.born_at(),
            log_time: state.log_time(),
            applied: 0,
        }
    }

    fn copy(&self) -> StateAt {
        StateAt { applied: 0, state: self.0.lock().copies[self.1].clone() }
    }

    unused! {
        spend(Spend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>>;
        issue(Issuance) -> LedgerFuture<'_, Result<Grant, SpendRefusal>>;
        spend_on_device(DeviceSpend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>>;
        register(Vec<RegistryChange>) -> LedgerFuture<'_, ()>;
        download(DownloadId) -> Option<DownloadRecord>;
        downloads(&DownloadQuery, UnixSeconds) -> DownloadPage;
        revoke(Revocation) -> LedgerFuture<'_, ()>;
        revoke_with_downloads(Revocation) -> LedgerFuture<'_, ()>;
        end_downloads(DownloadRule) -> LedgerFuture<'_, ()>;
        permit(UserName, bool) -> LedgerFuture<'_, ()>;
        record(TokenRecord, Note) -> LedgerFuture<'_, ()>;
        watch(jeton_ledger::WatchTopic) -> tokio::sync::watch::Receiver<()>;
        trust_clock() -> LedgerFuture<'_, ()>;
        standing(&VerifiedToken) -> Result<Standing, LedgerError>;
        last_known_standing(&VerifiedToken) -> Result<Standing, LedgerError>;
        tokens(&TokenQuery, UnixSeconds) -> TokenPage;
        autologin_users() -> BTreeSet<UserName>;
    }
}
