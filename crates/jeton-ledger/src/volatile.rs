//! A ledger in memory, for the tests of other modules: the real state machine without a log.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use jeton_core::os::clock::Clock;
use jeton_core::token::{TokenId, UnixSeconds, UseLimit, UserName, VerifiedToken};

use super::{
    AccessChange, CLOCK_OFFSET_MAX, ClockFault, Command, DeviceSpend, DownloadId, DownloadPage,
    DownloadQuery, DownloadRecord, DownloadRule, DownloadRules, Entry, Grant, Issuance, Ledger,
    LedgerError, LedgerFuture, LedgerStatus, NodeId, Note, Outcome, RegistryChange, RequestId,
    Revocation, Spend, SpendRefusal, Staleness, Standing, State, StateAt, StateVersion, TimeRange,
    TokenPage, TokenQuery, TokenRecord, TokenUse, Unavailable, Unready,
};
#[cfg(feature = "raft")]
use crate::topic::{Topics, WatchTopic};
#[cfg(feature = "raft")]
use crate::{DownloadSpend, Integrity, Requester};

/// The state machine behind the [`Ledger`] trait, without durability.
#[derive(Debug)]
pub struct VolatileLedger {
    state: Mutex<State>,
    clock: Arc<dyn Clock>,
    /// The error of every change, if set.
    pub fault: Mutex<Option<LedgerError>>,
    /// How long this node has been cut off from a majority.
    pub cut_off: Mutex<Duration>,
    /// How often a download was looked up.
    pub lookups: Mutex<u32>,
    /// While this is `true`, the spends of downloads stay queued. Each of them holds a receiver.
    #[cfg(feature = "raft")]
    pub is_stalled: tokio::sync::watch::Sender<bool>,
    changes: AtomicU64,
    #[cfg(feature = "raft")]
    topics: Topics,
}

impl VolatileLedger {
    pub fn new(born_at: UnixSeconds, clock: Arc<dyn Clock>) -> Self {
        let mut state = State::new(born_at);
        let upgrade = Command::Upgrade(StateVersion::NEWEST);
        state.apply(&Entry { timestamp: UnixSeconds::default(), commands: vec![upgrade] });
        Self {
            state: Mutex::new(state),
            clock,
            fault: Mutex::new(None),
            cut_off: Mutex::default(),
            lookups: Mutex::default(),
            #[cfg(feature = "raft")]
            is_stalled: tokio::sync::watch::Sender::new(false),
            changes: AtomicU64::default(),
            #[cfg(feature = "raft")]
            topics: Topics::default(),
        }
    }

    /// Returns the record and uses of one token.
    pub fn token(&self, id: TokenId) -> Option<TokenUse> {
        self.state().token(id)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn staleness(&self) -> Staleness {
        let age = Some(*self.cut_off.lock().unwrap());
        Staleness { age, max: Duration::from_secs(10) }
    }

    fn apply(&self, command: Command) -> Result<Outcome, LedgerError> {
        if let Some(fault) = self.fault.lock().unwrap().clone() {
            return Err(fault);
        }
        let entry = Entry { timestamp: self.clock.now(), commands: vec![command] };
        let outcome = self.state().apply(&entry)[0];
        #[cfg(feature = "raft")]
        self.topics.announce(WatchTopic::of(&entry.commands));
        Ok(outcome)
    }

    fn grant(
        &self,
        uses: UseLimit,
        command: Command,
    ) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        Box::pin(ready(self.apply(command).map(|outcome| match outcome {
            Outcome::Granted { used } => Grant::of(uses, used),
            Outcome::Refused(refusal) => Err(refusal),
            Outcome::Done => unreachable!("a spend is granted or refused"),
        })))
    }

    fn next_request_id(&self) -> RequestId {
        let number = self.changes.fetch_add(1, Ordering::Relaxed);
        RequestId(u128::from(number).to_be_bytes())
    }

    fn done(&self, command: Command) -> LedgerFuture<'_, ()> {
        Box::pin(ready(self.apply(command).map(|_| ())))
    }
}

impl Ledger for VolatileLedger {
    fn spend(&self, spend: Spend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant(UseLimit::Limited(spend.max), Command::Spend(spend))
    }

    fn issue(&self, issuance: Issuance) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant(issuance.token.uses, Command::Issue(issuance))
    }

    fn spend_on_device(&self, spend: DeviceSpend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.grant(spend.uses(), Command::SpendOnDevice(spend))
    }

    #[cfg(feature = "raft")]
    fn spend_for(
        &self,
        spend: DownloadSpend,
        requester: Arc<dyn Requester>,
    ) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        Box::pin(async move {
            drop(self.is_stalled.subscribe().wait_for(|is_stalled| !is_stalled).await);
            if requester.has_left() {
                return Err(LedgerError::Unavailable(Unavailable::Busy));
            }
            match spend {
                DownloadSpend::Plain(spend) => self.spend(spend).await,
                DownloadSpend::OnDevice(spend) => self.spend_on_device(spend).await,
            }
        })
    }

    fn download(&self, id: DownloadId) -> Option<DownloadRecord> {
        *self.lookups.lock().unwrap() += 1;
        self.state().downloads().get(id).cloned()
    }

    fn downloads(&self, query: &DownloadQuery, now: UnixSeconds) -> DownloadPage {
        self.state().downloads().page(query, now)
    }

    fn revoke(&self, revocation: Revocation) -> LedgerFuture<'_, ()> {
        self.done(Command::Revoke(revocation))
    }

    fn revoke_with_downloads(&self, revocation: Revocation) -> LedgerFuture<'_, ()> {
        self.done(Command::RevokeWithDownloads(revocation))
    }

    fn end_downloads(&self, rule: DownloadRule) -> LedgerFuture<'_, ()> {
        self.done(Command::EndDownloads(rule))
    }

    fn change_access(&self, change: AccessChange) -> LedgerFuture<'_, ()> {
        let request_id = self.next_request_id();
        self.done(Command::ChangeAccess { request_id, change })
    }

    fn register(&self, changes: Vec<RegistryChange>) -> LedgerFuture<'_, ()> {
        Box::pin(ready(changes.into_iter().try_for_each(|change| {
            self.apply(Command::Register { request_id: self.next_request_id(), change }).map(drop)
        })))
    }

    fn permit(&self, user: UserName, autologin: bool) -> LedgerFuture<'_, ()> {
        self.done(Command::Permit { user, autologin })
    }

    fn record(&self, record: TokenRecord, note: Note) -> LedgerFuture<'_, ()> {
        self.done(Command::Record { record, note })
    }

    fn trust_clock(&self) -> LedgerFuture<'_, ()> {
        self.done(Command::SetTimeBack(self.clock.now()))
    }

    fn standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError> {
        let staleness = self.staleness();
        if staleness.is_stale() {
            return Err(LedgerError::Unavailable(Unavailable::Unready(Unready::Stale(staleness))));
        }
        self.last_known_standing(token)
    }

    fn last_known_standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError> {
        Ok(self.state().standing(token.id(), token.claims()))
    }

    fn tokens(&self, query: &TokenQuery, now: UnixSeconds) -> TokenPage {
        self.state().tokens(query, now)
    }

    fn download_rules(&self) -> Arc<DownloadRules> {
        Arc::clone(self.state().download_rules())
    }

    fn autologin_users(&self) -> BTreeSet<UserName> {
        self.state().autologin_users().clone()
    }

    fn time(&self) -> TimeRange {
        let now = self.clock.now();
        TimeRange::of(now, [self.state().reached().max(now)])
    }

    fn status(&self) -> LedgerStatus {
        let (state, staleness) = (self.state(), self.staleness());
        let is_stale = staleness.is_stale();
        let behind = state.reached().get().saturating_sub(self.clock.now().get());
        let clock_fault =
            (behind > CLOCK_OFFSET_MAX).then(|| ClockFault::Ledger(-behind.cast_signed()));
        LedgerStatus {
            integrity: Integrity::of(&state, None),
            disk: None,
            ready: match clock_fault {
                _ if is_stale => Err(Unready::Stale(staleness)),
                Some(fault) => Err(Unready::Clock(fault)),
                None => Ok(()),
            },
            clock_fault,
            staleness,
            term: 1,
            node_id: NodeId(1),
            leader: (!is_stale).then_some(NodeId(1)),
            born_at: state.born_at(),
            log_time: state.log_time(),
            applied: 0,
        }
    }

    fn copy(&self) -> StateAt {
        StateAt { applied: 0, state: self.state().clone() }
    }

    #[cfg(feature = "raft")]
    fn watch(&self, topic: WatchTopic) -> tokio::sync::watch::Receiver<()> {
        self.topics.watch(topic)
    }
}
