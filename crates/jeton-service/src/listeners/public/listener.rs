//! What all routes of the public listener share.

use std::net::IpAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use actix_web::HttpRequest;
use futures_util::FutureExt as _;
use jeton_access::access::OwnDeviceVerdict;
use jeton_access::people::{ViewOf, ViewScope};
use jeton_api::texts::share::Sender;
use jeton_core::profile::Passwords;
use jeton_core::text::percent;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{KeyPurpose, Purpose, UnixSeconds, UserName, VerifiedToken};
use jeton_ledger::{Ledger, LedgerError, OutcomeUnknown, Platform, RequestId, State};
use jeton_net::http_server::{TrustedProxies, UnknownClient, Unserved, UnservedLog};
use jeton_net::rate_limit::{Subnet, SubnetRates};
use jeton_redeem::ca::ClientPublicKey;
use jeton_redeem::issuing::IssuingError;
use jeton_redeem::presence::Presence;
use jeton_redeem::{Attempt, Delivery, Redeemer, Refusal, RefusedAttempt, RepeatState};
use tokio::sync::Mutex;
use zeroize::Zeroizing;

use super::begun_download;
use super::limits::PublicLimits;
use super::link_history::{self, LinkHistory};
use super::qr_codes::QrCodes;
use super::redemption_log::{RedemptionLog, RequestContext};
use super::refusal::Denial;
use super::request_id::RequestIds;
use super::route::Route;
use crate::service::Service;
use crate::sign_in::{SessionText, SignIn};

/// The state of the public listener.
#[derive(Debug)]
pub struct PublicListener {
    pub(super) request_ids: Box<dyn RequestIds>,
    pub(super) log: RedemptionLog,
    redeemer: Arc<Redeemer>,
    ledger: Arc<dyn Ledger>,
    public_url: PublicUrl,
    pub(super) sender: Sender,
    service: Option<Arc<Service>>,
    /// Held while a page reads a user's devices, so that dead links occupy at most one thread.
    device_reader: Mutex<()>,
    unserved: UnservedLog,
    pub(super) proxies: TrustedProxies,
    pub(super) qr_codes: QrCodes,
    /// The minute since 1970 in which the list of revoked certificates last failed.
    pub(super) crl_failed_in: AtomicU64,
    rate: SubnetRates,
    connection_rate: SubnetRates,
    opened: Instant,
}

/// One worker's reference to the listener. Each request clones it, and workers would contend for a count
/// that they share.
pub(super) type WorkerListener = Arc<Arc<PublicListener>>;

impl PublicListener {
    /// Creates the state of the public listener. `ledger` is the one that `redeemer` spends in. The
    /// share page's links contain `public_url`, because `Host` is the client's choice.
    #[must_use]
    pub fn new(
        redeemer: Arc<Redeemer>,
        ledger: Arc<dyn Ledger>,
        public_url: PublicUrl,
        proxies: TrustedProxies,
        limits: &PublicLimits,
        request_ids: Box<dyn RequestIds>,
        log: RedemptionLog,
    ) -> Self {
        Self {
            request_ids,
            log,
            redeemer,
            ledger,
            public_url,
            sender: Sender::default(),
            service: None,
            device_reader: Mutex::default(),
            unserved: UnservedLog::default(),
            proxies,
            qr_codes: QrCodes::new(),
            crl_failed_in: AtomicU64::new(0),
            rate: SubnetRates::new(limits.rate, limits.rate_clients),
            connection_rate: SubnetRates::new(limits.connection_rate(), limits.rate_clients),
            opened: Instant::now(),
        }
    }

    /// Sets whom the pages name.
    pub(crate) fn with_sender(self, sender: Sender) -> Self {
        Self { sender, ..self }
    }

    pub(crate) fn with_accounts(self, service: Arc<Service>) -> Self {
        Self { service: Some(service), ..self }
    }

    /// Returns the text by which the link check recognizes this ledger.
    pub(super) fn ledger_mark(&self) -> Option<&str> {
        self.service.as_ref()?.links.ledger_mark()
    }

    /// Returns the verdict about the device with this `name`, if it is one of `user`.
    pub(super) async fn device_verdict(
        &self,
        user: &UserName,
        name: &str,
    ) -> Option<OwnDeviceVerdict> {
        self.service.as_ref()?.access.own_device_verdict(user, name).await
    }

    /// Returns what has become of a link that is refused for good.
    pub(super) async fn link_history(&self, token: &VerifiedToken) -> LinkHistory {
        let user = &token.claims().user;
        let people = match &self.service {
            Some(service) if link_history::use_count(&self.state(), token.id()) > 0 => {
                let _turn = self.device_reader.lock().await;
                // Without the devices, the page only promises less.
                service.people_of(ViewScope::Devices, ViewOf::users([user])).await.ok()
            }
            Some(_) | None => None,
        };
        let person = people.as_ref().and_then(|people| people.user(user));
        let devices = person.map(|person| person.devices.as_slice()).unwrap_or_default();
        LinkHistory::of(&self.state(), token, devices, self.now())
    }

    /// Returns what answers `route`, if `[sign_in]` gives the listener that route. Where only
    /// operators are admitted, `jeton sign-in test` still needs the callback.
    pub(super) fn sign_in_at(&self, route: Route) -> Option<&Arc<SignIn>> {
        Some(&self.service.as_ref()?.sign_in).filter(|sign_in| {
            sign_in.admits_users() || (route == Route::Callback && sign_in.settings().is_some())
        })
    }

    /// Returns `true` if a page may invite its reader to sign in.
    pub(super) fn admits_users(&self) -> bool {
        self.sign_in_at(Route::SignIn).is_some()
    }

    /// Returns the path of the page of devices, if `request` comes from a browser that has signed in.
    pub(super) fn devices_path(&self, request: &HttpRequest) -> Option<String> {
        let has_session = self.admits_users() && SessionText::find(request.headers()).is_some();
        has_session.then(|| self.public_path(Route::Account.pattern()))
    }

    /// Returns the public path of `route`, which passes on a name for the next device.
    pub(super) fn path_with_label(&self, route: Route, label: &str) -> String {
        let path = self.public_path(route.pattern());
        if label.is_empty() { path } else { format!("{path}?label={}", percent::encode(label)) }
    }

    /// Returns the URL at which users reach this listener.
    pub(super) const fn public_url(&self) -> &PublicUrl {
        &self.public_url
    }

    /// Returns `path` of this listener as clients see it, after the path of the public URL.
    pub(super) fn public_path(&self, path: &str) -> String {
        format!("{}{path}", self.public_url.path())
    }

    /// Returns the path of a request as it was sent, but without that of the public URL, which some
    /// proxies remove and others keep.
    pub(super) fn own_path<'a>(&self, request: &'a HttpRequest) -> &'a str {
        let path = request.uri().path();
        let below = path.strip_prefix(self.public_url.path());
        below.filter(|below| Route::has_path(below)).unwrap_or(path)
    }

    /// Logs why a request from `peer` reaches no route.
    pub(super) fn log_unserved(&self, why: Unserved, peer: IpAddr) {
        if why == Unserved::Overloaded {
            self.log.metrics.connection_shed();
        }
        self.unserved.record(why, peer, self.proxies.is_trusted(peer));
    }

    /// Returns the time by which tokens are judged.
    pub(super) fn now(&self) -> UnixSeconds {
        self.ledger.now()
    }

    /// Returns what this node has applied of the ledger.
    pub(super) fn state(&self) -> State {
        self.ledger.copy().state
    }

    /// Returns what has become of the download of `token` with this `id`.
    pub(super) fn repeat_state(&self, token: &VerifiedToken, id: RequestId) -> RepeatState {
        self.redeemer.repeat_state(token, id)
    }

    /// Returns for how many more seconds the download `id` of the link `text` can be repeated, if it
    /// can. A repeat needs the link, so the offer ends with the link at the latest.
    pub(super) fn seconds_to_repeat(&self, text: &str, id: RequestId) -> Option<u64> {
        let token = self.redeemer.keys.verify(text).ok()?;
        self.seconds_to_repeat_verified(&token, id)
    }

    /// Does what [`Self::seconds_to_repeat`] does, for a link that is verified.
    pub(super) fn seconds_to_repeat_verified(
        &self,
        token: &VerifiedToken,
        id: RequestId,
    ) -> Option<u64> {
        let (claims, now) = (token.claims(), self.now());
        let Purpose::Profile(kind) = claims.purpose else { return None };
        let standing = self.state().standing(token.id(), claims);
        let ends_at = standing.answer(kind, claims.uses, claims.expires_at(), now).ends_at;
        let of_link = ends_at.get().checked_sub(now.get()).filter(|left| *left > 0)?;
        Some(begun_download::seconds_left(id, now)?.min(of_link))
    }

    /// Returns why no profile can be delivered now, if so, in words that any client may see.
    pub(super) fn readiness(&self) -> Result<(), String> {
        if !self.redeemer.keys.keyring().has(KeyPurpose::Profile) {
            return Err("no key for profiles is trusted".to_owned());
        }
        self.ledger.status().ready.map_err(|why| why.in_public())?;
        if self.redeemer.issuing.lacks_signer() {
            return Err("no node that can sign certificates answers".to_owned());
        }
        Ok(())
    }

    /// Returns the address that a request came from.
    pub(super) fn client(&self, request: &HttpRequest) -> Result<IpAddr, UnknownClient> {
        self.proxies.client(request)
    }

    /// Returns whether a connection from `address` is a listed proxy's, which is always admitted;
    /// `None` if its subnet connects too often. Each TLS handshake costs a signature.
    pub(super) fn admit_connection(&self, address: IpAddr) -> Option<bool> {
        let is_proxy = self.proxies.is_trusted(address);
        let is_admitted = || {
            let subnet = Subnet::containing(address);
            self.connection_rate.admit(subnet, self.opened.elapsed()).is_ok()
        };
        (is_proxy || is_admitted()).then_some(is_proxy)
    }

    /// Returns the list of revoked certificates, in PEM.
    pub(super) async fn crl(&self) -> Result<Arc<str>, IssuingError> {
        self.redeemer.issuing.crl().await
    }

    /// Returns `true` if files are delivered as they were exported.
    pub(super) fn delivers_exports(&self) -> bool {
        self.redeemer.profiles.with_source(|source| source.delivers_exports())
    }

    /// Returns whether the VPN server asks for passwords.
    pub(super) fn passwords(&self) -> Passwords {
        self.redeemer.profiles.passwords()
    }

    /// Admits one request for a profile, or returns how long to wait.
    pub(super) fn admit(&self, client: IpAddr) -> Result<(), Duration> {
        self.rate.admit(Subnet::containing(client), self.opened.elapsed())
    }

    /// Redeems a token and logs the decision.
    ///
    /// actix drops a handler when its client disconnects. The redemption goes on, or a use that was
    /// spent would be missing from the log. Its profile is dropped then. That can burn a use; it
    /// cannot add one.
    pub(super) async fn redeem(
        self: &WorkerListener,
        token: &str,
        client: IpAddr,
        presence: Arc<Presence>,
        public_key: Option<ClientPublicKey>,
        (platform, is_import): (Platform, bool),
        context: RequestContext,
    ) -> Result<Delivery, Denial> {
        let listener = Arc::clone(self);
        let token = Zeroizing::new(token.to_owned());
        let task = run_to_end(async move {
            let intent = context.intent;
            let public_key = public_key.as_ref();
            let attempt =
                Attempt { token: &token, client, intent, public_key, platform, is_import };
            let decision =
                listener.redeemer.redeem_for(attempt, &presence).await.map_err(Denial::Redemption);
            match &decision {
                Ok(delivery) => listener.log.delivered(delivery, context),
                Err(denial) => listener.log.refused(denial, context, listener.now()),
            }
            decision
        });
        task.await.unwrap_or_else(|| {
            // The message of a panic is not logged: it may contain secrets.
            let refusal =
                Refusal::OutcomeUnknown(LedgerError::OutcomeUnknown(OutcomeUnknown::Aborted));
            let denial = Denial::Redemption(RefusedAttempt { refusal, token: None });
            self.log.refused(&denial, context, self.now());
            Err(denial)
        })
    }
}

/// Runs `work` to its end, even if the caller stops waiting. Returns `None` if it panics.
///
/// Only work that has to wait gets a task. Most refusals do not, nor do unlimited links
/// without a new certificate.
fn run_to_end<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> impl Future<Output = Option<T>> {
    // Boxed here, so that the future of each request does not have the size of `work`.
    let mut work = Box::pin(work);
    async move {
        match catch_unwind(AssertUnwindSafe(|| work.as_mut().now_or_never())).ok()? {
            Some(result) => Some(result),
            None => tokio::spawn(work).await.ok(),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;
    use tokio::task::yield_now;

    use super::*;

    #[tokio::test]
    async fn work_goes_on_after_its_caller_has_gone() {
        let ((grant, granted), (log, logged)) = (oneshot::channel(), oneshot::channel());
        let waiting = run_to_end(async { log.send(granted.await.unwrap()) });
        assert!(waiting.now_or_never().is_none());
        grant.send(7).unwrap();
        assert_eq!(logged.await, Ok(7));
    }

    #[tokio::test]
    async fn a_panic_is_caught_before_and_after_a_wait() {
        for waits in [false, true] {
            let work = async move {
                if waits {
                    yield_now().await;
                }
                panic!("planted");
            };
            assert_eq!(run_to_end::<()>(work).await, None);
        }
    }
}
