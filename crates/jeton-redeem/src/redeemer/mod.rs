//! The decision: from the text of a token to a profile.
//!
//! The checks run in the order of `docs/reference/token.md`, section *Redemption*. A download that
//! counts a use first waits for a place in the `window`, so that an overloaded node refuses it before
//! anything is spent. [`KeyStore`] holds the trusted keys and [`ProfileStore`] the profiles, and both
//! save work with a [`cache`].

mod attempt;
pub mod cache;
mod checks;
mod key_dates;
mod keys;
mod profile_facts;
mod profiles;
mod refusal;
mod repeating;
mod spending;
mod stages;
pub(crate) mod window;

use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_core::keyring::Keyring;
use jeton_core::profile::{Download, DownloadName, Profile, ProfileSource};
use jeton_core::token::{Claims, ProfileKind, Purpose, UnixSeconds, UseLimit, VerifiedToken};
use jeton_ledger::{DeviceId, DownloadId, Ledger, NodeId, TokenRecord};
use tokio::task::yield_now;

pub use self::attempt::{Attempt, Intent};
use self::cache::CacheSizes;
use self::checks::{check_standing, check_stops, check_time_and_network};
use self::key_dates::KeyDates;
pub use self::keys::KeyStore;
pub use self::profiles::ProfileStore;
pub use self::refusal::Refusal;
pub use self::repeating::RepeatState;
use self::stages::{CheckedAttempt, PlannedCertificate, PreparedProfile, Spent};
use self::window::{DownloadPermit, DownloadWindow};
use crate::issuing::{Issuing, IssuingPeers, IssuingQuestion, IssuingReply, NoPeers};
use crate::presence::Presence;

/// How often the files of a cached profile are checked for changes if its token is unlimited. A check
/// takes one system call per file.
const FILES_AGE_MAX: Duration = Duration::from_millis(500);

/// Redeems tokens. It shares its parts with the rest of the service.
#[derive(Debug)]
pub struct Redeemer {
    /// Verifies the tokens.
    pub keys: Arc<KeyStore>,
    /// Loads and renders the profiles.
    pub profiles: Arc<ProfileStore>,
    /// Issues the certificates of downloads.
    pub issuing: Arc<Issuing>,
    ledger: Arc<dyn Ledger>,
    window: DownloadWindow,
}

/// A profile to deliver, and what the holder may know about the token.
#[derive(Debug)]
#[must_use]
pub struct Delivery {
    /// The token.
    pub token: Arc<VerifiedToken>,
    /// The kind of profile.
    pub kind: ProfileKind,
    /// The profile, as this download gets it.
    pub profile: Profile,
    /// The name of the download. A look has the name that the next download would get.
    pub name: DownloadName,
    /// The device whose certificate the profile has, if it has one.
    pub device: Option<DeviceId>,
    /// The uses left, after the one that was spent, if any; `None` if unlimited.
    pub uses_left: Option<u32>,
    /// When the link stops working: at its expiry, or after the user's last day.
    pub ends_at: UnixSeconds,
    /// Whether its user got the link by signing in.
    pub is_from_account: bool,
    /// The time by which the token was judged.
    pub judged_at: UnixSeconds,
    /// When the profile stops working: at its certificate's expiry, or after the user's last day.
    pub valid_until: Option<UnixSeconds>,
}

impl Delivery {
    /// Returns how many uses are left, or `unlimited`.
    pub fn uses_left_text(&self) -> String {
        self.uses_left.map_or_else(|| "unlimited".to_owned(), |left| left.to_string())
    }
}

/// A refused attempt.
#[derive(Debug)]
pub struct RefusedAttempt {
    /// The reason.
    pub refusal: Refusal,
    /// The token, if it was verified.
    pub token: Option<Arc<VerifiedToken>>,
}

impl Redeemer {
    /// Makes a redeemer with empty caches.
    #[must_use]
    pub fn new(
        keys: Keyring,
        profiles: Box<dyn ProfileSource>,
        ledger: Arc<dyn Ledger>,
        sizes: CacheSizes,
    ) -> Self {
        Self {
            keys: Arc::new(KeyStore::new(keys, sizes)),
            profiles: Arc::new(ProfileStore::new(profiles, Arc::clone(&ledger), sizes)),
            issuing: Arc::new(Issuing::new(Arc::clone(&ledger), Arc::new(NoPeers))),
            ledger,
            window: DownloadWindow::default(),
        }
    }

    /// Returns the redeemer with connections to the other nodes of the ledger, one of which may
    /// have the key of the certificate authority.
    #[must_use]
    pub fn with_peers(self, peers: Arc<dyn IssuingPeers>) -> Self {
        Self { issuing: Arc::new(Issuing::new(Arc::clone(&self.ledger), peers)), ..self }
    }

    /// Redeems a token, or decides without spending a use.
    ///
    /// # Errors
    ///
    /// [`RefusedAttempt`] with the first check that fails. A refusal spends no use, except that
    /// [`Refusal::OutcomeUnknown`] may have spent one.
    pub async fn redeem(&self, attempt: Attempt<'_>) -> Result<Delivery, RefusedAttempt> {
        self.redeem_for(attempt, &Arc::default()).await
    }

    /// Does what [`Self::redeem`] does, but spends nothing once the client has gone.
    ///
    /// # Errors
    ///
    /// As [`Self::redeem`].
    pub async fn redeem_for(
        &self,
        attempt: Attempt<'_>,
        presence: &Arc<Presence>,
    ) -> Result<Delivery, RefusedAttempt> {
        let keys = self.keys.keyring.load();
        // Most links are good for one use, and would only crowd the cache after it.
        let comes_again =
            |claims: &Claims| attempt.intent == Intent::Look || claims.uses != UseLimit::ONCE;
        let token =
            self.keys.tokens.verify(attempt.token, &keys, comes_again).map_err(|error| {
                RefusedAttempt { refusal: self.keys.refusal(error), token: None }
            })?;
        let decision = self.decide(attempt, presence, &token).await;
        if let Err(Refusal::Revoked | Refusal::UsedUp) = decision {
            self.keys.tokens.mark_dead(attempt.token, &keys, &token);
        }
        decision.map_err(|refusal| RefusedAttempt { refusal, token: Some(token) })
    }

    /// Exchanges one use of a verified token for a profile.
    async fn decide(
        &self,
        attempt: Attempt<'_>,
        presence: &Arc<Presence>,
        token: &Arc<VerifiedToken>,
    ) -> Result<Delivery, Refusal> {
        let mut checked = self.check(attempt, presence, token)?;
        let mut permit = None;
        if self.counts_a_use(&checked) {
            permit = Some(self.admit(presence).await?);
            // Check again: the link may have been revoked, or the node cut off, during the wait.
            checked = self.check(attempt, presence, token)?;
        }
        let prepared = self.prepare(&checked).await?;
        let spent = self.spend(&checked, &prepared).await?;
        if let Some(permit) = permit {
            permit.finish();
        }
        self.deliver(&checked, &prepared, &spent)
    }

    /// Returns `false` for a look, and for an unlimited link that needs no new certificate.
    fn counts_a_use(&self, checked: &CheckedAttempt<'_>) -> bool {
        checked.attempt.intent != Intent::Look
            && (checked.uses_left().is_some() || self.profiles.issues_certificates(checked.kind))
    }

    /// Waits until this node can expect to finish another counted download.
    async fn admit(&self, presence: &Presence) -> Result<DownloadPermit, Refusal> {
        if !presence.is_waiting().await {
            return Err(Refusal::ClientGone);
        }
        tokio::select! {
            biased;
            permit = self.window.admit(presence.queue_deadline()) => {
                permit.ok_or(Refusal::LedgerOverloaded)
            }
            () = presence.left() => Err(Refusal::ClientGone),
        }
    }

    /// Checks the token against the clock and this node's copy of the ledger, without any I/O.
    ///
    /// That copy may lag, so the ledger repeats these checks when it counts the use.
    fn check<'a>(
        &self,
        attempt: Attempt<'a>,
        presence: &'a Arc<Presence>,
        token: &'a Arc<VerifiedToken>,
    ) -> Result<CheckedAttempt<'a>, Refusal> {
        let claims = token.claims();
        let Purpose::Profile(kind) = claims.purpose else {
            return Err(Refusal::NotAProfileToken);
        };
        let time = self.ledger.time();
        check_time_and_network(claims, time, attempt.client)?;

        let standing = self.ledger.standing(token)?;
        let ends_at = check_standing(standing, kind, claims, time, attempt.is_repeatable())?;
        // A download leaves the limit to the ledger, because this node may be missing a revocation.
        if attempt.intent == Intent::Look && standing.limits.is_some() {
            let link = TokenRecord::of(token.id(), kind, claims);
            if self.ledger.copy().state.is_at_device_limit(&link) {
                return Err(Refusal::DeviceLimit);
            }
        }
        Ok(CheckedAttempt { attempt, presence, token, kind, standing, ends_at, now: time.latest })
    }

    /// Loads the profile and plans the device's keys. Rejects a profile that could not connect.
    async fn prepare(&self, checked: &CheckedAttempt<'_>) -> Result<PreparedProfile, Refusal> {
        let CheckedAttempt { attempt, token, kind, now, .. } = *checked;
        let user = &token.claims().user;

        let arrived_at = Instant::now();
        let since = if checked.uses_left().is_some() {
            // Spend a limited use only on files that were checked after the request arrived. Let this
            // thread's other requests run first, so that downloads of one profile share that check.
            yield_now().await;
            arrived_at
        } else {
            arrived_at.checked_sub(FILES_AGE_MAX).unwrap_or(arrived_at)
        };
        let profiles = self.profiles.rendered.load_full();
        let rendered = profiles.load(user, kind, now, since)?;
        self.profiles.check_owner(&profiles, &rendered, user)?;
        check_stops(&self.profiles.stops.load(), user, kind)?;
        if attempt.is_import && rendered.profile.has_rejected_option() {
            return Err(Refusal::NotImportable);
        }

        let key_dates = if rendered.profile.has_download_keys() {
            Some(self.key_dates(token, now)?)
        } else {
            None
        };
        let certificate = PlannedCertificate::new(&rendered.profile, user, now);
        if attempt.public_key.is_some() && certificate.is_none() {
            return Err(Refusal::NotSigned);
        }
        Ok(PreparedProfile { facts: profiles.facts(&rendered), rendered, certificate, key_dates })
    }

    /// Spends one use, and returns once the count is durable. No other step changes the ledger.
    async fn spend(
        &self,
        checked: &CheckedAttempt<'_>,
        prepared: &PreparedProfile,
    ) -> Result<Spent, Refusal> {
        let request_id = match checked.attempt.intent {
            Intent::Look => return Ok(Spent::preview(checked, prepared)),
            Intent::Spend(id) => id,
            Intent::Repeat(id) => self.check_repeat_is_free(checked, prepared, id).map(|()| id)?,
        };
        match prepared.certificate {
            // Box this large future, or every redemption would reserve room for it.
            Some(certificate) => {
                Box::pin(self.spend_and_issue(checked, prepared, request_id, certificate)).await
            }
            None => self.spend_without_issuing(checked, prepared, request_id).await,
        }
    }

    /// Completes the profile with the name and keys of this download.
    ///
    /// Fails only for the retry of a download whose device has been revoked in the meantime.
    fn deliver(
        &self,
        checked: &CheckedAttempt<'_>,
        prepared: &PreparedProfile,
        spent: &Spent,
    ) -> Result<Delivery, Refusal> {
        let CheckedAttempt { attempt, token, kind, now, .. } = *checked;
        let id = DownloadId { token: token.id(), number: spent.number.get() };
        let download = Download {
            name: DownloadName { token: id.token.nonce, number: spent.number },
            key_id: id.token.key_id,
            kind,
            user: &token.claims().user,
            at: prepared.key_dates.map_or(now, |dates| dates.date(spent.begun_at)),
        };

        let may_be_retry = attempt.intent != Intent::Look && attempt.is_repeatable();
        if may_be_retry
            && prepared.key_dates.is_some()
            && self.ledger.download_rules().cover(id.token, id.number, download.user, download.at)
        {
            // `spent` has the count of the first attempt, and later downloads may have lowered it.
            return Err(Refusal::not_repeatable(checked.uses_left().min(spent.uses_left)));
        }

        let certificate = spent.issued.as_ref().and_then(|issued| issued.certificate());
        Ok(Delivery {
            token: Arc::clone(token),
            kind,
            profile: prepared.rendered.profile.for_download(&download, certificate),
            name: download.name,
            device: prepared.device(id),
            uses_left: spent.uses_left,
            ends_at: checked.ends_at,
            is_from_account: checked.standing.limits.is_some(),
            judged_at: now,
            valid_until: prepared.valid_until(checked),
        })
    }

    /// Returns the bounds for dating a device's keys. The date decides which revocations cover them.
    fn key_dates(&self, token: &VerifiedToken, now: UnixSeconds) -> Result<KeyDates, Refusal> {
        let status = self.ledger.status();
        // A key that is dated in the future would not work yet, or would escape a revocation.
        if status.clock_fault.is_some() {
            return Err(Refusal::ClockUncertain);
        }
        // Check again, because `status` may describe a newer state than the first check saw.
        if self.ledger.standing(token)?.revoked {
            return Err(Refusal::Revoked);
        }
        let time = self.ledger.time();
        let uncertainty = time.latest.get().saturating_sub(time.earliest.get());
        let lag = status.staleness.seconds().saturating_add(uncertainty);
        Ok(KeyDates { issued_at: token.claims().issued_at, now, lag })
    }
}

/// Answers another member of the ledger. The token in its question is verified here, too.
impl IssuingPeers for Redeemer {
    fn ask(&self, _to: Option<NodeId>, question: IssuingQuestion) -> IssuingReply<'_> {
        Box::pin(async move { Ok(self.issuing.answer(question, &self.keys.keyring()).await) })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::num::NonZeroU32;
    use std::sync::atomic::{AtomicU32, Ordering};

    use jeton_core::os::clock::ManualClock;
    use jeton_core::profile::UseNumber;
    use jeton_core::token::{
        AdminRole, Batch, KeyPurpose, Lifetime, Nonce, SigningKey, TrustedKey, UserName, sign,
    };
    use jeton_ledger::volatile::VolatileLedger;
    use jeton_ledger::{
        LedgerError, ListedToken, OutcomeUnknown, Platform, RequestId, Revocation, StateFilter,
        TokenQuery, Unavailable,
    };

    use super::cache::Lookups;
    use super::*;
    use crate::fake_profiles::FakeProfiles;

    const NOW: u64 = 1_790_000_000;

    struct World {
        redeemer: Redeemer,
        ledger: Arc<VolatileLedger>,
        clock: Arc<ManualClock>,
        loads: Arc<AtomicU32>,
        requests: AtomicU32,
    }

    fn key(purpose: KeyPurpose) -> SigningKey {
        SigningKey::from_seed(&[purpose as u8 + 1; 32])
    }

    fn world() -> World {
        let clock = Arc::new(ManualClock::at(UnixSeconds::new(NOW)));
        let ledger = Arc::new(VolatileLedger::new(UnixSeconds::new(NOW - 100), clock.clone()));
        let not_after = Some(UnixSeconds::new(NOW + 1_000));
        let profiles = FakeProfiles { not_after, ..FakeProfiles::default() };
        let loads = Arc::clone(&profiles.loads);
        let keys = KeyPurpose::ALL.map(|purpose| {
            let trusted = TrustedKey { purpose, key: *key(purpose).verifying_key() };
            (purpose.to_string().into(), trusted)
        });
        let redeemer = Redeemer::new(
            Keyring::new(keys).unwrap(),
            Box::new(profiles),
            ledger.clone(),
            CacheSizes::default(),
        );
        World { redeemer, ledger, clock, loads, requests: AtomicU32::new(0) }
    }

    fn claims(random: u8) -> Claims {
        Claims {
            purpose: Purpose::Profile(ProfileKind::UserLocked),
            nonce: Nonce::new(Batch([0; 4]), [random; 12]),
            issued_at: UnixSeconds::new(NOW),
            lifetime: Lifetime::from_seconds(3_600).unwrap(),
            uses: UseLimit::Limited(NonZeroU32::new(2).unwrap()),
            user: UserName::new("alice").unwrap(),
            network: None,
        }
    }

    fn text(claims: &Claims) -> String {
        sign(claims, &key(claims.purpose.key_purpose())).unwrap().as_str().to_owned()
    }

    impl World {
        async fn spend(&self, token: &str) -> Result<Delivery, RefusedAttempt> {
            let request = self.requests.fetch_add(1, Ordering::SeqCst);
            let mut id = [0; 16];
            id[..4].copy_from_slice(&request.to_be_bytes());
            self.attempt(token, Intent::Spend(RequestId(id))).await
        }

        async fn attempt(&self, token: &str, intent: Intent) -> Result<Delivery, RefusedAttempt> {
            let client = "192.0.2.7".parse().unwrap();
            self.redeemer
                .redeem(Attempt {
                    token,
                    client,
                    intent,
                    public_key: None,
                    platform: Platform::Unknown,
                    is_import: false,
                })
                .await
        }

        fn listed(&self, now: u64) -> Vec<ListedToken> {
            let all = TokenQuery { state: StateFilter::All, ..TokenQuery::default() };
            self.ledger.tokens(&all, UnixSeconds::new(now)).tokens
        }

        async fn refusal(&self, token: &str) -> Refusal {
            self.spend(token).await.expect_err("a refusal").refusal
        }
    }

    /// With a later date, the key from a node that lags would escape the revocation of its user.
    #[test]
    fn a_download_is_dated_before_each_revocation_that_its_node_may_lack() {
        let world = world();
        let token = world.redeemer.keys.verify(&text(&claims(1))).unwrap();
        let date =
            |now| world.redeemer.key_dates(&token, UnixSeconds::new(now)).unwrap().date(None).get();
        assert_eq!(date(NOW + 60), NOW + 60);
        *world.ledger.cut_off.lock().unwrap() = Duration::from_millis(4_200);
        assert_eq!(date(NOW + 60), NOW + 55);
        // A revocation from before the link was minted must not end it.
        assert_eq!(date(NOW + 1), NOW);
    }

    #[tokio::test(flavor = "local")]
    async fn a_limit_of_two_allows_two_uses_and_looking_spends_none() {
        let world = world();
        let token = text(&claims(1));
        for _ in 0..10 {
            assert_eq!(world.attempt(&token, Intent::Look).await.unwrap().uses_left, Some(2));
        }
        let delivery = world.spend(&token).await.unwrap();
        let name = format!("# jeton download {}/1", claims(1).nonce);
        let text = format!("{name}\n# valid until 2026-09-21T14:30:00Z\nprofile of alice");
        assert_eq!((delivery.profile.text(), delivery.uses_left), (&*text, Some(1)));
        assert_eq!(world.spend(&token).await.unwrap().uses_left, Some(0));
        assert_matches!(world.refusal(&token).await, Refusal::UsedUp);
        let looked = world.attempt(&token, Intent::Look).await.unwrap_err();
        assert_matches!(looked.refusal, Refusal::UsedUp);
    }

    /// Otherwise the time of the response could show whether the user exists.
    #[tokio::test(flavor = "local")]
    async fn looks_up_no_user_for_a_forged_token() {
        let world = world();
        for user in ["alice", "absent"] {
            let signed = text(&Claims { user: UserName::new(user).unwrap(), ..claims(1) });
            let (mut forged, at) = (signed.clone(), signed.len() - 20);
            forged.replace_range(at..=at, if &signed[at..=at] == "A" { "B" } else { "A" });
            for (token, loads) in [(forged, 0), (signed, 1)] {
                let _ = world.spend(&token).await;
                assert_eq!(world.loads.swap(0, Ordering::SeqCst), loads, "{user}");
            }
        }
    }

    #[tokio::test(flavor = "local")]
    async fn does_not_count_an_unlimited_token() {
        let world = world();
        let token = text(&Claims { uses: UseLimit::Unlimited, ..claims(1) });
        for _ in 0..5 {
            assert_eq!(world.spend(&token).await.unwrap().uses_left, None);
        }
        let looked = world.attempt(&token, Intent::Look).await.unwrap();
        assert_eq!(looked.name.number, UseNumber::Random(0));
        assert!(world.listed(NOW).is_empty());
    }

    #[tokio::test(flavor = "local")]
    async fn each_download_of_an_unlimited_token_has_a_name_of_its_own() {
        let world = world();
        let token = text(&Claims { uses: UseLimit::Unlimited, ..claims(1) });
        let mut names = Vec::new();
        for number in [1, 2, 2] {
            let id = RequestId([number; 16]).repeatable(UnixSeconds::new(NOW));
            names.push(world.attempt(&token, Intent::Spend(id)).await.unwrap().name);
        }
        assert_ne!(names[0], names[1]);
        assert_eq!(names[1], names[2]);
    }

    #[tokio::test(flavor = "local")]
    async fn a_repeated_download_does_not_get_a_renewed_key_for_the_same_use() {
        let world = world();
        let token = text(&Claims { uses: UseLimit::ONCE, ..claims(1) });
        let begun = Intent::Spend(RequestId([1; 16]).repeatable(UnixSeconds::new(NOW)));
        for (key, is_delivered) in [("old", true), ("old", true), ("renewed", false)] {
            world.redeemer.profiles.replace(Box::new(FakeProfiles { key, ..Default::default() }));
            assert_eq!(world.attempt(&token, begun).await.is_ok(), is_delivered, "{key}");
        }
    }

    #[tokio::test(flavor = "local")]
    async fn a_download_that_was_begun_is_refused_once_its_link_is_revoked() {
        let world = world();
        let token = text(&Claims { uses: UseLimit::Unlimited, ..claims(1) });
        let begun = Intent::Spend(RequestId([1; 16]).repeatable(UnixSeconds::new(NOW)));
        assert!(world.attempt(&token, begun).await.is_ok());
        world.ledger.revoke(Revocation::Batch(claims(1).nonce.batch())).await.unwrap();
        let refused = world.attempt(&token, begun).await.unwrap_err();
        assert_matches!(refused.refusal, Refusal::Revoked);
    }

    #[tokio::test(flavor = "local")]
    async fn spends_nothing_when_a_check_fails() {
        let world = world();
        let no_profile = Claims { user: UserName::new("absent").unwrap(), ..claims(1) };
        let outside = Claims { network: Some("198.51.100.0/24".parse().unwrap()), ..claims(2) };
        let autologin = Claims { purpose: Purpose::Profile(ProfileKind::Autologin), ..claims(3) };
        let old = Claims { issued_at: UnixSeconds::new(NOW - 101), ..claims(4) };
        let early = Claims { issued_at: UnixSeconds::new(NOW + 61), ..claims(5) };
        let late = Claims {
            issued_at: UnixSeconds::new(NOW - 90),
            lifetime: Lifetime::from_seconds(90).unwrap(),
            ..claims(6)
        };
        let admin = Claims { purpose: Purpose::Admin(AdminRole::Admin), ..claims(7) };
        assert_matches!(world.refusal(&text(&no_profile)).await, Refusal::NoProfile(_));
        assert_matches!(world.refusal(&text(&outside)).await, Refusal::OutsideNetwork(_));
        assert_matches!(world.refusal(&text(&autologin)).await, Refusal::AutologinDenied);
        assert_matches!(world.refusal(&text(&old)).await, Refusal::BeforeLedger);
        let old_unlimited = Claims { uses: UseLimit::Unlimited, ..old };
        assert_matches!(world.refusal(&text(&old_unlimited)).await, Refusal::BeforeLedger);
        assert_matches!(world.refusal(&text(&early)).await, Refusal::NotYet(at) if at.get() == NOW + 1);
        assert_matches!(world.refusal(&text(&late)).await, Refusal::Expired(at) if at.get() == NOW);
        assert_matches!(world.refusal(&text(&admin)).await, Refusal::NotAProfileToken);
        assert_matches!(world.refusal("x").await, Refusal::Unverified(_));
        assert!(world.listed(0).is_empty());
    }

    #[tokio::test(flavor = "local")]
    async fn a_use_is_spent_only_for_files_that_were_just_looked_at() {
        let (world, file) = (world(), tempfile::NamedTempFile::new().unwrap());
        let profiles = FakeProfiles { files: vec![file.path().into()], ..FakeProfiles::default() };
        let loads = Arc::clone(&profiles.loads);
        world.redeemer.profiles.replace(Box::new(profiles));
        let token = text(&claims(1));
        for (content, expected) in [("old", 1), ("renewed", 2)] {
            std::fs::write(file.path(), content).unwrap();
            drop(world.spend(&token).await.unwrap());
            assert_eq!(loads.load(Ordering::SeqCst), expected);
        }
    }

    #[test]
    fn a_key_is_dated_between_its_token_and_what_the_node_knows() {
        let date = |now, lag, begun_at: Option<u64>| {
            let dates =
                KeyDates { issued_at: UnixSeconds::new(100), now: UnixSeconds::new(now), lag };
            dates.date(begun_at.map(UnixSeconds::new)).get()
        };
        assert_eq!(date(200, 3, None), 197);
        for (now, lag) in [(200, 0), (200, 5), (440, 1)] {
            assert_eq!(date(now, lag, Some(200)), 195, "each repetition has the same date");
        }
        assert_eq!(date(200, 3, Some(500)), 197, "a client chooses no later date");
        assert_eq!(date(200, 3, Some(50)), 100);
        assert_eq!(date(441, 0, Some(200)), 441, "no client repeats after so long");
        assert_eq!(date(200, 9, Some(200)), 191);
        assert_eq!(date(99, 0, None), 99);
    }

    #[tokio::test(flavor = "local")]
    async fn a_permission_change_applies_to_the_next_attempt() {
        let world = world();
        let token =
            text(&Claims { purpose: Purpose::Profile(ProfileKind::Autologin), ..claims(1) });
        let alice = UserName::new("alice").unwrap();
        assert_matches!(world.refusal(&token).await, Refusal::AutologinDenied);
        world.ledger.permit(alice.clone(), true).await.unwrap();
        assert_eq!(world.spend(&token).await.unwrap().kind, ProfileKind::Autologin);
        world.ledger.permit(alice, false).await.unwrap();
        assert_matches!(world.refusal(&token).await, Refusal::AutologinDenied);
    }

    #[tokio::test(flavor = "local")]
    async fn a_cached_token_is_refused_after_revocation_expiry_or_key_removal() {
        let world = world();
        let revoked = claims(1);
        let token = text(&revoked);
        assert!(world.spend(&token).await.is_ok());
        let revocation = Revocation::Token { nonce: revoked.nonce, expires_at: None };
        world.ledger.revoke(revocation).await.unwrap();
        assert_matches!(world.refusal(&token).await, Refusal::Revoked);
        assert_matches!(
            world.refusal(&token).await,
            Refusal::Revoked,
            "also from the cache of dead tokens"
        );

        let expiring = text(&claims(2));
        assert!(world.spend(&expiring).await.is_ok());
        world.clock.set(UnixSeconds::new(NOW + 3_600));
        assert_matches!(world.refusal(&expiring).await, Refusal::Expired(_));
        world.clock.set(UnixSeconds::new(NOW));

        let other = text(&claims(3));
        assert!(world.spend(&other).await.is_ok());
        let signer = *key(KeyPurpose::Profile).verifying_key();
        for purpose in [None, Some(KeyPurpose::Admin)] {
            let trusted = purpose.map(|purpose| TrustedKey { purpose, key: signer });
            let keys = trusted.map(|trusted| ("moved".into(), trusted));
            world.redeemer.keys.replace(Keyring::new(keys).unwrap());
            assert_matches!(world.refusal(&other).await, Refusal::Unverified(_), "{purpose:?}");
        }
    }

    #[tokio::test(flavor = "local")]
    async fn setting_the_clock_back_does_not_revive_an_expired_token() {
        let world = world();
        let short = text(&Claims {
            lifetime: Lifetime::from_seconds(10).unwrap(),
            uses: UseLimit::Unlimited,
            ..claims(1)
        });
        let alice = UserName::new("alice").unwrap();
        world.clock.set(UnixSeconds::new(NOW + 10));
        world.ledger.permit(alice, false).await.unwrap();
        world.clock.set(UnixSeconds::new(NOW));
        assert_matches!(world.refusal(&short).await, Refusal::Expired(_));
    }

    #[tokio::test(flavor = "local")]
    async fn a_clock_that_may_be_wrong_refuses_no_good_token_for_good() {
        let world = world();
        let alice = UserName::new("alice").unwrap();
        // The ledger has seen a time that is two days ahead.
        world.clock.set(UnixSeconds::new(NOW + 172_800));
        world.ledger.permit(alice, false).await.unwrap();
        for (now, is_certain) in [(NOW, false), (NOW + 3_599, false), (NOW + 3_600, true)] {
            world.clock.set(UnixSeconds::new(now));
            let refusal = world.refusal(&text(&claims(1))).await;
            assert_eq!(matches!(refusal, Refusal::Expired(_)), is_certain, "{refusal}");
            assert_eq!(matches!(refusal, Refusal::ClockUncertain), !is_certain, "{refusal}");
        }
        let long = Lifetime::from_seconds(172_801).unwrap();
        assert!(world.spend(&text(&Claims { lifetime: long, ..claims(2) })).await.is_ok());
    }

    #[tokio::test(flavor = "local")]
    async fn a_failing_ledger_refuses_without_spending() {
        let world = world();
        let token = text(&claims(1));
        for (fault, expected) in [
            (LedgerError::Unavailable(Unavailable::NoLeader), "the ledger cannot decide"),
            (LedgerError::Overloaded, "the ledger is overloaded"),
            (
                LedgerError::OutcomeUnknown(OutcomeUnknown::TimedOut),
                "the ledger did not answer in time",
            ),
        ] {
            *world.ledger.fault.lock().unwrap() = Some(fault);
            assert_eq!(world.refusal(&token).await.to_string(), expected);
        }
        *world.ledger.fault.lock().unwrap() = None;
        assert_eq!(world.spend(&token).await.unwrap().uses_left, Some(1));
    }

    #[tokio::test(flavor = "local")]
    async fn renders_a_profile_once_until_its_certificate_expires() {
        let world = world();
        let token = text(&Claims { uses: UseLimit::Unlimited, ..claims(1) });
        for _ in 0..3 {
            assert!(world.spend(&token).await.is_ok());
        }
        assert_eq!(world.loads.load(Ordering::SeqCst), 1);
        world.clock.set(UnixSeconds::new(NOW + 1_000));
        assert!(world.spend(&token).await.is_ok());
        assert_eq!(world.loads.load(Ordering::SeqCst), 2);
    }

    #[tokio::test(flavor = "local")]
    async fn caches_a_token_for_one_use_only_if_it_is_looked_at_or_tried_again() {
        let world = world();
        let [used, seen] = [1, 2].map(|n| text(&Claims { uses: UseLimit::ONCE, ..claims(n) }));
        assert!(world.spend(&used).await.is_ok());
        for _ in 0..3 {
            assert_matches!(world.refusal(&used).await, Refusal::UsedUp);
        }
        assert_eq!(world.redeemer.keys.cache_lookups(), Lookups { hits: 2, misses: 2 });
        assert!(world.attempt(&seen, Intent::Look).await.is_ok());
        assert!(world.spend(&seen).await.is_ok());
        assert_eq!(world.redeemer.keys.cache_lookups(), Lookups { hits: 3, misses: 3 });
    }

    #[tokio::test(flavor = "local")]
    async fn decides_the_same_without_caches() {
        let mut world = world();
        let sizes = CacheSizes { verified_tokens: 0, dead_tokens: 0, profiles: 0 };
        let keys = Keyring::clone(&world.redeemer.keys.keyring());
        let profiles = Box::new(FakeProfiles::default());
        world.redeemer = Redeemer::new(keys, profiles, world.ledger.clone(), sizes);
        let token = text(&claims(1));
        assert_eq!(world.spend(&token).await.unwrap().uses_left, Some(1));
        assert_eq!(world.spend(&token).await.unwrap().uses_left, Some(0));
        for _ in 0..3 {
            assert_matches!(world.refusal(&token).await, Refusal::UsedUp);
        }
    }
}
