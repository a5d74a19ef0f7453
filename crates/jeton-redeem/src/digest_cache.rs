//! A bounded cache that stores only the SHA-256 of each key.
//!
//! Keys are often secrets, such as tokens and session ids, and a copy of the memory must not reveal
//! them.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use moka::policy::EvictionPolicy;
use moka::sync::{Cache, CacheBuilder};
use sha2::{Digest as _, Sha256};

/// A cache of shared values by the [`KeyDigest`] of their keys.
pub struct DigestCache<V>(Cache<KeyDigest, Arc<V>>);

/// The SHA-256 of a key.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub struct KeyDigest([u8; 32]);

impl<V: Send + Sync + 'static> DigestCache<V> {
    /// Returns a cache that keeps the `capacity` most popular values. It may reject a new one.
    pub fn new(capacity: u64) -> Self {
        Self(Cache::new(capacity))
    }

    /// Returns a cache like [`DigestCache::new`] whose values expire `lifetime` after they are added.
    pub(crate) fn with_lifetime(capacity: u64, lifetime: Duration) -> Self {
        Self(CacheBuilder::new(capacity).time_to_live(lifetime).build())
    }

    /// Returns a cache that accepts each new value, and evicts the least recently used one. Values
    /// that are not used for `idle_max` expire.
    pub fn recently_used(capacity: u64, idle_max: Option<Duration>) -> Self {
        let mut builder = CacheBuilder::new(capacity).eviction_policy(EvictionPolicy::lru());
        if let Some(idle_max) = idle_max {
            builder = builder.time_to_idle(idle_max);
        }
        Self(builder.build())
    }

    /// Returns the value of `key`.
    pub fn get(&self, key: KeyDigest) -> Option<Arc<V>> {
        self.0.get(&key)
    }

    /// Returns the value of `key`, and adds that of `make` if there is none. Concurrent callers get
    /// the same value.
    ///
    /// # Errors
    ///
    /// The error of `make`.
    pub fn get_or_insert<E>(
        &self,
        key: KeyDigest,
        make: impl FnOnce() -> Result<V, E>,
    ) -> Result<Arc<V>, E> {
        match self.get(key) {
            Some(value) => Ok(value),
            None => make().map(|value| self.0.get_with(key, || Arc::new(value))),
        }
    }

    /// Adds or replaces the value of `key`.
    pub fn insert(&self, key: KeyDigest, value: Arc<V>) {
        self.0.insert(key, value);
    }

    /// Removes the value of `key`.
    pub fn remove(&self, key: KeyDigest) {
        self.0.invalidate(&key);
    }

    /// Drops the values that have expired. Otherwise they stay until the cache is next used. Returns
    /// how many are left.
    pub(crate) fn drop_expired(&self) -> u64 {
        self.0.run_pending_tasks();
        self.0.entry_count()
    }
}

impl<V> fmt::Debug for DigestCache<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DigestCache").finish_non_exhaustive()
    }
}

impl KeyDigest {
    /// Returns the digest of what `key` passes to a hasher. That must differ for unequal keys, as it
    /// does if `Hash` is derived.
    pub fn from_key(key: impl Hash) -> Self {
        let mut hasher = Sha256Hasher(Sha256::new());
        key.hash(&mut hasher);
        Self(hasher.0.finalize().into())
    }
}

struct Sha256Hasher(Sha256);

impl Hasher for Sha256Hasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(&self) -> u64 {
        self.0.clone().finalize().first_chunk().copied().map_or(0, u64::from_le_bytes)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::thread;

    use super::*;

    #[test]
    fn the_parts_of_a_key_do_not_run_together() {
        assert_ne!(KeyDigest::from_key(("ab", "c")), KeyDigest::from_key(("a", "bc")));
    }

    #[test]
    fn drops_only_the_values_that_have_expired() {
        for (lifetime, left) in [(Duration::ZERO, 0), (Duration::from_hours(1), 2_000)] {
            let cache = DigestCache::with_lifetime(10_000, lifetime);
            (0..2_000).for_each(|number| cache.insert(KeyDigest::from_key(number), Arc::new(())));
            assert_eq!(cache.drop_expired(), left);
        }
    }

    #[test]
    fn callers_that_miss_at_the_same_time_get_one_value() {
        let (cache, missed) = (DigestCache::new(10), Barrier::new(2));
        let get = |value: u8| {
            cache.get_or_insert(KeyDigest::from_key("key"), || {
                missed.wait();
                Ok::<_, ()>(value)
            })
        };
        thread::scope(|scope| {
            let other = scope.spawn(|| get(1));
            assert_eq!(get(2), other.join().unwrap());
        });
    }
}
