//! The outcomes of recent commands, which repeated requests get again. Pure.

use std::collections::BTreeMap;

use serde::ser::SerializeSeq as _;
use serde::{Deserialize, Serialize, Serializer};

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

/// The outcomes of commands with an idempotency key.
///
/// All are in one map, because each spend looks for its request. An outcome that is no longer kept
/// is never returned, and is removed some time later.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "BTreeMap<u64, Vec<(Request, Outcome)>>")]
pub(super) struct Verdicts {
    /// With the number of the bucket.
    outcomes: SharedMap<Request, (Outcome, u64)>,
    /// The log's time.
    now: u64,
}

impl Verdicts {
    /// Returns the outcome of a request.
    pub(super) fn get(&self, request: &Request) -> Option<Outcome> {
        let (outcome, bucket) = self.outcomes.get(request)?;
        (!is_over(*bucket, self.now)).then_some(*outcome)
    }

    /// Remembers the outcome of a request for `longer` than [`VERDICT_MEMORY`], in seconds.
    pub(super) fn insert(&mut self, request: Request, outcome: Outcome, longer: u64) {
        let bucket = self.now.saturating_add(longer) / BUCKET;
        self.outcomes.insert(request, (outcome, bucket));
    }

    /// Advances the time to `now`, and forgets what is over.
    pub(super) fn forget(&mut self, now: UnixSeconds) {
        let passed = now.get().saturating_sub(self.now);
        self.now = now.get();
        // Each chunk is swept once in the time of a bucket.
        let chunks = self.outcomes.chunks() as u64;
        for _ in 0..chunks.saturating_mul(passed.min(BUCKET)).div_ceil(BUCKET) {
            self.outcomes.sweep(|_, (_, bucket)| !is_over(*bucket, now.get()));
        }
    }

    /// Sets the time back to `to`. All verdicts are kept for as long as new ones.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        let bucket = to.get() / BUCKET;
        let outcomes = self.kept().map(|(request, (outcome, _))| (*request, (*outcome, bucket)));
        *self = Self { outcomes: outcomes.collect(), now: to.get() };
    }

    /// Returns the outcomes that are still kept.
    fn kept(&self) -> impl Iterator<Item = &(Request, (Outcome, u64))> {
        self.outcomes.iter().filter(|(_, (_, bucket))| !is_over(*bucket, self.now))
    }
}

/// Returns `true` if a bucket ended at least [`VERDICT_MEMORY`] before `now`.
const fn is_over(bucket: u64, now: u64) -> bool {
    let end = bucket.saturating_add(1).saturating_mul(BUCKET);
    end.saturating_add(VERDICT_MEMORY) <= now
}

impl From<BTreeMap<u64, Vec<(Request, Outcome)>>> for Verdicts {
    fn from(buckets: BTreeMap<u64, Vec<(Request, Outcome)>>) -> Self {
        let all = buckets.into_iter().flat_map(|(bucket, outcomes)| {
            outcomes.into_iter().map(move |(request, outcome)| (request, (outcome, bucket)))
        });
        Self { outcomes: all.collect(), now: 0 }
    }
}

impl Serialize for Verdicts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut lengths = BTreeMap::<u64, usize>::new();
        self.kept().for_each(|(_, (_, bucket))| *lengths.entry(*bucket).or_default() += 1);
        let bucket = |(number, len)| (number, Bucket { verdicts: self, number, len });
        serializer.collect_map(lengths.into_iter().map(bucket))
    }
}

/// The verdicts of one bucket. Under load they take many megabytes, so they are not copied.
struct Bucket<'a> {
    verdicts: &'a Verdicts,
    number: u64,
    len: usize,
}

impl Serialize for Bucket<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.len))?;
        for (request, (outcome, bucket)) in self.verdicts.outcomes.iter() {
            if *bucket == self.number {
                list.serialize_element(&(request, outcome))?;
            }
        }
        list.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::token::{KeyId, Nonce};

    #[test]
    fn what_is_over_takes_no_memory_after_a_while() {
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) };
        let mut verdicts = Verdicts::default();
        for number in 0..5_000_u128 {
            verdicts.insert((RequestId(number.to_le_bytes()), token), Outcome::Done, 0);
        }
        assert!(verdicts.outcomes.chunks() > 20);
        let end = BUCKET + VERDICT_MEMORY;
        (0..end).for_each(|now| verdicts.forget(UnixSeconds::new(now)));
        assert_eq!(verdicts.outcomes.len(), 5_000);
        // Chunks that are gone shorten the round, which may then leave some for the next one.
        (end..end + 3 * BUCKET).for_each(|now| verdicts.forget(UnixSeconds::new(now)));
        assert_eq!(verdicts.outcomes.len(), 0);
    }
}
