//! `[limits]`: connections, times, rates and cache sizes.

use std::convert::identity;
use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use jeton_redeem::cache::CacheSizes;

use super::document::Settings;
use crate::listeners::public;

/// `[limits]`. The rooms that enforce the limits define their defaults.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Limits {
    /// Limits of the public listener.
    pub public: public::PublicLimits,
    /// Sizes of the caches.
    pub cache: CacheSizes,
}

impl Limits {
    pub(super) fn read(settings: &mut Settings<'_>) -> Self {
        let Self { mut public, mut cache } = Self::default();
        let count = |count| NonZeroUsize::try_from(count).unwrap_or(NonZeroUsize::MAX);
        let seconds = |seconds: NonZeroU32| Duration::from_secs(seconds.get().into());
        let entries = |entries: NonZeroU32| u64::from(entries.get());
        set(settings, "limits.connections", &mut public.connections, count);
        set(settings, "limits.head_time_s", &mut public.head_time, seconds);
        set(settings, "limits.handshake_time_s", &mut public.handshake_time, seconds);
        set(settings, "limits.keep_alive_s", &mut public.keep_alive, seconds);
        set(settings, "limits.unread_time_s", &mut public.unread_time, seconds);
        set(settings, "limits.stop_time_s", &mut public.stop_time, seconds);
        set(settings, "limits.rate_burst", &mut public.rate.burst, identity);
        set(settings, "limits.rate_per_second", &mut public.rate.per_second, identity);
        set(settings, "limits.rate_clients", &mut public.rate_clients, count);
        set(settings, "limits.cached_tokens", &mut cache.verified_tokens, entries);
        set(settings, "limits.cached_dead_tokens", &mut cache.dead_tokens, entries);
        set(settings, "limits.cached_profiles", &mut cache.profiles, entries);
        Self { public, cache }
    }
}

/// Sets `limit` to what `convert` makes of the number at `key`, if that is set.
fn set<T>(
    settings: &mut Settings<'_>,
    key: &'static str,
    limit: &mut T,
    convert: fn(NonZeroU32) -> T,
) {
    if let Some(number) = settings.take(key) {
        *limit = convert(number);
    }
}
