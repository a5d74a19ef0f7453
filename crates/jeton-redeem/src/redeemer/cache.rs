//! Caches that save work. Losing an entry never changes a decision.
//!
//! There are three bounded caches: verified tokens, which saves the signature check; dead tokens,
//! the same for tokens that are used up or revoked, so that requests for them evict no live one;
//! and rendered profiles. After every hit, the clock and the ledger's state decide whether a token
//! is expired, revoked or used up.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use jeton_core::keyring::Keyring;
use jeton_core::profile::{Fingerprint, Profile, ProfileError, ProfileSource};
use jeton_core::token::{
    self, Claims, ProfileKind, TrustedKey, TrustedKeys as _, UnixSeconds, UserName, VerifiedToken,
    VerifyError,
};
use parking_lot::Mutex;

use super::profile_facts::{ProfileFacts, SharedBasis};
use crate::digest_cache::{DigestCache, KeyDigest};

/// How many entries each cache may hold.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct CacheSizes {
    /// Verified tokens, some 700 bytes each.
    pub verified_tokens: u64,
    /// Verified tokens that are used up or revoked, some 700 bytes each.
    pub dead_tokens: u64,
    /// Rendered profiles, some 10 KiB each.
    pub profiles: u64,
}

impl Default for CacheSizes {
    fn default() -> Self {
        Self { verified_tokens: 100_000, dead_tokens: 20_000, profiles: 1_000 }
    }
}

/// How long a verified token is kept. Most are needed for a few minutes and never again, and a batch
/// of them would otherwise hold its memory until the next start.
const VERIFIED_FOR: Duration = Duration::from_mins(5);

/// A cache of verified tokens. The key is the SHA-256 of the text, so that no token stays in memory
/// longer than its request.
#[derive(Debug)]
pub(crate) struct VerifiedTokens {
    live: DigestCache<Verified>,
    dead: DigestCache<Verified>,
    hits: AtomicU64,
    misses: AtomicU64,
}

/// How often a cache was looked up.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Lookups {
    /// Lookups that found a valid entry.
    pub hits: u64,
    /// Lookups that found none, or one that is no longer valid.
    pub misses: u64,
}

/// A token and the key that verified it.
struct Verified {
    trusted: TrustedKey,
    token: Arc<VerifiedToken>,
}

impl VerifiedTokens {
    pub(crate) fn new(sizes: CacheSizes) -> Self {
        Self {
            live: DigestCache::with_lifetime(sizes.verified_tokens, VERIFIED_FOR),
            dead: DigestCache::with_lifetime(sizes.dead_tokens, VERIFIED_FOR),
            hits: AtomicU64::new(0),
            misses: AtomicU64::new(0),
        }
    }

    /// Verifies `text` with `keys`, as [`token::verify`] does, and caches the token if it
    /// `comes_again`. An entry is valid while its key is trusted for the same purpose.
    pub(crate) fn verify(
        &self,
        text: &str,
        keys: &Keyring,
        comes_again: impl FnOnce(&Claims) -> bool,
    ) -> Result<Arc<VerifiedToken>, VerifyError> {
        let hash = KeyDigest::from_key(text);
        let cached = self.live.get(hash).or_else(|| self.dead.get(hash));
        if let Some(cached) = cached.filter(|cached| cached.is_trusted_by(keys)) {
            self.hits.fetch_add(1, Ordering::Relaxed);
            return Ok(Arc::clone(&cached.token));
        }
        self.misses.fetch_add(1, Ordering::Relaxed);
        let token = Arc::new(token::verify(text, keys)?);
        if comes_again(token.claims())
            && let Some(verified) = Verified::by(keys, &token)
        {
            self.live.insert(hash, Arc::new(verified));
        }
        Ok(token)
    }

    /// Frees the tokens that are no longer kept.
    pub(crate) fn drop_expired(&self) {
        self.live.drop_expired();
        self.dead.drop_expired();
    }

    /// Returns the lookups since the start.
    pub(crate) fn lookups(&self) -> Lookups {
        Lookups {
            hits: self.hits.load(Ordering::Relaxed),
            misses: self.misses.load(Ordering::Relaxed),
        }
    }

    /// Moves a token that is used up or revoked to the cache of dead tokens. `token` is what
    /// [`VerifiedTokens::verify`] has returned for `text` and `keys`.
    pub(crate) fn mark_dead(&self, text: &str, keys: &Keyring, token: &Arc<VerifiedToken>) {
        let hash = KeyDigest::from_key(text);
        if self.dead.get(hash).is_none()
            && let Some(verified) = Verified::by(keys, token)
        {
            self.live.remove(hash);
            self.dead.insert(hash, Arc::new(verified));
        }
    }
}

impl Verified {
    fn by(keys: &Keyring, token: &Arc<VerifiedToken>) -> Option<Self> {
        Some(Self { trusted: *keys.find(token.id().key_id)?, token: Arc::clone(token) })
    }

    fn is_trusted_by(&self, keys: &Keyring) -> bool {
        keys.find(self.trusted.key.id()) == Some(&self.trusted)
    }
}

/// A source of profiles with a cache of the rendered ones.
#[derive(Debug)]
pub(crate) struct RenderedProfiles {
    pub(crate) source: Box<dyn ProfileSource>,
    rendered: DigestCache<Rendered>,
    shared: SharedBasis,
}

/// A rendered profile, and the files that it was rendered from.
#[derive(Debug)]
pub(crate) struct Rendered {
    pub(crate) profile: Profile,
    files: Fingerprint,
    /// When the last check began that found these files.
    seen_at: Mutex<Instant>,
    facts: OnceLock<ProfileFacts>,
}

impl RenderedProfiles {
    pub(crate) fn new(source: Box<dyn ProfileSource>, sizes: CacheSizes) -> Self {
        Self { source, rendered: DigestCache::new(sizes.profiles), shared: SharedBasis::default() }
    }

    /// Returns the facts of a loaded profile, which are read once.
    pub(crate) fn facts(&self, rendered: &Rendered) -> ProfileFacts {
        rendered.facts.get_or_init(|| self.shared.facts(&rendered.profile)).clone()
    }

    /// Loads a profile, as [`ProfileSource::load`] does. An entry is valid while the files are
    /// unchanged and the certificate has not expired. The files are checked unless another check has
    /// begun after `since`.
    pub(crate) fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
        since: Instant,
    ) -> Result<Arc<Rendered>, ProfileError> {
        let key = KeyDigest::from_key((user, kind));
        let mut known = self.rendered.get(key).filter(|known| known.profile.is_valid_at(now));
        if let Some(known) = known.take_if(|known| *known.seen_at.lock() > since) {
            return Ok(known);
        }
        // Taken before the files are read, so that a change during the read makes the next lookup
        // miss.
        let seen_at = Instant::now();
        let files = self.source.fingerprint(user, kind);
        if let Some(known) = known.filter(|known| known.files == files) {
            *known.seen_at.lock() = seen_at;
            return Ok(known);
        }

        let profile = self.source.load(user, kind, now)?;
        let seen_at = Mutex::new(seen_at);
        let rendered = Arc::new(Rendered { profile, files, seen_at, facts: OnceLock::new() });
        self.rendered.insert(key, Arc::clone(&rendered));
        Ok(rendered)
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::time::Duration;

    use jeton_core::profile::{EasyRsa, EasyRsaFiles, SharedFiles};

    use super::*;
    use crate::fake_profiles::FakeProfiles;
    use crate::redeemer::profile_facts::profile_facts;

    #[test]
    fn users_of_a_pki_share_a_basis_until_the_template_changes_but_never_a_certificate() {
        let dir = tempfile::tempdir().unwrap();
        let (pki, template) = (dir.path().to_owned(), dir.path().join("template"));
        for name in ["ca.crt", "index.txt", "issued"] {
            let fixture = format!("{}/../../tests/data/pki/{name}", env!("CARGO_MANIFEST_DIR"));
            std::os::unix::fs::symlink(fixture, pki.join(name)).unwrap();
        }
        std::fs::create_dir(pki.join("private")).unwrap();
        for name in ["private/alice.key", "private/bob.key"] {
            let key = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
            std::fs::write(pki.join(name), key).unwrap();
        }
        std::fs::write(&template, "client\nremote one 1\n").unwrap();
        let shared = SharedFiles { template: template.clone(), tls_key: None };
        let source = EasyRsa::open(EasyRsaFiles { pki, shared, fingerprints: None }).unwrap();
        let profiles = RenderedProfiles::new(Box::new(source), CacheSizes::default());
        let basis = |name: &str| {
            let (user, now) = (UserName::new(name).unwrap(), UnixSeconds::new(1_798_761_600));
            let loaded =
                profiles.load(&user, ProfileKind::UserLocked, now, Instant::now()).unwrap();
            let (facts, expected) = (profiles.facts(&loaded), profile_facts(&loaded.profile));
            assert_eq!(facts.certificate.unwrap(), expected.certificate.unwrap());
            assert_eq!(facts.basis, expected.basis);
            facts.basis
        };

        let first = basis("alice");
        assert!(Arc::ptr_eq(&first, &basis("bob")));
        std::fs::write(&template, "client\nremote another 1\n").unwrap();
        assert_ne!(basis("bob"), first);
    }

    #[test]
    fn checks_the_files_again_unless_it_just_did() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let source = FakeProfiles { files: vec![file.path().into()], ..FakeProfiles::default() };
        let loads = Arc::clone(&source.loads);
        let profiles = RenderedProfiles::new(Box::new(source), CacheSizes::default());
        let alice = UserName::new("alice").unwrap();
        let loads_after = |max_age| {
            let (now, since) =
                (UnixSeconds::default(), Instant::now().checked_sub(max_age).unwrap());
            profiles.load(&alice, ProfileKind::UserLocked, now, since).unwrap();
            loads.load(Ordering::SeqCst)
        };
        const HOUR: Duration = Duration::from_hours(1);
        assert_eq!([loads_after(HOUR), loads_after(Duration::ZERO)], [1, 1]);
        std::fs::write(file.path(), "changed").unwrap();
        assert_eq!([loads_after(HOUR), loads_after(Duration::ZERO), loads_after(HOUR)], [1, 2, 2]);
    }

    #[test]
    fn a_check_counts_only_for_the_requests_that_arrived_before_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let source = FakeProfiles { files: vec![file.path().into()], ..FakeProfiles::default() };
        let loads = Arc::clone(&source.loads);
        let profiles = RenderedProfiles::new(Box::new(source), CacheSizes::default());
        let alice = UserName::new("alice").unwrap();
        let loads_for = |arrived_at: Instant| {
            let now = UnixSeconds::default();
            profiles.load(&alice, ProfileKind::UserLocked, now, arrived_at).unwrap();
            loads.load(Ordering::SeqCst)
        };
        assert_eq!(loads_for(Instant::now()), 1);

        let early = Instant::now();
        // A check that begins within the same tick of the clock does not count.
        while Instant::now() == early {}
        assert_eq!(loads_for(Instant::now()), 1);
        std::fs::write(file.path(), "changed").unwrap();
        assert_eq!([loads_for(early), loads_for(Instant::now())], [1, 2]);
    }

    /// Its files change while the first profile is made from them.
    #[derive(Debug)]
    struct Changing(PathBuf);

    impl ProfileSource for Changing {
        fn users(&self) -> Result<Vec<UserName>, ProfileError> {
            Ok(Vec::new())
        }

        fn load(
            &self,
            _: &UserName,
            _: ProfileKind,
            _: UnixSeconds,
        ) -> Result<Profile, ProfileError> {
            let read = std::fs::read_to_string(&self.0).unwrap();
            std::fs::write(&self.0, "changed").unwrap();
            Ok(Profile::new(read.into(), None))
        }

        fn files(&self, _: &UserName, _: ProfileKind) -> Vec<PathBuf> {
            vec![self.0.clone()]
        }
    }

    #[test]
    fn files_that_change_while_they_are_read_are_read_again() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let source = Box::new(Changing(file.path().into()));
        let profiles = RenderedProfiles::new(source, CacheSizes::default());
        let alice = UserName::new("alice").unwrap();
        for expected in ["", "changed"] {
            let kind = ProfileKind::UserLocked;
            let loaded = profiles.load(&alice, kind, UnixSeconds::default(), Instant::now());
            assert_eq!(loaded.unwrap().profile.text(), expected);
        }
    }
}
