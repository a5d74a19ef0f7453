//! A [`Ledger`] that times and counts the changes made through it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use jeton_core::token::{UnixSeconds, UserName, VerifiedToken};
use jeton_ledger::{
    AccessChange, DeviceSpend, DownloadId, DownloadPage, DownloadQuery, DownloadRecord,
    DownloadRule, DownloadRules, DownloadSpend, Grant, Issuance, Ledger, LedgerError, LedgerFuture,
    LedgerStatus, Note, RegistryChange, Requester, Revocation, Spend, SpendRefusal, Standing,
    StateAt, TimeRange, TokenPage, TokenQuery, TokenRecord, WatchTopic,
};
use tokio::sync::watch;

use super::Metrics;

/// Wraps a ledger and measures its changes.
#[derive(Debug)]
pub struct TimedLedger {
    ledger: Arc<dyn Ledger>,
    metrics: Arc<Metrics>,
}

impl TimedLedger {
    /// Times the changes of `ledger`.
    #[must_use]
    pub fn new(ledger: Arc<dyn Ledger>, metrics: Arc<Metrics>) -> Self {
        Self { ledger, metrics }
    }

    /// Awaits a result and counts it. A dropped future is not counted. A refused spend counts as a
    /// successful change.
    fn timed<'a, T: 'a>(&'a self, answer: LedgerFuture<'a, T>) -> LedgerFuture<'a, T> {
        let begun = Instant::now();
        Box::pin(async move {
            let answer = answer.await;
            self.metrics.committed(answer.is_ok().then(|| begun.elapsed()));
            answer
        })
    }
}

impl Ledger for TimedLedger {
    fn spend(&self, spend: Spend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.timed(self.ledger.spend(spend))
    }

    fn issue(&self, issuance: Issuance) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.timed(self.ledger.issue(issuance))
    }

    fn spend_on_device(&self, spend: DeviceSpend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        self.timed(self.ledger.spend_on_device(spend))
    }

    fn spend_for(
        &self,
        spend: DownloadSpend,
        requester: Arc<dyn Requester>,
    ) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        let begun = Instant::now();
        Box::pin(async move {
            let answer = self.ledger.spend_for(spend, Arc::clone(&requester)).await;
            // A client that leaves is no failure of the ledger.
            if !(matches!(answer, Err(LedgerError::Unavailable(_))) && requester.has_left()) {
                self.metrics.committed(answer.is_ok().then(|| begun.elapsed()));
            }
            answer
        })
    }

    fn download(&self, id: DownloadId) -> Option<DownloadRecord> {
        self.ledger.download(id)
    }

    fn downloads(&self, query: &DownloadQuery, now: UnixSeconds) -> DownloadPage {
        self.ledger.downloads(query, now)
    }

    fn revoke(&self, revocation: Revocation) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.revoke(revocation))
    }

    fn revoke_with_downloads(&self, revocation: Revocation) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.revoke_with_downloads(revocation))
    }

    fn end_downloads(&self, rule: DownloadRule) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.end_downloads(rule))
    }

    fn change_access(&self, change: AccessChange) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.change_access(change))
    }

    fn register(&self, changes: Vec<RegistryChange>) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.register(changes))
    }

    fn permit(&self, user: UserName, autologin: bool) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.permit(user, autologin))
    }

    fn record(&self, record: TokenRecord, note: Note) -> LedgerFuture<'_, ()> {
        self.timed(self.ledger.record(record, note))
    }

    fn trust_clock(&self) -> LedgerFuture<'_, ()> {
        self.ledger.trust_clock()
    }

    fn standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError> {
        self.ledger.standing(token)
    }

    fn last_known_standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError> {
        self.ledger.last_known_standing(token)
    }

    fn tokens(&self, query: &TokenQuery, now: UnixSeconds) -> TokenPage {
        self.ledger.tokens(query, now)
    }

    fn download_rules(&self) -> Arc<DownloadRules> {
        self.ledger.download_rules()
    }

    fn autologin_users(&self) -> BTreeSet<UserName> {
        self.ledger.autologin_users()
    }

    fn time(&self) -> TimeRange {
        self.ledger.time()
    }

    fn status(&self) -> LedgerStatus {
        self.ledger.status()
    }

    fn copy(&self) -> StateAt {
        self.ledger.copy()
    }

    fn watch(&self, topic: WatchTopic) -> watch::Receiver<()> {
        self.ledger.watch(topic)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jeton_core::keyring::Keyring;
    use jeton_core::os::clock::ManualClock;
    use jeton_core::token::{
        AdminRole, Claims, KeyPurpose, Lifetime, Nonce, Purpose, SigningKey, TrustedKey, UseLimit,
        sign, verify,
    };
    use jeton_ledger::volatile::VolatileLedger;

    use super::*;
    use crate::activity::metrics::Readings;

    #[test]
    fn a_node_that_is_cut_off_does_not_know_a_standing() {
        let now = UnixSeconds::new(1_790_000_000);
        let ledger = VolatileLedger::new(now, Arc::new(ManualClock::at(now)));
        *ledger.cut_off.lock().unwrap() = Duration::from_secs(60);
        let timed = TimedLedger::new(Arc::new(ledger), Arc::default());
        let key = SigningKey::from_seed(&[1; 32]);
        let trusted = TrustedKey { purpose: KeyPurpose::Admin, key: *key.verifying_key() };
        let claims = Claims {
            purpose: Purpose::Admin(AdminRole::Admin),
            nonce: Nonce([1; 16]),
            issued_at: now,
            lifetime: Lifetime::from_seconds(60).unwrap(),
            uses: UseLimit::Unlimited,
            user: UserName::new("root").unwrap(),
            network: None,
        };
        let keys = Keyring::new([("key".into(), trusted)]).unwrap();
        let token = verify(sign(&claims, &key).unwrap().as_str(), &keys).unwrap();
        assert!(timed.last_known_standing(&token).is_ok());
        assert!(timed.standing(&token).is_err());
    }

    #[tokio::test(flavor = "local")]
    async fn times_changes_and_counts_failures() {
        let clock = Arc::new(ManualClock::at(UnixSeconds::new(1_790_000_000)));
        let ledger = Arc::new(VolatileLedger::new(UnixSeconds::new(0), clock));
        let metrics = Arc::new(Metrics::default());
        let timed = TimedLedger::new(ledger.clone(), Arc::clone(&metrics));
        let alice = || UserName::new("alice").unwrap();
        timed.permit(alice(), true).await.unwrap();
        assert_eq!(timed.autologin_users(), [alice()].into());
        *ledger.fault.lock().unwrap() = Some(LedgerError::Overloaded);
        timed.permit(alice(), false).await.unwrap_err();
        let text = metrics.show(&Readings::default()).unwrap();
        for line in ["jeton_ledger_commit_seconds_count 1", "jeton_ledger_commit_failures_total 1"]
        {
            assert!(text.contains(line), "{line}\n{text}");
        }
    }
}
