//! The outcomes of recent commands, which repeated requests get again. Pure.

use std::collections::BTreeMap;
use std::iter;

use jeton_core::token::{TokenId, UnixSeconds};
use serde::ser::SerializeSeq as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::shared_map::{SharedMap, collect_list};
use crate::{Outcome, RequestId};

/// How long a verdict is kept at least, in seconds of the log's time. Retries end with the
/// request's deadline, which is far shorter.
pub const VERDICT_MEMORY: u64 = 30;

/// Seconds of verdicts that are forgotten together.
const BUCKET: u64 = 10;

/// The outcome of most requests.
const FIRST_USE: Outcome = Outcome::Granted { used: 1 };

/// The token is part of the key: the same request id with another token is another request, and
/// must be counted.
type Request = (RequestId, TokenId);

/// The outcomes of commands with an idempotency key, by the number of their bucket.
///
/// Request ids are random, so new ones soon change all chunks of a map. With a map for each bucket,
/// a snapshot goes on sharing the older ones.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(transparent)]
pub(crate) struct Verdicts(BTreeMap<u64, Bucket>);

/// The verdicts that are forgotten together. A snapshot has them as one sorted list.
#[derive(Clone, Debug, Default)]
struct Bucket {
    /// The requests with the outcome [`FIRST_USE`], which need no memory for it.
    first_uses: SharedMap<Request>,
    others: SharedMap<Request, Outcome>,
}

impl Verdicts {
    /// Returns the outcome of a request.
    pub(crate) fn get(&self, request: &Request) -> Option<Outcome> {
        self.0.values().find_map(|bucket| bucket.get(request))
    }

    /// Remembers the outcome of a new request until at least [`VERDICT_MEMORY`] after `from`.
    pub(crate) fn insert(&mut self, request: Request, outcome: Outcome, from: UnixSeconds) {
        let bucket = self.0.entry(from.get() / BUCKET).or_default();
        if outcome == FIRST_USE {
            bucket.first_uses.insert(request, ());
        } else {
            bucket.others.insert(request, outcome);
        }
    }

    /// Forgets the buckets that ended at least [`VERDICT_MEMORY`] before `now`.
    pub(crate) fn forget(&mut self, now: UnixSeconds) {
        self.0.retain(|bucket, _| {
            let end = bucket.saturating_add(1).saturating_mul(BUCKET);
            now.get() < end.saturating_add(VERDICT_MEMORY)
        });
    }

    /// Sets the time back to `to`. All verdicts are kept for as long as new ones.
    pub(crate) fn set_time_back(&mut self, to: UnixSeconds) {
        if !self.0.is_empty() {
            let all = self.0.values().flat_map(Bucket::iter).collect();
            self.0 = BTreeMap::from([(to.get() / BUCKET, all)]);
        }
    }
}

impl Bucket {
    fn get(&self, request: &Request) -> Option<Outcome> {
        let first_use = self.first_uses.get(request).map(|()| FIRST_USE);
        first_use.or_else(|| self.others.get(request).copied())
    }

    /// Returns all verdicts, sorted by request.
    fn iter(&self) -> impl Iterator<Item = (Request, Outcome)> {
        let (mut first_uses, mut others) =
            (self.first_uses.iter().peekable(), self.others.iter().peekable());
        iter::from_fn(move || {
            let other =
                others.next_if(|(one, _)| first_uses.peek().is_none_or(|(first, ())| one < first));
            other.copied().or_else(|| Some((first_uses.next()?.0, FIRST_USE)))
        })
    }
}

impl FromIterator<(Request, Outcome)> for Bucket {
    fn from_iter<I: IntoIterator<Item = (Request, Outcome)>>(verdicts: I) -> Self {
        let mut others = SharedMap::default();
        let first_uses = verdicts.into_iter().filter_map(|(request, outcome)| {
            if outcome == FIRST_USE {
                return Some((request, ()));
            }
            others.insert(request, outcome);
            None
        });
        let first_uses = first_uses.collect();
        Self { first_uses, others }
    }
}

impl Serialize for Bucket {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut list = to.serialize_seq(Some(self.first_uses.len() + self.others.len()))?;
        self.iter().try_for_each(|verdict| list.serialize_element(&verdict))?;
        list.end()
    }
}

impl<'de> Deserialize<'de> for Bucket {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        collect_list(from)
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{KeyId, Nonce};
    use sha2::{Digest as _, Sha256};

    use super::*;

    fn random_request(number: u32) -> Request {
        let id = RequestId(*Sha256::digest(number.to_be_bytes()).first_chunk().unwrap());
        (id, TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) })
    }

    #[test]
    fn has_the_verdicts_and_the_bytes_of_a_map_of_maps() {
        let (mut verdicts, mut model) = (Verdicts::default(), BTreeMap::<_, BTreeMap<_, _>>::new());
        for number in 0..100 {
            let (outcome, bucket) =
                (Outcome::Granted { used: 1 + number % 3 }, u64::from(number % 2));
            verdicts.insert(random_request(number), outcome, UnixSeconds::new(bucket * BUCKET));
            model.entry(bucket).or_default().insert(random_request(number), outcome);
            let bytes = postcard::to_vec(&model).unwrap();
            for verdicts in [&verdicts, &postcard::from_bytes(&bytes).unwrap()] {
                assert_eq!(postcard::to_vec(verdicts).unwrap(), bytes);
                for request in (0..200).map(random_request) {
                    let expected = model.values().find_map(|bucket| bucket.get(&request));
                    assert_eq!(verdicts.get(&request), expected.copied());
                }
            }
        }
    }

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
