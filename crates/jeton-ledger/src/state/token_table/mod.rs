//! The tokens that the ledger knows, packed. Pure.
//!
//! They are sorted as lists show them. Snapshots contain these bytes. In memory, a chunk whose tokens
//! are all of one batch and expire together omits that part of their keys, which saves 14 MB for a
//! million links. One that was read from a snapshot keeps it until the chunk outgrows its length.
//!
//! ```text
//! table  = record | record ...
//! record = length varint | key | rest         the length is that of key and rest
//! key    = expires_at, 5 bytes, big-endian | key id | nonce          sorted by this
//! rest   = postcard of lifetime, kind, use limit, uses, user, note
//! ```
//!
//! Tokens are sorted by expiry, and a second index finds them by nonce. That takes less memory than
//! a map and a list, and a token id that arrives with two expiries still has one counter.

mod key;

use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;

use jeton_core::token::{ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};
use serde::Serialize;

use self::key::{Key, PREFIX_LEN, Place};
use super::seen_parts::SeenParts;
use super::shared_map::SharedMap;
use crate::{Note, TokenRecord, TokenUse};

/// The bytes of a full chunk. After a clone, a change copies one chunk.
const CHUNK_LEN_MAX: usize = 8 * 1024;

/// How many bytes a chunk grows by. Doubling its capacity would waste a third of the memory.
const GROWTH: usize = 512;

/// Most records have fewer bytes.
const RECORD_LEN_USUAL: usize = 128;

/// Tokens with their uses, by expiry and by id. A clone copies none of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct TokenTable {
    /// In their order. None is empty.
    chunks: Arc<Vec<Chunk>>,
    /// The number of tokens.
    len: usize,
    /// Where each token is.
    places: SharedMap<Place>,
    /// How many places are left of tokens that are gone.
    stale: usize,
    /// How often they were swept.
    sweeps: usize,
}

#[derive(Clone, Debug)]
struct Chunk {
    /// The first key. A search looks at these, and then into one chunk.
    start: Key,
    /// Whether all keys have the prefix of `start`. The records then omit it.
    is_one_batch: bool,
    records: Arc<Vec<u8>>,
}

/// The records of a table, without its index.
pub(crate) struct Records(Vec<Chunk>);

/// A token of the table. A list looks at most of them without unpacking them.
#[derive(Clone, Copy)]
pub(crate) struct PackedToken<'a> {
    key: Key,
    rest: &'a [u8],
}

/// What a record has after its key. A lifetime takes fewer bytes than the time of issue.
type Rest<User, Text> = (u64, ProfileKind, UseLimit, u32, User, Text);

impl TokenTable {
    /// Returns a token and its uses.
    pub(crate) fn get(&self, id: TokenId) -> Option<TokenUse> {
        let first = Place::of(&Key::new(UnixSeconds::default(), id));
        // Two nonces may end alike.
        let mut alike = self.places.range_from(first).take_while(|(place, ())| place.0 == first.0);
        alike.find_map(|(Place(_, time), ())| {
            let key = Key::with_time(*time, id);
            let (_, token) = self.chunks.get(self.chunk_of(&key))?.find(&key);
            token.map(PackedToken::unpack)
        })
    }

    /// Adds a token, or replaces its uses and note.
    pub(crate) fn insert(&mut self, token: &TokenUse) {
        let key = Key::new(token.record.expires_at, token.record.token);
        let new = PackedToken { key, rest: &pack(&key, token) };
        if self.places.get(&Place::of(&key)).is_none() {
            self.places.insert(Place::of(&key), ());
        }
        let number = self.chunk_of(&key);
        let chunks = Arc::make_mut(&mut self.chunks);
        let Some(chunk) = chunks.get_mut(number) else {
            self.len += 1;
            chunks.extend(Chunk::of(&[new]));
            return;
        };
        let (place, old) = chunk.find(&key);
        if old.is_none() {
            self.len += 1;
        }
        if !chunk.replace(place, new) {
            match chunk.repacked_with(new) {
                [Some(whole), None] => chunk.overwrite(&whole),
                halves => drop(chunks.splice(number..=number, halves.into_iter().flatten())),
            }
        }
    }

    /// Returns the number of tokens.
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    /// Returns all tokens, by expiry.
    pub(crate) fn iter(&self) -> impl Iterator<Item = TokenUse> {
        self.chunks.iter().flat_map(Chunk::tokens).map(PackedToken::unpack)
    }

    /// Returns the tokens of the chunks that `seen` lacks, and adds these chunks to it.
    pub(crate) fn unseen(&self, seen: &mut SeenParts) -> impl Iterator<Item = PackedToken<'_>> {
        let chunks = if seen.insert(&self.chunks) { self.chunks.as_slice() } else { &[] };
        chunks.iter().filter(move |chunk| seen.insert(&chunk.records)).flat_map(Chunk::tokens)
    }

    /// Returns the tokens after the place of one that expires at `expires_at`, by expiry.
    pub(crate) fn after(
        &self,
        expires_at: UnixSeconds,
        id: TokenId,
    ) -> impl Iterator<Item = PackedToken<'_>> {
        let key = Key::new(expires_at, id);
        let chunks = self.chunks.iter().skip(self.chunk_of(&key));
        chunks.flat_map(Chunk::tokens).skip_while(move |token| token.key <= key)
    }

    /// Removes the tokens whose expiry `is_past`. It must be `true` only for the first ones.
    pub(crate) fn forget(&mut self, is_past: impl Fn(UnixSeconds) -> bool) {
        let begun = self.chunks.partition_point(|chunk| is_past(chunk.start.expires_at()));
        if let Some(last) = begun.checked_sub(1) {
            let chunks = Arc::make_mut(&mut self.chunks);
            // The tokens of a chunk are before the start of the next one.
            let mut gone = chunks.drain(..last).map(|chunk| chunk.tokens().count()).sum::<usize>();
            if let Some(first) = chunks.first() {
                let (past, rest): (Vec<_>, Vec<_>) =
                    first.tokens().partition(|token| is_past(token.expires_at()));
                gone += past.len();
                let rest = Chunk::of(&rest);
                chunks.splice(..1, rest);
            }
            self.len -= gone;
            self.stale += gone;
        }
        // Removing the places of many tokens at once would delay the next spend.
        if self.stale > 0 {
            self.sweeps = self.sweeps.wrapping_add(1);
            let removed = self.places.sweep(self.sweeps, |place| !is_past(place.expires_at()));
            self.stale = self.stale.saturating_sub(removed);
        }
    }

    /// Returns all that a snapshot needs of the table.
    pub(crate) fn into_records(self) -> Records {
        Records(Arc::unwrap_or_clone(self.chunks))
    }

    /// Returns the table with these parts, or `None` if they are not what [`Records::write`]
    /// passes on.
    pub(crate) fn read(parts: Vec<Vec<u8>>) -> Option<Self> {
        let (mut places, mut last) = (Vec::new(), None);
        for mut rest in parts.iter().map(Vec::as_slice) {
            while !rest.is_empty() {
                let (record, after) = split(rest)?;
                let key = checked_key(record).filter(|key| last < Some(*key))?;
                places.push(Place::of(&key));
                (last, rest) = (Some(key), after);
            }
        }
        let len = places.len();
        places.sort_unstable();
        // Two tokens may have the same place.
        places.dedup();
        let places = places.into_iter().map(|place| (place, ())).collect();
        let chunks = parts.into_iter().map(Chunk::of_part).collect::<Option<Vec<_>>>()?;
        Some(Self { chunks: Arc::new(chunks), len, places, stale: 0, sweeps: 0 })
    }

    /// Returns the number of the chunk that has `key`, if any has it.
    fn chunk_of(&self, key: &Key) -> usize {
        self.chunks.partition_point(|chunk| chunk.start.cmp(key).is_le()).saturating_sub(1)
    }
}

impl Records {
    /// Passes all records to `sink`, in parts that follow from the tokens alone.
    pub(crate) fn write(self, mut sink: impl FnMut(&[u8])) {
        let mut part = Vec::with_capacity(2 * CHUNK_LEN_MAX);
        for chunk in self.0 {
            for token in chunk.tokens() {
                let len = part.len();
                token.write(false, &mut part);
                if part.len() > CHUNK_LEN_MAX {
                    sink(part.get(..len).unwrap_or_default());
                    part.drain(..len);
                }
            }
        }
        if !part.is_empty() {
            sink(&part);
        }
    }
}

impl FromIterator<TokenUse> for TokenTable {
    fn from_iter<I: IntoIterator<Item = TokenUse>>(tokens: I) -> Self {
        let mut table = Self::default();
        tokens.into_iter().for_each(|token| table.insert(&token));
        table
    }
}

impl Chunk {
    /// Returns a chunk with these sorted tokens, if there are any.
    fn of(tokens: &[PackedToken<'_>]) -> Option<Self> {
        let (start, end) = (tokens.first()?.key, tokens.last()?.key);
        let is_one_batch = start.prefix() == end.prefix();
        let mut records = Vec::with_capacity(CHUNK_LEN_MAX);
        tokens.iter().for_each(|token| token.write(is_one_batch, &mut records));
        // Shrinking the vector would leave a hole after it.
        Some(Self { start, is_one_batch, records: Arc::new(records.as_slice().to_vec()) })
    }

    /// Returns a chunk that takes over a part of a snapshot, unless that is empty.
    fn of_part(records: Vec<u8>) -> Option<Self> {
        let start = Key::of(split(&records)?.0);
        Some(Self { start, is_one_batch: false, records: Arc::new(records) })
    }

    fn tokens(&self) -> impl Iterator<Item = PackedToken<'_>> {
        split_all(&self.records).map(|record| self.token(record))
    }

    /// Returns the token in one of its records.
    fn token<'a>(&self, record: &'a [u8]) -> PackedToken<'a> {
        let whole = if self.is_one_batch {
            record.split_first_chunk().map(|(random, rest)| (self.start.with_random(random), rest))
        } else {
            record.split_first_chunk().map(|(key, rest)| (Key(*key), rest))
        };
        let (key, rest) = whole.unwrap_or((self.start, &[]));
        PackedToken { key, rest }
    }

    /// Returns the place of the record of `key`, and its token. The place of a missing one is empty.
    fn find(&self, key: &Key) -> (Range<usize>, Option<PackedToken<'_>>) {
        let records = self.records.as_slice();
        let at = match self.is_one_batch.then(|| self.start.prefix().cmp(key.prefix())) {
            None => len_before(records, &key.0),
            Some(Ordering::Equal) => len_before(records, key.0.split_at(PREFIX_LEN).1),
            Some(Ordering::Less) => records.len(),
            Some(Ordering::Greater) => 0,
        };
        match records.get(at..).and_then(split).map(|(record, rest)| (self.token(record), rest)) {
            Some((token, rest)) if token.key == *key => {
                (at..records.len() - rest.len(), Some(token))
            }
            _ => (at..at, None),
        }
    }

    /// Puts `new` at `place`. Returns `false`, and changes nothing, if the chunk would be too long or
    /// is for another batch.
    fn replace(&mut self, place: Range<usize>, new: PackedToken<'_>) -> bool {
        let mut record = Vec::with_capacity(RECORD_LEN_USUAL);
        new.write(self.is_one_batch, &mut record);
        if self.records.len() - place.len() + record.len() > CHUNK_LEN_MAX
            || (self.is_one_batch && new.key.prefix() != self.start.prefix())
        {
            return false;
        }
        self.start = self.start.min(new.key);
        let records = Arc::make_mut(&mut self.records);
        if records.capacity() - records.len() < record.len() {
            records.reserve_exact(GROWTH.max(record.len()));
        }
        // `splice` would copy the record byte by byte.
        records.extend_from_slice(&record);
        records.split_at_mut(place.end).1.rotate_right(record.len());
        records.drain(place);
        true
    }

    /// Becomes a copy of `other`, in its own memory. glibc would keep that for the thread that read
    /// the snapshot, and the first uses after a start would cost 20 MB for a million links.
    fn overwrite(&mut self, other: &Self) {
        (self.start, self.is_one_batch) = (other.start, other.is_one_batch);
        let records = Arc::make_mut(&mut self.records);
        records.clear();
        records.reserve_exact(other.records.len());
        records.extend_from_slice(&other.records);
    }

    /// Returns its tokens and `new` in one chunk, or in two if that would be too long.
    fn repacked_with(&self, new: PackedToken<'_>) -> [Option<Self>; 2] {
        let mut tokens: Vec<_> = self.tokens().filter(|token| token.key != new.key).collect();
        let at = tokens.partition_point(|token| token.key.cmp(&new.key).is_lt());
        // Tokens that are added in their order leave full chunks behind.
        let middle = if at == tokens.len() { at } else { tokens.len().div_ceil(2) };
        tokens.insert(at, new);
        match Self::of(&tokens) {
            Some(whole) if whole.records.len() <= CHUNK_LEN_MAX => [Some(whole), None],
            _ => <[_; 2]>::from(tokens.split_at(middle)).map(Self::of),
        }
    }
}

impl<'a> PackedToken<'a> {
    pub(crate) fn expires_at(self) -> UnixSeconds {
        self.key.expires_at()
    }

    pub(crate) fn id(self) -> TokenId {
        self.key.token()
    }

    pub(crate) fn user(self) -> &'a str {
        let start = postcard::take_from_bytes::<(u64, ProfileKind, UseLimit, u32, &str)>(self.rest);
        start.map_or("", |((.., name), _)| name)
    }

    pub(crate) fn is_of(self, user: &UserName) -> bool {
        self.user() == user.as_str()
    }

    pub(crate) fn unpack(self) -> TokenUse {
        #[expect(clippy::expect_used, reason = "records are checked when they are read")]
        let (lifetime, kind, uses, used, user, note): Rest<UserName, Note> =
            postcard::from_bytes(self.rest).expect("a record that was checked decodes");
        let expires_at = self.expires_at();
        let issued_at = UnixSeconds::new(expires_at.get().wrapping_sub(lifetime));
        let record = TokenRecord { token: self.id(), kind, user, issued_at, expires_at, uses };
        TokenUse { record, used, note }
    }

    /// Appends its record.
    fn write(self, omits_prefix: bool, records: &mut Vec<u8>) {
        let key = if omits_prefix { self.key.0.split_at(PREFIX_LEN).1 } else { &self.key.0 };
        match u8::try_from(key.len() + self.rest.len()) {
            Ok(len @ ..0x80) => records.push(len),
            _ => records.extend(encode(&(key.len() + self.rest.len()))),
        }
        records.extend_from_slice(key);
        records.extend_from_slice(self.rest);
    }
}

/// Splits off the first record, without its length.
fn split(records: &[u8]) -> Option<(&[u8], &[u8])> {
    match records {
        // Most lengths are one byte.
        [length @ ..0x80, rest @ ..] => rest.split_at_checked((*length).into()),
        _ => postcard::take_from_bytes(records).ok(),
    }
}

fn split_all(mut records: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (record, rest) = split(records)?;
        records = rest;
        Some(record)
    })
}

/// Returns the length of the records before `key`, which omits the prefix if they do.
fn len_before(records: &[u8], key: &[u8]) -> usize {
    let mut rest = records;
    while let Some((record, after)) = split(rest)
        && record < key
    {
        rest = after;
    }
    records.len() - rest.len()
}

/// Returns what the record of a token has after its `key`.
fn pack(key: &Key, TokenUse { record, used, note }: &TokenUse) -> Vec<u8> {
    let lifetime = key.expires_at().get().wrapping_sub(record.issued_at.get());
    let rest: Rest<&UserName, &Note> =
        (lifetime, record.kind, record.uses, *used, &record.user, note);
    encode(&rest)
}

#[expect(clippy::expect_used, reason = "writing to a growing vector cannot fail")]
fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::serialize_with_flavor(value, Vec::with_capacity(RECORD_LEN_USUAL))
        .expect("tokens always encode")
}

/// Returns the key of a record if [`PackedToken::unpack`] accepts it. Allocates nothing.
fn checked_key(record: &[u8]) -> Option<Key> {
    let (key, rest) = record.split_first_chunk()?;
    let rest: (Rest<&str, &str>, &[u8]) = postcard::take_from_bytes(rest).ok()?;
    let ((.., user, note), []) = rest else { return None };
    (UserName::check(user).is_ok() && Note::check_length(note).is_ok()).then_some(Key(*key))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use jeton_core::token::{Batch, KeyId, Nonce};
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::key::TIME_MAX;
    use super::*;

    /// Returns token `number`, of which several expire at once. Its note fills a chunk soon.
    fn token(number: u16, used: u32) -> TokenUse {
        let mut random = [0; 12];
        // All nonces end in one of 50 ways.
        random[8..]
            .copy_from_slice(&u32::from(number % 50).wrapping_mul(0x2545_f491).to_be_bytes());
        random[..2].copy_from_slice(&number.to_be_bytes());
        let record = TokenRecord {
            token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([7; 4]), random) },
            kind: ProfileKind::ServerLocked,
            user: UserName::new(format!("user{number}")).unwrap(),
            issued_at: UnixSeconds::new(1_000),
            expires_at: UnixSeconds::new(2_000 + u64::from(number / 4)),
            uses: UseLimit::Unlimited,
        };
        let length = usize::try_from(used % 3 * 90).unwrap();
        TokenUse { record, used, note: Note::new("n".repeat(length)).unwrap() }
    }

    /// Returns the same in one of three batches, each of which fills several chunks.
    fn token_of_batch(number: u16, used: u32) -> TokenUse {
        let mut token = token(number, used);
        let batch = [1, 1, 1, 2, 2, 3][usize::from(number % 6)];
        token.record.token.nonce.0[3] = batch;
        token.record.expires_at = UnixSeconds::new(2_000 + 100 * u64::from(batch / 3));
        token
    }

    /// Returns a token whose record in a snapshot has 64 bytes.
    fn of_64_bytes(number: u16) -> TokenUse {
        let missing = 64 - record(&token(number, 0)).len();
        TokenUse { note: Note::new("n".repeat(missing)).unwrap(), ..token(number, 0) }
    }

    /// Returns the record of a token in a snapshot.
    fn record(token: &TokenUse) -> Vec<u8> {
        parts(&TokenTable::from_iter([token.clone()])).concat()
    }

    fn parts(table: &TokenTable) -> Vec<Vec<u8>> {
        let mut parts = Vec::new();
        table.clone().into_records().write(|part| parts.push(part.to_vec()));
        parts
    }

    fn all(table: &TokenTable) -> Vec<TokenUse> {
        table.iter().collect()
    }

    proptest! {
        #[test]
        fn behaves_like_a_sorted_map(
            steps in vec((0_u16..2_000, any::<u32>(), 0_u8..100), 0..300),
            has_batches: bool,
        ) {
            let token = if has_batches { token_of_batch } else { token };
            let mut table = TokenTable::default();
            let mut model = BTreeMap::new();
            for (number, used, kind) in steps {
                if kind == 0 {
                    let (older, before) = (table.clone(), all(&table));
                    let bound = 2_000 + u64::from(number / 8);
                    table.forget(|at| at.get() < bound);
                    model.retain(|(at, _), _| bound <= *at);
                    prop_assert_eq!(all(&older), before);
                } else if kind == 1 {
                    table = TokenTable::read(parts(&table)).unwrap();
                } else if number < 1_990 {
                    let token = token(number, used);
                    table.insert(&token);
                    model.insert((token.record.expires_at.get(), token.record.token), token);
                }
                let id = token(number, 0).record.token;
                let known = model.values().find(|token| token.record.token == id);
                prop_assert_eq!(table.get(id), known.cloned());
            }
            prop_assert_eq!(all(&table), model.values().cloned().collect::<Vec<_>>());
            prop_assert_eq!(table.len(), model.len());
            for number in [0, 7, 800, 1_999] {
                let TokenRecord { expires_at, token, .. } = token(number, 0).record;
                let after: Vec<_> = table.after(expires_at, token).map(PackedToken::unpack).collect();
                let expected = model.values().filter(|other| {
                    (other.record.expires_at, other.record.token) > (expires_at, token)
                });
                prop_assert_eq!(after, expected.cloned().collect::<Vec<_>>());
            }
            // The parts do not depend on the order in which the tokens came.
            let sorted: TokenTable = model.into_values().collect();
            prop_assert_eq!(parts(&sorted), parts(&table));
            let mut read = TokenTable::read(parts(&table)).unwrap();
            prop_assert_eq!((all(&read), read.len()), (all(&table), table.len()));
            for token in all(&table) {
                prop_assert_eq!(read.get(token.record.token), Some(token));
            }
            // In the end, nothing is left of forgotten tokens.
            (0..100).for_each(|_| read.forget(|_| true));
            prop_assert_eq!((read.chunks.len(), read.len, read.places.len()), (0, 0, 0));
            // Tokens of a batch may share a place, which is removed once.
            prop_assert!(has_batches || read.stale == 0);
        }
    }

    #[test]
    fn a_change_copies_one_chunk_of_a_clone() {
        let mut table: TokenTable = (0..2_000).map(|number| token(number, 1)).collect();
        let older = table.clone();
        table.insert(&token(1_000, 2));
        let is_shared = |chunk: &&Chunk| Arc::strong_count(&chunk.records) > 1;
        assert!(older.chunks.len() > 10);
        assert_eq!(older.chunks.iter().filter(is_shared).count(), older.chunks.len() - 1);
    }

    #[test]
    fn a_use_is_counted_in_place_even_in_a_full_chunk() {
        for tokens in [(0..128).map(of_64_bytes).collect(), vec![token_of_batch(0, 0)]] {
            let mut table: TokenTable = tokens.iter().cloned().collect();
            let before = Arc::as_ptr(&table.chunks[0].records);
            table.insert(&TokenUse { used: 1, ..tokens[0].clone() });
            assert_eq!((table.chunks.len(), Arc::as_ptr(&table.chunks[0].records)), (1, before));
        }
    }

    #[test]
    fn a_full_chunk_of_a_snapshot_takes_a_new_token_of_its_batch_in_its_own_memory() {
        let table: TokenTable = (1..1_000).map(|number| token_of_batch(number * 6, 0)).collect();
        let mut read = TokenTable::read(parts(&table)).unwrap();
        let before = (read.chunks.len(), read.chunks[0].records.as_ptr());
        read.insert(&token_of_batch(0, 0));
        assert!(read.chunks[0].is_one_batch);
        assert_eq!((read.chunks.len(), read.chunks[0].records.as_ptr()), before);
    }

    #[test]
    fn chunks_are_full_in_ascending_order_and_half_full_in_descending_order() {
        for (step, len_min) in [(1, CHUNK_LEN_MAX - 200), (1_999, CHUNK_LEN_MAX / 2 - 200)] {
            let numbers =
                (0..2_000_u32).map(|number| u16::try_from(number * step % 2_000).unwrap());
            let table: TokenTable = numbers.map(|number| token(number, 1)).collect();
            assert!(table.chunks.len() > 10);
            for Chunk { records, .. } in table.chunks.split_last().unwrap().1 {
                assert!((len_min..=CHUNK_LEN_MAX).contains(&records.len()), "{}", records.len());
                assert!(records.capacity() - records.len() < GROWTH, "{}", records.capacity());
            }
        }
    }

    #[test]
    fn chunks_of_one_batch_omit_the_prefix_of_their_keys() {
        let tokens = (0..2_000_u32).map(|number| u16::try_from(number * 777 % 2_000 * 6).unwrap());
        let table: TokenTable = tokens.map(|number| token_of_batch(number, 0)).collect();
        let in_memory = table.chunks.iter().map(|chunk| chunk.records.len()).sum::<usize>();
        assert_eq!(in_memory, parts(&table).concat().len() - 2_000 * PREFIX_LEN);
    }

    /// Nodes compare hashes of snapshots, so all versions must end their parts alike.
    #[test]
    fn a_part_of_a_snapshot_has_up_to_8192_bytes() {
        let table: TokenTable = (0..129).map(of_64_bytes).collect();
        assert_eq!(parts(&table).iter().map(Vec::len).collect::<Vec<_>>(), [8_192, 64]);
    }

    #[test]
    fn refuses_records_that_it_would_not_write() {
        let records = |numbers: [u16; 2]| numbers.map(|number| record(&token(number, 1))).concat();
        assert!(TokenTable::read(vec![records([8, 9]), records([10, 11])]).is_some());
        assert!(TokenTable::read(vec![records([9, 8])]).is_none());
        assert!(TokenTable::read(vec![records([8, 8])]).is_none());
        assert!(TokenTable::read(vec![records([8, 9]), records([9, 10])]).is_none());
        assert!(TokenTable::read(vec![records([8, 9]), Vec::new()]).is_none());
        let mut cut = records([8, 9]);
        cut.pop();
        assert!(TokenTable::read(vec![cut]).is_none());
        let mut bad_user = record(&token(8, 0));
        let last_letter = bad_user.len() - 2;
        bad_user[last_letter] = b'\n';
        assert!(TokenTable::read(vec![bad_user]).is_none());
    }

    /// No token has such times; the log could.
    #[test]
    fn the_last_time_stands_for_all_later_ones() {
        let mut late = token(1, 1);
        late.record.expires_at = UnixSeconds::new(u64::MAX);
        let table = TokenTable::from_iter([late.clone()]);
        late.record.expires_at = UnixSeconds::new(TIME_MAX);
        assert_eq!(table.get(late.record.token), Some(late));
    }
}
