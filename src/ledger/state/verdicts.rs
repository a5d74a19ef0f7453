//! The outcomes of recent commands, which repeated requests get again. Pure.

use std::collections::BTreeMap;
use std::iter;
use std::sync::Arc;

use postcard::Serializer;
use postcard::ser_flavors::Flavor;
use serde::{Deserialize, Deserializer, Serialize as _};

use super::random_set::{RandomKey, RandomSet};
use super::shared_map::{SharedMap, collect_list};
use crate::ledger::{Outcome, RequestId};
use crate::token::{TokenId, UnixSeconds};

/// How long a verdict is kept at least, in seconds of the log's time. Retries end with the
/// request's deadline, which is far shorter.
pub const VERDICT_MEMORY: u64 = 30;

/// Seconds of verdicts that are forgotten together.
const BUCKET: u64 = 10;

/// How many requests share a word of a new filter, and of a full one. A full filter lets one in 25
/// unknown requests pass.
const PER_WORD_NEW: usize = 3;
const PER_WORD_MAX: usize = 8;

/// The outcome of most requests.
const FIRST_USE: Outcome = Outcome::Granted { used: 1 };

/// The token is part of the key: the same request id with another token is another request, and
/// must be counted.
type Request = (RequestId, TokenId);

impl RandomKey for Request {
    fn prefix(&self) -> u32 {
        let (RequestId([a, b, c, d, ..]), _token) = *self;
        u32::from_be_bytes([a, b, c, d])
    }
}

/// The outcomes of commands with an idempotency key, by the number of their bucket.
///
/// Request ids are random, so new ones soon change all chunks of a map. With a map for each bucket,
/// a snapshot goes on sharing the older ones.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(transparent)]
pub(in crate::ledger) struct Verdicts(BTreeMap<u64, Bucket>);

/// The verdicts that are forgotten together. A snapshot has them as one sorted list.
///
/// Almost all requests are new, and a search in a large map waits for the memory at each step. So a
/// blocked Bloom filter comes first, which reads one word. Ids that are chosen to pass it only cost
/// that search.
#[derive(Clone, Debug, Default)]
struct Bucket {
    /// The requests with the outcome [`FIRST_USE`], which need no memory for it.
    first_uses: RandomSet<Request>,
    others: SharedMap<Request, Outcome>,
    /// The number of requests in both, which decides when the filter grows.
    len: usize,
    /// Has the bits of each of them.
    filter: Arc<[u64]>,
}

impl Verdicts {
    /// Returns the outcome of a request.
    pub(in crate::ledger) fn get(&self, request: &Request) -> Option<Outcome> {
        self.0.values().find_map(|bucket| bucket.get(request))
    }

    /// Remembers the outcome of a new request until at least [`VERDICT_MEMORY`] after `from`.
    pub(in crate::ledger) fn insert(
        &mut self,
        request: Request,
        outcome: Outcome,
        from: UnixSeconds,
    ) {
        let number = from.get() / BUCKET;
        let bucket = self.0.entry(number).or_default();
        bucket.insert(request, outcome);
        if bucket.len > bucket.filter.len() * PER_WORD_MAX {
            // Building the filter of a large bucket delays spends. A new filter has room to more than
            // double, so one for half of the previous bucket lasts under a steady load.
            let expected = self.0.get(&number.wrapping_sub(1)).map_or(0, |before| before.len);
            self.0.entry(number).or_default().build_filter(expected / 2);
        }
    }

    /// Writes the verdicts in postcard's format for a map of maps. serde would copy ids byte by byte.
    pub(in crate::ledger) fn write(
        &self,
        to: &mut Serializer<impl Flavor>,
    ) -> postcard::Result<()> {
        self.0.len().serialize(&mut *to)?;
        for (number, bucket) in &self.0 {
            (number, bucket.first_uses.len() + bucket.others.len()).serialize(&mut *to)?;
            for ((id, token), outcome) in bucket.iter() {
                to.output.try_extend(&id.0)?;
                to.output.try_extend(&token.key_id.0)?;
                to.output.try_extend(&token.nonce.0)?;
                outcome.serialize(&mut *to)?;
            }
        }
        Ok(())
    }

    /// Forgets the buckets that ended at least [`VERDICT_MEMORY`] before `now`.
    pub(in crate::ledger) fn forget(&mut self, now: UnixSeconds) {
        self.0.retain(|bucket, _| {
            let end = bucket.saturating_add(1).saturating_mul(BUCKET);
            now.get() < end.saturating_add(VERDICT_MEMORY)
        });
    }

    /// Sets the time back to `to`. All verdicts are kept for as long as new ones.
    pub(in crate::ledger) fn set_time_back(&mut self, to: UnixSeconds) {
        if !self.0.is_empty() {
            let all = self.0.values().flat_map(Bucket::iter).collect();
            self.0 = BTreeMap::from([(to.get() / BUCKET, all)]);
        }
    }
}

impl Bucket {
    fn get(&self, request: &Request) -> Option<Outcome> {
        let (at, bits) = filter_bits(request, self.filter.len());
        self.filter.get(at).filter(|word| *word & bits == bits)?;
        let first_use = self.first_uses.contains(request).then_some(FIRST_USE);
        first_use.or_else(|| self.others.get(request).copied())
    }

    fn insert(&mut self, request: Request, outcome: Outcome) {
        if outcome == FIRST_USE {
            self.first_uses.insert_new(request);
        } else {
            self.others.insert(request, outcome);
        }
        self.len += 1;
        add_to_filter(Arc::make_mut(&mut self.filter), &request);
    }

    /// Builds a new filter, as if there were at least `len_min` requests.
    fn build_filter(&mut self, len_min: usize) {
        self.filter = iter::repeat_n(0, self.len.max(len_min).div_ceil(PER_WORD_NEW)).collect();
        let filter = Arc::make_mut(&mut self.filter);
        self.first_uses.iter().for_each(|request| add_to_filter(filter, &request));
        self.others.iter().for_each(|(request, _outcome)| add_to_filter(filter, request));
    }

    /// Returns all verdicts, sorted by request.
    fn iter(&self) -> impl Iterator<Item = (Request, Outcome)> {
        let (mut first_uses, mut others) =
            (self.first_uses.iter().peekable(), self.others.iter().peekable());
        iter::from_fn(move || {
            let other =
                others.next_if(|(one, _)| first_uses.peek().is_none_or(|first| one < first));
            other.copied().or_else(|| Some((first_uses.next()?, FIRST_USE)))
        })
    }
}

impl FromIterator<(Request, Outcome)> for Bucket {
    fn from_iter<I: IntoIterator<Item = (Request, Outcome)>>(verdicts: I) -> Self {
        let mut others = SharedMap::default();
        let first_uses = verdicts.into_iter().filter_map(|(request, outcome)| {
            if outcome == FIRST_USE {
                return Some(request);
            }
            others.insert(request, outcome);
            None
        });
        let first_uses: RandomSet<_> = first_uses.collect();
        let len = first_uses.len() + others.len();
        let mut bucket = Self { first_uses, others, len, filter: Arc::default() };
        bucket.build_filter(0);
        bucket
    }
}

impl<'de> Deserialize<'de> for Bucket {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        collect_list(from)
    }
}

fn add_to_filter(filter: &mut [u64], request: &Request) {
    let (at, bits) = filter_bits(request, filter.len());
    if let Some(word) = filter.get_mut(at) {
        *word |= bits;
    }
}

/// Returns the word of a request in a filter of `len` words, and its bits there. The last bytes of a
/// download's request id are random, so they need no hash.
fn filter_bits((id, _token): &Request, len: usize) -> (usize, u64) {
    let RequestId([.., x, y, z, a, b, c, d]) = *id;
    let at = u32::from_be_bytes([a, b, c, d]) as usize % len.max(1);
    (at, 1 << (x % 64) | 1 << (y % 64) | 1 << (z % 64))
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;
    use crate::token::{KeyId, Nonce};

    fn random_request(number: u32) -> Request {
        let id = RequestId(*Sha256::digest(number.to_be_bytes()).first_chunk().unwrap());
        (id, TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) })
    }

    fn with_requests(count: u32) -> Verdicts {
        let (mut verdicts, now) = (Verdicts::default(), UnixSeconds::new(0));
        (0..count).for_each(|number| verdicts.insert(random_request(number), Outcome::Done, now));
        verdicts
    }

    #[test]
    fn has_the_verdicts_and_the_bytes_of_a_map_of_maps() {
        let (mut verdicts, mut model) = (Verdicts::default(), BTreeMap::<_, BTreeMap<_, _>>::new());
        for number in 0..100 {
            let (outcome, bucket) =
                (Outcome::Granted { used: 1 + number % 3 }, u64::from(number % 2));
            verdicts.insert(random_request(number), outcome, UnixSeconds::new(bucket * BUCKET));
            model.entry(bucket).or_default().insert(random_request(number), outcome);
            let bytes = postcard::to_stdvec(&model).unwrap();
            for verdicts in [&verdicts, &postcard::from_bytes(&bytes).unwrap()] {
                let mut to = Serializer { output: postcard::ser_flavors::StdVec::new() };
                verdicts.write(&mut to).unwrap();
                assert_eq!(to.output.finalize().unwrap(), bytes);
                for request in (0..200).map(random_request) {
                    let expected = model.values().find_map(|bucket| bucket.get(&request));
                    assert_eq!(verdicts.get(&request), expected.copied());
                }
            }
        }
    }

    #[test]
    fn builds_one_filter_for_a_bucket_as_large_as_the_one_before() {
        let mut verdicts = with_requests(600);
        for number in 600..1_200 {
            verdicts.insert(random_request(number), FIRST_USE, UnixSeconds::new(BUCKET));
            assert_eq!(verdicts.0[&1].filter.len(), 100);
        }
    }

    #[test]
    fn the_filter_stops_most_unknown_requests() {
        let mut bucket = with_requests(3_000).0.remove(&0).unwrap();
        // The map has all of these, so only the filter can stop one.
        let unknown = || (3_000..4_000).map(random_request);
        bucket.others = unknown().map(|request| (request, Outcome::Done)).collect();
        assert!(unknown().filter_map(|request| bucket.get(&request)).count() < 60);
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
