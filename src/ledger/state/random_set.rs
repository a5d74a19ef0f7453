//! A sorted set of random keys whose clones share their memory. Pure.
//!
//! Each spend adds a random key to sets of millions, where each step of a binary search waits for the
//! main memory. So a search begins where an even spread puts its key (interpolation search), and a new
//! key waits in a short buffer of its chunk. After a clone, most changes copy only that buffer.

use std::sync::Arc;

use super::shared_map::CHUNK_BYTES;

/// How many keys a chunk buffers before it merges them with its sorted ones.
const BUFFERED_MAX: usize = 16;

/// How many keys on each side of a guess a search looks at first. Tests have short chunks.
const NEAR: usize = if cfg!(test) { 2 } else { 16 };

/// A key that is evenly spread. Other keys work, too, with a binary search of their chunk.
pub(super) trait RandomKey: Copy + Ord {
    /// Returns its first four bytes as a number.
    fn prefix(&self) -> u32;
}

/// A sorted set. A clone copies the addresses of its chunks, and no key.
#[derive(Clone, Debug)]
pub(super) struct RandomSet<K> {
    /// The first key of each chunk. They are apart from the chunks, so that they fit in a cache.
    starts: Vec<K>,
    /// In their order. None is empty.
    chunks: Vec<BufferedChunk<K>>,
    /// The last chunk that was swept.
    swept: usize,
}

#[derive(Clone, Debug)]
struct BufferedChunk<K> {
    sorted: Arc<[K]>,
    /// Its first `buffered` keys are those that were added since the last merge.
    buffer: Option<Arc<[K; BUFFERED_MAX]>>,
    buffered: usize,
}

impl<K: RandomKey> RandomSet<K> {
    /// The most sorted keys of a chunk.
    const LEN_MAX: usize = CHUNK_BYTES / size_of::<K>();

    /// Returns the number of keys.
    pub(super) fn len(&self) -> usize {
        self.chunks.iter().map(|chunk| chunk.sorted.len() + chunk.buffered).sum()
    }

    /// Returns all keys, in their order.
    pub(super) fn iter(&self) -> impl Iterator<Item = K> {
        self.chunks.iter().flat_map(BufferedChunk::merged)
    }

    /// Returns `true` if the set has `key`.
    pub(super) fn contains(&self, key: &K) -> bool {
        self.find_between(key, key, |_| Some(())).is_some()
    }

    /// Tries `found` on the keys in `first ..= last`, in any order, and returns its first result.
    pub(super) fn find_between<T>(
        &self,
        first: &K,
        last: &K,
        found: impl Fn(&K) -> Option<T>,
    ) -> Option<T> {
        let mut number = self.chunk_of(first);
        loop {
            let start = self.starts.get(number).filter(|start| *start <= last)?;
            let chunk = self.chunks.get(number)?;
            number += 1;
            let end = self.starts.get(number).map_or(u32::MAX, K::prefix);
            let is_within = |key: &&K| last.cmp(key).is_ge();
            let mut sorted =
                chunk.sorted_from(first, start.prefix(), end).iter().take_while(is_within);
            let buffered = chunk.buffered().iter().filter(|key| first.cmp(key).is_le());
            let result =
                sorted.find_map(&found).or_else(|| buffered.filter(is_within).find_map(&found));
            if result.is_some() {
                return result;
            }
        }
    }

    /// Adds a key that the set does not have.
    pub(super) fn insert_new(&mut self, key: K) {
        let number = self.chunk_of(&key);
        let Some((start, chunk)) = self.starts.get_mut(number).zip(self.chunks.get_mut(number))
        else {
            return self.replace(0, &[key]);
        };
        *start = key.min(*start);
        let buffer = chunk.buffer.get_or_insert_with(|| Arc::new([key; BUFFERED_MAX]));
        if let Some(free) = Arc::make_mut(buffer).get_mut(chunk.buffered) {
            *free = key;
        }
        chunk.buffered += 1;
        if chunk.buffered == BUFFERED_MAX {
            let keys = chunk.merged();
            self.replace(number, &keys);
        }
    }

    /// Removes the keys of the next chunk that are not `kept`. Returns how many these were. One chunk
    /// at a time, so that no call takes long.
    pub(super) fn sweep(&mut self, kept: impl Fn(&K) -> bool) -> usize {
        self.swept = (self.swept + 1) % self.chunks.len().max(1);
        let mut keys = self.chunks.get(self.swept).map(BufferedChunk::merged).unwrap_or_default();
        let removed = keys.extract_if(.., |key| !kept(key)).count();
        if removed > 0 {
            self.replace(self.swept, &keys);
        }
        removed
    }

    /// Returns the number of the chunk that has `key`, if any has it.
    fn chunk_of(&self, key: &K) -> usize {
        self.starts.partition_point(|start| start.cmp(key).is_le()).saturating_sub(1)
    }

    /// Replaces a chunk by as many as these sorted keys need. The number after the last chunk appends.
    fn replace(&mut self, number: usize, keys: &[K]) {
        let len = if keys.len() > Self::LEN_MAX { keys.len().div_ceil(2) } else { Self::LEN_MAX };
        let old = number..self.chunks.len().min(number + 1);
        let chunk = |keys: &[K]| BufferedChunk { sorted: keys.into(), buffer: None, buffered: 0 };
        self.starts.splice(old.clone(), keys.iter().step_by(len).copied());
        self.chunks.splice(old, keys.chunks(len).map(chunk));
    }
}

impl<K: RandomKey> BufferedChunk<K> {
    fn buffered(&self) -> &[K] {
        self.buffer.as_ref().and_then(|buffer| buffer.get(..self.buffered)).unwrap_or_default()
    }

    /// Returns the sorted keys from `first` on. Their prefixes are in `low ..= high`.
    fn sorted_from(&self, first: &K, low: u32, high: u32) -> &[K] {
        let offset = u64::from(first.prefix().saturating_sub(low));
        let guess = offset * self.sorted.len() as u64 / (u64::from(high.saturating_sub(low)) + 1);
        let guess = usize::try_from(guess).unwrap_or_default();
        let is_before = |key: &K| key.cmp(first).is_lt();
        let (before, rest) =
            self.sorted.split_at(guess.saturating_sub(NEAR).min(self.sorted.len()));
        let (near, after) = rest.split_at(rest.len().min(2 * NEAR));
        let (skipped, searched) = if !before.last().is_none_or(is_before) {
            (0, before)
        } else if after.first().is_some_and(is_before) {
            (before.len() + near.len(), after)
        } else {
            (before.len(), near)
        };
        self.sorted.split_at(skipped + searched.partition_point(is_before)).1
    }

    /// Returns all keys, in their order.
    fn merged(&self) -> Vec<K> {
        let mut keys = [&self.sorted, self.buffered()].concat();
        let mut buffered = self.buffered().to_vec();
        buffered.sort_unstable();
        // From the last to the first, so that each sorted key moves once.
        let mut end = self.sorted.len();
        while let Some(key) = buffered.pop() {
            let at = keys.split_at(end).0.partition_point(|other| other.cmp(&key).is_lt());
            keys.copy_within(at..end, at + buffered.len() + 1);
            if let Some(free) = keys.get_mut(at + buffered.len()) {
                *free = key;
            }
            end = at;
        }
        keys
    }
}

impl<K> Default for RandomSet<K> {
    fn default() -> Self {
        Self { starts: Vec::new(), chunks: Vec::new(), swept: 0 }
    }
}

/// Ascending keys become chunks as they come, without a list of all of them.
impl<K: RandomKey> FromIterator<K> for RandomSet<K> {
    fn from_iter<I: IntoIterator<Item = K>>(keys: I) -> Self {
        let (mut set, mut part, mut late) = (Self::default(), Vec::new(), Vec::new());
        for key in keys {
            if part.last().is_some_and(|last| key <= *last) {
                late.push(key);
                continue;
            }
            if part.len() == Self::LEN_MAX {
                set.replace(set.chunks.len(), &part);
                part.clear();
            }
            part.push(key);
        }
        set.replace(set.chunks.len(), &part);
        for key in late {
            if !set.contains(&key) {
                set.insert_new(key);
            }
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};
    use std::cmp::Ordering;
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// Is large, so that a few fill a chunk, and counts its comparisons.
    #[derive(Clone, Copy, Debug, Eq, PartialEq)]
    #[repr(align(256))]
    struct Large(u64);

    thread_local! {
        static COMPARISONS: Cell<usize> = const { Cell::new(0) };
    }

    impl RandomKey for Large {
        fn prefix(&self) -> u32 {
            (self.0 >> 32) as u32
        }
    }

    impl Ord for Large {
        fn cmp(&self, other: &Self) -> Ordering {
            COMPARISONS.set(COMPARISONS.get() + 1);
            self.0.cmp(&other.0)
        }
    }

    impl PartialOrd for Large {
        fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
            Some(self.cmp(other))
        }
    }

    /// Evenly spread keys, and crowded ones at both ends.
    fn key() -> impl Strategy<Value = Large> {
        prop_oneof![any::<u64>(), 0..99_u64, u64::MAX - 99..].prop_map(Large)
    }

    fn evenly_spread() -> RandomSet<Large> {
        (0..128).map(|number| Large(number << 57)).collect()
    }

    proptest! {
        #[test]
        fn behaves_like_a_btree_set(first in vec(key(), 0..100), steps in vec((key(), key(), 0..30), 0..150)) {
            let mut set: RandomSet<_> = first.iter().copied().collect();
            let mut model = BTreeSet::from_iter(first);
            let (older, before) = (set.clone(), model.clone());
            for (key, other, kind) in steps {
                let range = key.min(other)..=key.max(other);
                prop_assert_eq!(set.contains(&key), model.contains(&key));
                if kind == 0 {
                    let is_kept = |key: &Large| !range.contains(key);
                    // The removal of a chunk skips the next one for a round.
                    let removed = (0..set.chunks.len().pow(2)).map(|_| set.sweep(is_kept));
                    let expected = model.extract_if(range.clone(), |_| true).count();
                    prop_assert_eq!(removed.sum::<usize>(), expected);
                } else if model.insert(key) {
                    set.insert_new(key);
                }
                let tried = RefCell::new(Vec::new());
                set.find_between(range.start(), range.end(), |key| {
                    tried.borrow_mut().push(key.0);
                    None::<()>
                });
                let mut tried = tried.into_inner();
                tried.sort_unstable();
                prop_assert!(model.range(range).map(|key| key.0).eq(tried));
            }
            prop_assert_eq!(set.len(), model.len());
            prop_assert!(set.iter().eq(model) && older.iter().eq(before));
            prop_assert!(set.chunks.iter().all(|chunk| size_of_val(&*chunk.sorted) <= CHUNK_BYTES));
        }
    }

    #[test]
    fn finds_an_evenly_spread_key_without_reading_its_chunk() {
        let set = evenly_spread();
        assert_eq!(set.chunks.len(), 4);
        for key in set.iter() {
            COMPARISONS.set(0);
            assert!(set.contains(&key));
            assert!(COMPARISONS.get() <= 10, "{key:?}");
        }
    }

    #[test]
    fn shares_all_sorted_keys_with_a_clone_until_a_buffer_is_full() {
        let mut set = evenly_spread();
        let older = set.clone();
        for added in 1..=BUFFERED_MAX {
            set.insert_new(Large(added as u64));
            set.sweep(|_| true);
            let copied = older.chunks.iter().filter(|chunk| Arc::strong_count(&chunk.sorted) == 1);
            assert_eq!(copied.count(), added / BUFFERED_MAX);
        }
    }
}
