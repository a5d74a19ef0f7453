//! The outcomes of recent commands, which repeated requests get again. Pure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;
use super::{Outcome, RequestId};
use crate::token::{TokenId, UnixSeconds};

/// How long a verdict is kept at least, in seconds of the log's time. Retries end with the
/// request's deadline, which is far shorter.
pub const VERDICT_MEMORY: u64 = 30;

/// Seconds of verdicts that are forgotten together.
const BUCKET: u64 = 10;

/// The token is part of the key: the same request id with another token is another request, and
/// must be counted.
type Request = (RequestId, TokenId);

/// The outcomes of commands with an idempotency key, by the number of their bucket.
///
/// Request ids are random, so new ones soon change all chunks of a map. With a map for each bucket,
/// a snapshot goes on sharing the older ones.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(transparent)]
pub(super) struct Verdicts(BTreeMap<u64, SharedMap<Request, Outcome>>);

impl Verdicts {
    /// Returns the outcome of a request.
    pub(super) fn get(&self, request: &Request) -> Option<Outcome> {
        self.0.values().find_map(|bucket| bucket.get(request)).copied()
    }

    /// Remembers the outcome of a new request until at least [`VERDICT_MEMORY`] after `from`.
    pub(super) fn insert(&mut self, request: Request, outcome: Outcome, from: UnixSeconds) {
        self.0.entry(from.get() / BUCKET).or_default().insert(request, outcome);
    }

    /// Forgets the buckets that ended at least [`VERDICT_MEMORY`] before `now`.
    pub(super) fn forget(&mut self, now: UnixSeconds) {
        self.0.retain(|bucket, _| {
            let end = bucket.saturating_add(1).saturating_mul(BUCKET);
            now.get() < end.saturating_add(VERDICT_MEMORY)
        });
    }

    /// Sets the time back to `to`. All verdicts are kept for as long as new ones.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        if !self.0.is_empty() {
            let all = self.0.values().flat_map(SharedMap::iter).copied().collect();
            self.0 = BTreeMap::from([(to.get() / BUCKET, all)]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::token::{KeyId, Nonce};

    #[test]
    fn forgets_each_bucket_half_a_minute_after_its_end() {
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) };
        let request = |second: u64| (RequestId(u128::from(second).to_be_bytes()), token);
        let mut verdicts = Verdicts::default();
        for second in 0..20 {
            verdicts.insert(request(second), Outcome::Done, UnixSeconds::new(second));
        }
        for (now, kept) in [(39, 0..20), (40, 10..20), (49, 10..20), (50, 20..20)] {
            verdicts.forget(UnixSeconds::new(now));
            assert!((0..20).filter(|second| verdicts.get(&request(*second)).is_some()).eq(kept));
        }
    }
}
