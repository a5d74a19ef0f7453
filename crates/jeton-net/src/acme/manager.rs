//! Keeps the certificate current. A handshake never waits for this.
//!
//! Of the persistent nodes that reach each other, the one with the lowest id begins the orders. That
//! needs no majority: if two nodes order at once, the ACME server only issues one more certificate. An open
//! order stays with the node that began it. Let's Encrypt issues only five certificates a week for
//! one host, so the nodes do not each order their own.

mod ordering;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use futures_util::future::join_all;
use jeton_core::os::clock::Clock;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::UnixSeconds;
use jeton_ledger::NodeId;
use jeton_ledger::raft::PeerAddress;
use parking_lot::Mutex;
use rustls::ServerConfig;
use tokio::sync::Notify;
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::AcmeSettings;
use super::challenge::Responder;
use super::error::{AcmeError, OrderEffect};
use super::http::{AcmeConnector, RecordingClient, network_client};
use super::order::OpenOrder;
use super::peers::{ChallengeNews, News};
use super::schedule::{self, AcmeStatus, DAY, HOUR, MINUTE, Schedule};
use super::server::{self, AcmeServer};
use super::store::{AcmeState, Renewable, StoredPair};
use crate::peers::calls::{NodeCalls, NodeTopic};
use crate::tls::ReloadingCertificate;

/// How long to wait for another node's answer to news.
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

/// The most seconds between two checks of the clock and of the other nodes.
const TICK: u64 = MINUTE;
const TICK_WITHOUT_CERTIFICATE: u64 = 2;

/// The least and the most seconds between two requests for advice, and the seconds after a failed
/// request. Source: RFC 9773, section 4.3.
const ADVICE_MIN: u64 = MINUTE;
const ADVICE_MAX: u64 = DAY;
const ADVICE_AFTER_FAILURE: u64 = 6 * HOUR;

/// Gets and renews the certificate of one node.
pub struct Acme {
    settings: AcmeSettings,
    served: Arc<ReloadingCertificate>,
    clock: Arc<dyn Clock>,
    pub(super) connector: AcmeConnector,
    /// This node's id, and the other nodes.
    cluster: Option<(NodeId, Arc<dyn NodeCalls>)>,
    inner: Mutex<Inner>,
    pub(super) responder: Responder,
    changed: Notify,
}

struct Inner {
    state: AcmeState,
    pair: StoredPair,
    order: Option<OpenOrder>,
    /// When to ask the ACME server for its advice on renewing.
    advice_at: UnixSeconds,
}

impl Acme {
    /// Reads what an earlier run has stored. Without a stored certificate, the listener presents the
    /// key and chain that `provisional` returns until the first order is done.
    ///
    /// # Errors
    ///
    /// The system's error if the files cannot be read or written, or a newer jeton wrote them.
    pub fn open(
        settings: AcmeSettings,
        provisional: impl FnOnce() -> io::Result<Zeroizing<String>>,
        cluster: Option<(NodeId, Arc<dyn NodeCalls>)>,
        clock: Arc<dyn Clock>,
    ) -> io::Result<Self> {
        let state = settings.read_state()?;
        let pair = match settings.read_pair()?.filter(|pair| pair.sequence > 0) {
            Some(pair) => pair,
            None => {
                let pair = StoredPair::provisional(provisional()?);
                settings.write_pair(&pair)?;
                pair
            }
        };
        // Only the account that began an order can continue it.
        let mut order = settings.read_order(&pair)?;
        if state.account.is_none() {
            order = None;
        }

        let file = settings.certificate_file();
        let host = Some(settings.host.clone());
        let served = ReloadingCertificate::load(&file, &file, host, Arc::clone(&clock))
            .map_err(io::Error::other)?;

        Ok(Self {
            settings,
            served: Arc::new(served),
            clock,
            connector: Box::new(network_client),
            cluster,
            inner: Mutex::new(Inner { state, pair, order, advice_at: UnixSeconds::default() }),
            responder: Responder::default(),
            changed: Notify::new(),
        })
    }

    /// Returns the certificate for the listeners.
    #[must_use]
    pub fn served(&self) -> Arc<ReloadingCertificate> {
        Arc::clone(&self.served)
    }

    /// Lets the public listener answer the ACME server's challenge.
    pub fn attach(&self, config: &mut ServerConfig) {
        self.responder.attach(config);
    }

    /// Returns whether there is a certificate, the last error, and the time of the next attempt.
    #[must_use]
    pub fn status(&self) -> AcmeStatus {
        let has_certificate = self.renewable().is_some();
        let inner = self.inner.lock();
        let mut status = inner.state.schedule.status(has_certificate, self.clock.now());
        if let Some(order) = &inner.order {
            order.change_access(&mut status);
        }
        status
    }

    /// Ends the pause after a failure, and asks for advice again.
    pub fn hurry(&self) {
        self.change_schedule(Schedule::hurry);

        let mut inner = self.inner.lock();
        inner.advice_at = UnixSeconds::default();
        if let Some(order) = &mut inner.order {
            order.hurry();
        }
        self.changed.notify_one();
    }

    /// Takes the message of another node, and returns the answer. Returns `None` if that node has
    /// another ACME server or host.
    pub async fn answer(&self, message: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
        let news = self.decode(message)?;
        if let Some(response) = news.challenge.response()
            && let Err(error) = self.responder.offer(&self.settings, &response).await
        {
            tracing::error!(error, "cannot answer the challenge");
        }
        if matches!(news.challenge, ChallengeNews::Ended) {
            self.responder.withdraw().await;
        }

        if self.merge(news) {
            self.changed.notify_one();
        }
        Some(self.news(ChallengeNews::Unchanged))
    }

    /// Orders a certificate whenever one is due, until the future is dropped.
    pub async fn keep(&self) {
        loop {
            Box::pin(self.tick()).await;

            let longest = if self.renewable().is_some() { TICK } else { TICK_WITHOUT_CERTIFICATE };
            let left = self.next_attempt().get().saturating_sub(self.clock.now().get());
            let wait = Duration::from_secs(left.clamp(1, longest));
            let _ = timeout(wait, self.changed.notified()).await;
        }
    }

    /// Takes the certificate from the persistent nodes, and never orders one.
    pub async fn fetch(&self) {
        if let Some((_, peers)) = &self.cluster {
            self.exchange_with(&**peers, &peers.members(), ChallengeNews::Unchanged).await;
        }
    }

    /// Does everything that is due now.
    pub(super) async fn tick(&self) {
        let has_lowest_id = self.exchange(ChallengeNews::Unchanged).await;
        let order = self.open_order();
        if order.is_none() && !has_lowest_id {
            return;
        }

        self.follow_clock();
        match order.map(|order| order.challenge) {
            None => self.plan_renewal().await,
            // A node forgets a challenge after some minutes, and when it restarts.
            Some(Some(challenge)) => Self::log_error(self.publish(&challenge).await),
            Some(None) => {}
        }
        if self.next_attempt() <= self.clock.now() {
            Box::pin(self.attempt()).await;
        }
    }

    /// Returns when to continue the open order, or else when to begin a new order.
    pub(super) fn next_attempt(&self) -> UnixSeconds {
        let inner = self.inner.lock();
        match &inner.order {
            Some(order) => order.next_poll(),
            None => inner.state.schedule.next_attempt(),
        }
    }

    fn follow_clock(&self) {
        let now = self.clock.now();
        self.change_schedule(|schedule| schedule.follow_clock(now));
        if let Some(order) = &mut self.inner.lock().order {
            order.follow_clock(now);
        }
    }

    /// Decides when the next certificate is due.
    async fn plan_renewal(&self) {
        let now = self.clock.now();
        let Some(certificate) = self.renewable() else {
            return self.change_schedule(|schedule| schedule.due_at = UnixSeconds::default());
        };
        let advice_at = self.inner.lock().advice_at;
        let has_fresh_advice = now < advice_at && advice_at <= now.plus(ADVICE_MAX);
        if has_fresh_advice || self.inner.lock().state.schedule.is_pausing(now) {
            return;
        }

        let (window, again) = Box::pin(self.renewal_advice(&certificate)).await.unzip();
        let again = match again {
            Some(again) => again.as_secs().clamp(ADVICE_MIN, ADVICE_MAX),
            None => ADVICE_AFTER_FAILURE,
        };
        self.inner.lock().advice_at = now.plus(again);

        let is_advised = window.is_some();
        let due_at = schedule::renewal(&certificate.valid, window, certificate.share);
        self.change_schedule(|schedule| {
            // Advice to renew early still holds while the ACME server does not answer.
            let is_early = (certificate.valid.start..due_at).contains(&schedule.due_at);
            if is_advised || !is_early {
                schedule.due_at = due_at;
            }
        });
    }

    async fn renewal_advice(
        &self,
        certificate: &Renewable,
    ) -> Option<(Range<UnixSeconds>, Duration)> {
        let id = certificate.id.as_ref()?;
        let credentials = self.inner.lock().state.account.clone()?;
        let account = self.connect().ok()?.account(&credentials).await.ok()?;
        server::renewal_advice(&account, id).await
    }

    fn connect(&self) -> Result<AcmeServer<'_>, AcmeError> {
        let client = (self.connector)(&self.settings)?;
        Ok(AcmeServer::new(&self.settings, RecordingClient::new(client, Arc::clone(&self.clock))))
    }

    /// Stores a pair and has the listeners present it. An open order is no longer needed then.
    fn install(&self, pair: StoredPair) -> Result<(), AcmeError> {
        {
            let mut inner = self.inner.lock();
            self.settings.write_pair(&pair).map_err(|error| self.unwritable(&error))?;
            inner.pair = pair;
            inner.advice_at = UnixSeconds::default();
        }
        self.close_order();

        // If the certificate is not valid yet by this clock, the watcher of the file tries again.
        if self.served.reload().is_ok() {
            let not_after = self.served.not_after();
            tracing::info!(%not_after, "the listener has a new certificate");
        }
        Ok(())
    }

    /// Exchanges news with the other nodes. Returns `true` if no persistent node with a lower id
    /// answers.
    async fn exchange(&self, challenge: ChallengeNews) -> bool {
        let Some((own, peers)) = &self.cluster else { return true };
        // A new node would order a second certificate, and no other node would answer its challenge.
        let knows_members = peers.knows_members();
        let mut nodes = peers.members();
        let lower: Vec<_> = nodes.iter().map(|node| node.node_id).filter(|id| id < own).collect();
        // A load balancer may send the ACME server's challenge to an ephemeral node.
        nodes.extend(peers.ephemeral_members());
        let answered = self.exchange_with(&**peers, &nodes, challenge).await;
        knows_members && !lower.iter().any(|id| answered.contains(id))
    }

    /// Exchanges news with `nodes`, and returns those that have answered.
    async fn exchange_with(
        &self,
        peers: &dyn NodeCalls,
        nodes: &[PeerAddress],
        challenge: ChallengeNews,
    ) -> Vec<NodeId> {
        let own_news = self.news(challenge);
        let calls = nodes
            .iter()
            .map(|to| peers.call(to, NodeTopic::Acme, own_news.to_vec(), ANSWERED_WITHIN));
        let mut answered = Vec::new();
        for (node, answer) in nodes.iter().zip(join_all(calls).await) {
            let Some(news) = answer.ok().and_then(|answer| self.decode(&answer)) else { continue };
            self.merge(news);
            answered.push(node.node_id);
        }
        answered
    }

    fn news(&self, challenge: ChallengeNews) -> Zeroizing<Vec<u8>> {
        let inner = self.inner.lock();
        News { state: inner.state.clone(), pair: inner.pair.clone(), challenge }.encode()
    }

    fn decode(&self, message: &[u8]) -> Option<News> {
        let AcmeSettings { directory, host, .. } = &self.settings;
        News::decode(message)
            .filter(|news| news.state.directory == *directory && news.state.host == *host)
    }

    /// Takes another node's certificate and state where they are newer. Returns `true` if the state is.
    fn merge(&self, News { state, pair, .. }: News) -> bool {
        let is_wanted =
            self.renewable().is_none() || self.inner.lock().pair.sequence < pair.sequence;
        if is_wanted && pair.renewable(&self.settings, self.clock.now()).is_some() {
            Self::log_error(self.install(pair));
        }

        let mut inner = self.inner.lock();
        if state.revision <= inner.state.revision {
            return false;
        }
        Self::log_error(self.settings.write_state(&state).map_err(|error| self.unwritable(&error)));
        inner.state = state;
        true
    }

    fn renewable(&self) -> Option<Renewable> {
        self.inner.lock().pair.renewable(&self.settings, self.clock.now())
    }

    fn open_order(&self) -> Option<OpenOrder> {
        self.inner.lock().order.clone()
    }

    /// Writes the open order. The order stays in memory even if that fails.
    fn store_order(&self, order: &OpenOrder) -> Result<(), AcmeError> {
        let mut inner = self.inner.lock();
        inner.order = Some(order.clone());
        self.settings.write_order(order, &inner.pair).map_err(|error| self.unwritable(&error))
    }

    fn close_order(&self) {
        let mut inner = self.inner.lock();
        inner.order = None;
        Self::log_error(self.settings.remove_order().map_err(|error| self.unwritable(&error)));
    }

    /// Changes the state, and writes it if it differs. The change holds in memory in any case.
    fn change_state(&self, change: impl FnOnce(&mut AcmeState)) -> Result<(), AcmeError> {
        let state = &mut self.inner.lock().state;
        let before = state.clone();
        change(state);
        if *state == before {
            return Ok(());
        }
        state.revision = state.revision.saturating_add(1);
        self.settings.write_state(state).map_err(|error| self.unwritable(&error))
    }

    fn change_schedule(&self, change: impl FnOnce(&mut Schedule)) {
        Self::log_error(self.change_state(|state| change(&mut state.schedule)));
    }

    fn log_error(result: Result<(), AcmeError>) {
        if let Err(error) = result {
            tracing::error!("{error}");
        }
    }

    fn unwritable(&self, error: &io::Error) -> AcmeError {
        let dir = self.settings.dir.display();
        AcmeError::new(
            OrderEffect::Outage,
            format!("cannot write in {dir}: {}", error_chain(error)),
        )
    }
}

impl fmt::Debug for Acme {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Acme").field("settings", &self.settings).finish_non_exhaustive()
    }
}
