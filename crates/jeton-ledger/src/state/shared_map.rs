//! A sorted map whose clones share their memory. Pure.

use std::marker::PhantomData;
use std::sync::Arc;
use std::{fmt, iter};

use serde::de::{SeqAccess, Visitor};
use serde::ser::SerializeSeq as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::seen_parts::SeenParts;

/// The bytes of a full chunk. After a clone, a change copies one chunk, and the list of chunks.
const CHUNK_BYTES: usize = 8 * 1024;

/// A sorted map, or a set if `V` is `()`. A clone copies one address.
///
/// It is serialized as a list of its entries, which postcard writes like a map.
#[derive(Clone, Debug)]
pub(crate) struct SharedMap<K, V = ()> {
    /// In their order. None is empty.
    chunks: Arc<Vec<Chunk<K, V>>>,
}

#[derive(Clone, Debug)]
struct Chunk<K, V> {
    /// The first key. A search looks at these, and then into one chunk.
    start: K,
    entries: Arc<Vec<(K, V)>>,
}

impl<K: Clone + Ord, V> SharedMap<K, V> {
    /// The most entries of a chunk.
    const LEN_MAX: usize = {
        let fitting = CHUNK_BYTES / size_of::<(K, V)>();
        if fitting < 8 { 8 } else { fitting }
    };

    /// Returns the value of `key`.
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        let entries = &self.chunks.get(self.chunk_of(key))?.entries;
        let at = entries.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
        entries.get(at).map(|(_, value)| value)
    }

    /// Returns all entries.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.chunks.iter().flat_map(|chunk| chunk.entries.iter())
    }

    /// Returns the entries of the chunks that `seen` lacks, and adds these chunks to it.
    pub(crate) fn unseen(&self, seen: &mut SeenParts) -> impl Iterator<Item = &(K, V)>
    where
        K: Send + Sync + 'static,
        V: Send + Sync + 'static,
    {
        let chunks = if self.is_unseen(seen) { self.chunks.as_slice() } else { &[] };
        let unseen = chunks.iter().filter(move |chunk| seen.insert(&chunk.entries));
        unseen.flat_map(|chunk| chunk.entries.iter())
    }

    /// Returns `true` if `seen` lacks this version of the map, and adds it.
    pub(crate) fn is_unseen(&self, seen: &mut SeenParts) -> bool
    where
        K: Send + Sync + 'static,
        V: Send + Sync + 'static,
    {
        seen.insert(&self.chunks)
    }

    /// Returns the number of entries.
    pub(crate) fn len(&self) -> usize {
        self.chunks.iter().map(|chunk| chunk.entries.len()).sum()
    }

    /// Returns the entries from `start` on.
    pub(crate) fn range_from(&self, start: K) -> impl Iterator<Item = &(K, V)>
    where
        K: Copy,
    {
        let number = self.chunk_of(&start);
        let before = self
            .chunks
            .get(number)
            .map_or(0, |chunk| chunk.entries.partition_point(|(key, _)| key.cmp(&start).is_lt()));
        self.chunks.iter().skip(number).flat_map(|chunk| chunk.entries.iter()).skip(before)
    }

    /// Returns the keys from the last to the first, without the last ones for which `is_after` is
    /// `true`. It must be `false` for all others.
    pub(crate) fn rev_skip_while(&self, is_after: impl Fn(&K) -> bool) -> impl Iterator<Item = &K> {
        let whole = self.chunks.partition_point(|chunk| !is_after(&chunk.start));
        let chunks = self.chunks.iter().take(whole).rev();
        let keys = chunks.flat_map(|chunk| chunk.entries.iter().rev()).map(|(key, _)| key);
        keys.skip_while(move |key| is_after(key))
    }

    /// Returns the number of keys for which `is_before` is `true`. It must be `true` only for the
    /// first ones. Looks into one chunk.
    pub(crate) fn count_while(&self, is_before: impl Fn(&K) -> bool) -> usize {
        let begun = self.chunks.partition_point(|chunk| is_before(&chunk.start));
        let Some((last, whole)) = self.chunks.get(..begun).and_then(<[_]>::split_last) else {
            return 0;
        };
        let within = last.entries.partition_point(|(key, _)| is_before(key));
        whole.iter().map(|chunk| chunk.entries.len()).sum::<usize>() + within
    }

    /// Returns the number of the chunk that has `key`, if any has it.
    fn chunk_of(&self, key: &K) -> usize {
        self.chunks.partition_point(|chunk| chunk.start.cmp(key).is_le()).saturating_sub(1)
    }
}

impl<K: Clone + Ord, V: Clone> SharedMap<K, V> {
    /// Returns the value of `key`, to change it.
    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        // Looked up first, so that a missing key copies no shared chunk.
        self.get(key)?;
        let at = self.chunk_of(key);
        let chunk = Arc::make_mut(&mut self.chunks).get_mut(at)?;
        let entries = Arc::make_mut(&mut chunk.entries);
        let at = entries.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
        entries.get_mut(at).map(|(_, value)| value)
    }

    /// Adds or replaces a value.
    pub(crate) fn insert(&mut self, key: K, value: V) {
        let number = self.chunk_of(&key);
        let chunks = Arc::make_mut(&mut self.chunks);
        let Some(chunk) = chunks.get_mut(number) else {
            chunks.extend(Chunk::of(vec![(key, value)]));
            return;
        };
        if key < chunk.start {
            chunk.start.clone_from(&key);
        }
        let entries = Arc::make_mut(&mut chunk.entries);
        let at = match entries.binary_search_by(|(other, _)| other.cmp(&key)) {
            Err(at) => at,
            Ok(at) => {
                entries.splice(at..=at, [(key, value)]);
                return;
            }
        };
        if entries.len() < Self::LEN_MAX {
            add(entries, at, (key, value));
            return;
        }
        // Entries that are added in their order leave full chunks behind.
        let kept = if at == entries.len() { at } else { entries.len() / 2 };
        let mut upper = entries.split_off(kept);
        entries.shrink_to_fit();
        if at < kept {
            add(entries, at, (key, value));
        } else {
            add(&mut upper, at - kept, (key, value));
        }
        chunks.splice(number + 1..=number, Chunk::of(upper));
    }

    /// Removes `key`.
    pub(crate) fn remove(&mut self, key: &K) {
        if self.get(key).is_some() {
            self.retain(self.chunk_of(key), |other, _| other != key);
        }
    }

    /// Returns all values, to change them. Copies each shared chunk.
    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        let chunks = Arc::make_mut(&mut self.chunks).iter_mut();
        chunks.flat_map(|chunk| Arc::make_mut(&mut chunk.entries)).map(|(_, value)| value)
    }

    /// Removes the entries that match. Copies only the shared chunks that change.
    pub(crate) fn remove_where(&mut self, matches: impl Fn(&K, &V) -> bool) {
        let has_match =
            |chunk: &Chunk<K, V>| chunk.entries.iter().any(|(key, value)| matches(key, value));
        // From the end, because a chunk that becomes empty is removed.
        for number in (0..self.chunks.len()).rev() {
            if self.chunks.get(number).is_some_and(has_match) {
                self.retain(number, |key, value| !matches(key, value));
            }
        }
    }

    /// Removes the keys that are not `kept` from the chunk whose `turn` it is, so that no call takes
    /// long. Returns how many these were.
    pub(crate) fn sweep(&mut self, turn: usize, kept: impl Fn(&K) -> bool) -> usize {
        let number = turn % self.chunks.len().max(1);
        let keys = self.chunks.get(number).into_iter().flat_map(Chunk::keys);
        let removed = keys.filter(|key| !kept(key)).count();
        if removed > 0 {
            self.retain(number, |key, _| kept(key));
        }
        removed
    }

    /// Removes the entries of one chunk that are not `kept`.
    fn retain(&mut self, chunk: usize, kept: impl Fn(&K, &V) -> bool) {
        let chunks = Arc::make_mut(&mut self.chunks);
        let Some(Chunk { start, entries }) = chunks.get_mut(chunk) else { return };
        let entries = Arc::make_mut(entries);
        entries.retain(|(key, value)| kept(key, value));
        entries.shrink_to_fit();
        match entries.first() {
            Some((first, _)) => start.clone_from(first),
            None => drop(chunks.remove(chunk)),
        }
    }

    /// Removes and returns the first keys, as long as `is_taken` holds.
    pub(crate) fn take_while(&mut self, is_taken: impl Fn(&K) -> bool) -> Vec<K> {
        let begun = self.chunks.partition_point(|chunk| is_taken(&chunk.start));
        let Some(last) = begun.checked_sub(1) else { return Vec::new() };
        // The keys of a chunk are before the start of the next one.
        let whole = Arc::make_mut(&mut self.chunks).drain(..last);
        let mut taken: Vec<K> = whole.flat_map(|chunk| chunk.keys().collect::<Vec<_>>()).collect();
        taken.extend(self.chunks.first().into_iter().flat_map(Chunk::keys).take_while(&is_taken));
        self.retain(0, |key, _| !is_taken(key));
        taken
    }
}

impl<K: Clone, V> Chunk<K, V> {
    /// Returns a chunk with these sorted entries, if there are any.
    fn of(entries: Vec<(K, V)>) -> Option<Self> {
        let start = entries.first()?.0.clone();
        Some(Self { start, entries: Arc::new(entries) })
    }

    fn keys(&self) -> impl Iterator<Item = K> {
        self.entries.iter().map(|(key, _)| key.clone())
    }
}

/// Inserts an entry at `at`.
fn add<T>(entries: &mut Vec<T>, at: usize, entry: T) {
    if entries.len() == entries.capacity() {
        // Doubling the capacity would waste a third of the memory.
        entries.reserve_exact(entries.len() / 16 + 1);
    }
    entries.insert(at, entry);
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self { chunks: Arc::default() }
    }
}

/// Sorts entries. Of two values for a key, the later one stays.
fn sorted<K: Clone + Ord, V>(mut entries: Vec<(K, V)>) -> Vec<(K, V)> {
    entries.sort_by(|(left, _), (right, _)| left.cmp(right));
    entries.dedup_by(|later, kept| {
        let is_same = later.0 == kept.0;
        if is_same {
            std::mem::swap(later, kept);
        }
        is_same
    });
    entries
}

/// Of two values for a key, the later one stays. Entries with ascending keys become chunks as they
/// come, without a list of all of them.
impl<K: Clone + Ord, V: Clone> FromIterator<(K, V)> for SharedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let (mut map, mut entries) = (Self::default(), entries.into_iter().peekable());
        while entries.peek().is_some() {
            let mut part = Vec::with_capacity(Self::LEN_MAX);
            // With no room left, the first entries after a start would split every chunk.
            part.extend(entries.by_ref().take(Self::LEN_MAX - Self::LEN_MAX / 32));
            if entries.peek().is_none() {
                part.shrink_to_fit();
            }
            let last = map.chunks.last().and_then(|chunk| chunk.entries.last());
            if !last.into_iter().chain(&part).is_sorted_by(|(one, _), (next, _)| one < next) {
                let all = map.iter().cloned().chain(part).chain(entries);
                return Self::from_iter(sorted(all.collect()));
            }
            Arc::make_mut(&mut map.chunks).extend(Chunk::of(part));
        }
        map
    }
}

impl<K: Clone + Ord, V: PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<K: Clone + Ord, V: Eq> Eq for SharedMap<K, V> {}

impl<K: Clone + Ord + Serialize, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.len()))?;
        self.iter().try_for_each(|entry| list.serialize_element(entry))?;
        list.end()
    }
}

impl<'de, K, V> Deserialize<'de> for SharedMap<K, V>
where
    K: Clone + Ord + Deserialize<'de>,
    V: Clone + Deserialize<'de>,
{
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        collect_list(from)
    }
}

/// Reads a list into a collection, without a vector of all entries in between: the verdicts can be
/// millions.
pub(crate) fn collect_list<'de, T, C, D>(from: D) -> Result<C, D::Error>
where
    T: Deserialize<'de>,
    C: FromIterator<T>,
    D: Deserializer<'de>,
{
    from.deserialize_seq(ListVisitor(PhantomData))
}

struct ListVisitor<T, C>(PhantomData<(T, C)>);

impl<'de, T: Deserialize<'de>, C: FromIterator<T>> Visitor<'de> for ListVisitor<T, C> {
    type Value = C;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of entries")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let mut read = Ok(());
        let next = || list.next_element().map_err(|error| read = Err(error)).ok()?;
        let all = iter::from_fn(next).fuse().collect();
        read.map(|()| all)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// Large values, so that a few entries fill a chunk.
    type Value = [u32; 64];
    type Map = SharedMap<u16, Value>;

    fn check(map: &Map, model: &BTreeMap<u16, Value>) {
        let entries: Vec<_> = model.iter().map(|(key, value)| (*key, *value)).collect();
        assert_eq!(map.iter().copied().collect::<Vec<_>>(), entries);
        assert!(map.chunks.iter().all(|chunk| chunk.entries.first().unwrap().0 == chunk.start));
        assert!(map.chunks.iter().all(|chunk| chunk.entries.len() <= Map::LEN_MAX));
    }

    proptest! {
        #[test]
        fn behaves_like_a_btree_map(
            first in vec((any::<u16>(), any::<u32>()), 0..300),
            steps in vec((any::<u16>(), any::<u32>(), 0_u8..200), 0..300),
        ) {
            let first = first.into_iter().map(|(key, value)| (key, [value; 64]));
            let mut map: Map = first.clone().collect();
            let mut model: BTreeMap<u16, Value> = first.collect();
            for (key, value, kind) in steps {
                let value = [value; 64];
                match kind {
                    0 => {
                        let (older, before) = (map.clone(), model.clone());
                        let bound = key / 8;
                        let taken = map.take_while(|key| *key < bound);
                        let rest = model.split_off(&bound);
                        prop_assert_eq!(taken, model.into_keys().collect::<Vec<_>>());
                        model = rest;
                        check(&older, &before);
                    }
                    1..40 => {
                        // Most keys are missing, so the next one is removed.
                        let next = map.range_from(key).next().copied();
                        prop_assert_eq!(next, model.range(key..).next().map(|(k, v)| (*k, *v)));
                        let key = next.map_or(key, |(key, _)| key);
                        map.remove(&key);
                        model.remove(&key);
                    }
                    40..60 => {
                        map.get_mut(&key).into_iter().for_each(|old| *old = value);
                        model.get_mut(&key).into_iter().for_each(|old| *old = value);
                    }
                    _ => {
                        map.insert(key, value);
                        model.insert(key, value);
                    }
                }
                prop_assert_eq!(map.get(&key), model.get(&key));
            }
            check(&map, &model);
            for bound in [0, 9, 300, 30_000, u16::MAX] {
                let rest: Vec<_> = map.range_from(bound).map(|(key, _)| *key).collect();
                prop_assert_eq!(rest, model.range(bound..).map(|(k, _)| *k).collect::<Vec<_>>());
                let rest: Vec<_> = map.rev_skip_while(|key| bound <= *key).copied().collect();
                prop_assert_eq!(rest, model.range(..bound).rev().map(|(k, _)| *k).collect::<Vec<_>>());
                prop_assert_eq!(map.count_while(|key| *key < bound), model.range(..bound).count());
            }
        }
    }

    #[test]
    fn has_the_bytes_of_a_btree_map() {
        let model: BTreeMap<u16, u64> = (0..5_000).map(|key| (key * 7, u64::from(key))).collect();
        let map: SharedMap<u16, u64> = model.clone().into_iter().collect();
        let bytes = postcard::to_vec(&map).unwrap();
        assert_eq!(bytes, postcard::to_vec(&model).unwrap());
        assert_ne!(map, SharedMap::default());
        assert_eq!(postcard::from_bytes(&bytes), Ok(map));
    }

    #[test]
    fn collects_entries_in_any_order_and_keeps_the_last_value_of_a_key() {
        let full = Map::LEN_MAX.try_into().unwrap();
        let list = |keys: std::ops::Range<u16>| keys.collect::<Vec<_>>();
        let twice_at_a_border = [list(0..full), list(full - 1..3 * full)].concat();
        for keys in [list(0..full + 1), twice_at_a_border, vec![1, 1], vec![2, 1, 3]] {
            let entries = || keys.iter().copied().zip((0..).map(|value| [value; 64]));
            check(&entries().collect(), &entries().collect());
        }
        assert_eq!(Map::from_iter([(1, [0; 64])]).chunks[0].entries.capacity(), 1);
    }

    #[test]
    fn refuses_a_list_that_ends_too_soon() {
        assert!(postcard::from_bytes::<SharedMap<u8>>(&[2, 7, 8]).is_ok());
        assert!(postcard::from_bytes::<SharedMap<u8>>(&[3, 7, 8]).is_err());
    }

    #[test]
    fn entries_that_are_added_in_their_order_fill_the_chunks() {
        let mut set = SharedMap::<u64>::default();
        (0..10_000).for_each(|key| set.insert(key, ()));
        assert_eq!(set.chunks.len(), 10_000_usize.div_ceil(SharedMap::<u64>::LEN_MAX));
    }

    #[test]
    fn the_first_entries_after_collecting_split_no_chunk() {
        let mut set: SharedMap<u32> = (0..100_000).map(|key| (key * 2, ())).collect();
        let before = set.chunks.len();
        (0..1_000).for_each(|key| set.insert(key * 200 + 1, ()));
        assert_eq!(set.chunks.len(), before);
    }

    #[test]
    fn a_sixteenth_of_the_memory_is_unused_at_most() {
        let is_tight = |set: &SharedMap<u64>| {
            let mut all = set.chunks.iter().map(|chunk| &chunk.entries);
            all.all(|entries| entries.capacity() - entries.len() <= entries.len() / 16)
        };
        let mut set = SharedMap::default();
        for number in 0..5_000 {
            set.insert(number * 7_919 % 5_000, ());
            assert!(is_tight(&set), "{number}");
        }
        set.take_while(|key| *key < 300);
        assert!(is_tight(&set));
    }

    #[test]
    fn a_sweep_takes_the_chunks_in_turn_and_copies_only_those_that_change() {
        let mut set: SharedMap<u32> = (0..5_900).map(|key| (key, ())).collect();
        let older = set.clone();
        let removed = [3, 4, 5].map(|turn| set.sweep(turn, |key| !(1_936..1_986).contains(key)));
        assert_eq!((removed, set.len()), ([48, 2, 0], 5_850));
        let is_shared = |chunk: &Chunk<u32, ()>| Arc::strong_count(&chunk.entries) > 1;
        assert!(older.chunks.iter().map(is_shared).eq([false, false, true]));
    }

    #[test]
    fn a_change_copies_one_chunk_of_a_clone() {
        let mut set: SharedMap<u32> = (0..100_000).map(|key| (key * 2, ())).collect();
        let older = set.clone();
        set.insert(50_001, ());
        assert_eq!(set.get_mut(&1), None);
        let is_shared = |chunk: &&Chunk<u32, ()>| Arc::strong_count(&chunk.entries) > 1;
        assert_eq!(older.chunks.iter().filter(is_shared).count(), older.chunks.len() - 1);
    }
}
