//! The tokens that the ledger knows, packed. Pure.
//!
//! They are sorted as lists show them. Snapshots contain these bytes as they are.
//!
//! ```text
//! table  = record | record ...
//! record = length varint | key | rest         the length is that of key and rest
//! key    = expires_at, 5 bytes, big-endian | key id | nonce          sorted by this
//! rest   = postcard of lifetime, kind, use limit, uses, user, note
//! ```

use std::cmp::Ordering;
use std::sync::Arc;

use super::shared_map::SharedMap;
use super::{Note, TokenRecord, TokenUse};
use crate::processors;
use crate::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName};

/// The bytes of a full chunk. After a clone, a change copies one chunk.
const CHUNK_LEN_MAX: usize = 8 * 1024;

/// How many bytes a chunk grows by. Doubling its capacity would waste a third of the memory.
const GROWTH: usize = 512;

/// The fewest parts of a snapshot that are worth a thread: some 100,000 tokens. Tests have fewer.
const SHARE_MIN: usize = if cfg!(test) { 1 } else { 1_000 };

/// The last time that a key can hold. No token expires later.
const TIME_MAX: u64 = (1 << 40) - 1;

/// Tokens with their uses, by expiry and by id. A clone copies none of them.
#[derive(Clone, Debug, Default)]
pub(super) struct TokenTable {
    /// In their order. None is empty.
    chunks: Vec<Chunk>,
    /// The number of tokens.
    len: usize,
    /// Where each token is.
    places: SharedMap<Place>,
    /// How many places are left of tokens that are gone.
    stale: usize,
}

#[derive(Clone, Debug)]
struct Chunk {
    /// The first key. A search looks at these, and then into one chunk.
    start: Key,
    records: Arc<Vec<u8>>,
}

/// The records of a table, without its index.
pub(super) struct Records(Vec<Chunk>);

/// What one processor reads of a snapshot.
struct Share {
    /// The first key and the last.
    keys: Option<(Key, Key)>,
    /// One sorted bucket for each first byte of a place, with the other eight bytes as a number.
    /// These sort much faster than one long list of places.
    places: [Vec<u64>; 256],
}

/// A token of the table. A list looks at most of them without unpacking them.
#[derive(Clone, Copy)]
pub(super) struct PackedToken<'a>(&'a [u8]);

/// The bytes by which records are sorted.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct Key([u8; 25]);

/// The last 4 bytes of a nonce, which are random, and the time in a [`Key`]. In this type, they
/// take 9 bytes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct Place([u8; 4], [u8; 5]);

/// What a record has after its key. A lifetime takes fewer bytes than the time of issue.
type Rest<User, Text> = (u64, ProfileKind, UseLimit, u32, User, Text);

impl TokenTable {
    /// Returns a token and its uses.
    pub(super) fn get(&self, id: TokenId) -> Option<TokenUse> {
        let start = Place::of(&Key::new(UnixSeconds::default(), id));
        let places = self.places.range_from(start).map(|(place, ())| place);
        // Two nonces may end alike.
        places.take_while(|place| place.0 == start.0).find_map(|Place(_, time)| {
            let key = Key::with_time(*time, id);
            let records = &self.chunks.get(self.chunk_of(&key))?.records;
            let rest = records.get(len_while(records, |record| Key::of(record) < key)..)?;
            let (record, _) = split(rest).filter(|(record, _)| Key::of(record) == key)?;
            Some(unpack(record))
        })
    }

    /// Adds a token, or replaces its uses and note.
    pub(super) fn insert(&mut self, token: &TokenUse) {
        let (key, new) = (Key::new(token.record.expires_at, token.record.token), pack(token));
        let number = self.chunk_of(&key);
        let Some(Chunk { start, records }) = self.chunks.get_mut(number) else {
            self.places.insert(Place::of(&key), ());
            self.len += 1;
            self.chunks.extend(Chunk::of(new));
            return;
        };
        *start = key.min(*start);
        let records = Arc::make_mut(records);
        let at = len_while(records, |record| Key::of(record) < key);
        let after = records.get(at..).unwrap_or_default();
        let old_len = match split(after) {
            Some((old, rest)) if Key::of(old) == key => after.len() - rest.len(),
            _ => {
                self.places.insert(Place::of(&key), ());
                self.len += 1;
                0
            }
        };
        let is_last = after.len() == old_len;
        if records.capacity() - records.len() < new.len() {
            records.reserve_exact(GROWTH.max(new.len()));
        }
        records.splice(at..at + old_len, new);
        if records.len() > CHUNK_LEN_MAX {
            // Tokens that are added in their order leave full chunks behind.
            let (half, mut len) = (records.len() / 2, 0);
            let middle = len_while(records, |record| {
                len += record.len();
                len < half
            });
            let upper = records.split_off(if is_last { at } else { middle });
            records.shrink_to_fit();
            self.chunks.splice(number + 1..=number, Chunk::of(upper));
        }
    }

    /// Returns the number of tokens.
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// Returns all tokens, by expiry.
    pub(super) fn iter(&self) -> impl Iterator<Item = TokenUse> {
        self.chunks.iter().flat_map(|chunk| split_all(&chunk.records)).map(unpack)
    }

    /// Returns the tokens after the place of one that expires at `expires_at`, by expiry.
    pub(super) fn after(
        &self,
        expires_at: UnixSeconds,
        id: TokenId,
    ) -> impl Iterator<Item = PackedToken<'_>> {
        let key = Key::new(expires_at, id);
        let chunks = self.chunks.iter().skip(self.chunk_of(&key));
        let records = chunks.flat_map(|chunk| split_all(&chunk.records));
        records.skip_while(move |record| Key::of(record) <= key).map(PackedToken)
    }

    /// Removes the tokens whose expiry `is_past`. It must be `true` only for the first ones.
    pub(super) fn forget(&mut self, is_past: impl Fn(UnixSeconds) -> bool) {
        let begun = self.chunks.partition_point(|chunk| is_past(chunk.start.expires_at()));
        // The tokens of a chunk are before the start of the next one.
        let whole = self.chunks.drain(..begun.saturating_sub(1));
        let mut gone = whole.map(|chunk| split_all(&chunk.records).count()).sum::<usize>();
        if begun > 0
            && let Some(Chunk { records, .. }) = self.chunks.first()
        {
            let past = len_while(records, |record| is_past(Key::of(record).expires_at()));
            let (past, rest) = records.split_at_checked(past).unwrap_or_default();
            gone += split_all(past).count();
            let rest = Chunk::of(rest.to_vec());
            self.chunks.splice(..1, rest);
        }
        self.len -= gone;
        self.stale += gone;
        // Removing the places of many tokens at once would delay the next spend.
        if self.stale > 0 {
            let removed = self.places.sweep(|place, ()| !is_past(place.expires_at()));
            self.stale = self.stale.saturating_sub(removed);
        }
    }

    /// Returns all that a snapshot needs of the table.
    pub(super) fn into_records(self) -> Records {
        Records(self.chunks)
    }

    /// Returns the table with these parts, or `None` if they are not what [`Records::write`]
    /// passes on.
    pub(super) fn read(parts: Vec<Vec<u8>>) -> Option<Self> {
        let shares = processors::share(&parts, SHARE_MIN, Share::read).into_iter();
        let shares = shares.collect::<Option<Vec<_>>>()?;
        let keys = shares.iter().filter_map(|share| share.keys);
        if !keys.is_sorted_by(|(_, last), (next, _)| last < next) {
            return None;
        }
        let len = shares.iter().flat_map(|share| &share.places).map(Vec::len).sum();
        let beginning_with = |first: u8| {
            let buckets = shares.iter().filter_map(|share| share.places.get(usize::from(first)));
            let mut places = buckets.map(Vec::as_slice).collect::<Vec<_>>().concat();
            // This sort merges the sorted buckets. Two tokens may have the same place.
            places.sort();
            places.dedup();
            places.into_iter().map(move |rest| (Place::join(first, rest), ()))
        };
        let places = (0..=u8::MAX).flat_map(beginning_with).collect();
        let chunks = parts.into_iter().map(Chunk::of).collect::<Option<_>>()?;
        Some(Self { chunks, len, places, stale: 0 })
    }

    /// Returns the number of the chunk that has `key`, if any has it.
    fn chunk_of(&self, key: &Key) -> usize {
        self.chunks.partition_point(|chunk| chunk.start.cmp(key).is_le()).saturating_sub(1)
    }
}

impl Records {
    /// Passes all records to `sink`, in parts that follow from the tokens alone.
    pub(super) fn write(self, mut sink: impl FnMut(&[u8])) {
        let mut part = Vec::with_capacity(CHUNK_LEN_MAX);
        for Chunk { records, .. } in self.0 {
            let mut rest = &**records;
            while let Some((_, after)) = split(rest) {
                let record = rest.get(..rest.len() - after.len()).unwrap_or_default();
                if part.len() + record.len() > CHUNK_LEN_MAX {
                    sink(&part);
                    part.clear();
                }
                part.extend_from_slice(record);
                rest = after;
            }
        }
        if !part.is_empty() {
            sink(&part);
        }
    }
}

impl Share {
    fn read(parts: &[Vec<u8>]) -> Option<Self> {
        let mut share = Self { keys: None, places: [const { Vec::new() }; 256] };
        for mut rest in parts.iter().map(Vec::as_slice) {
            while !rest.is_empty() {
                let (record, after) = split(rest)?;
                share.add(checked_key(record)?)?;
                rest = after;
            }
        }
        share.places.iter_mut().for_each(|places| places.sort_unstable());
        Some(share)
    }

    /// Adds the place of `key`. Returns `None` unless it is after all keys so far.
    fn add(&mut self, key: Key) -> Option<()> {
        match &mut self.keys {
            None => self.keys = Some((key, key)),
            Some((_, last)) if *last < key => *last = key,
            Some(_) => return None,
        }
        let (first, rest) = Place::of(&key).split();
        self.places.get_mut(usize::from(first)).map(|places| places.push(rest))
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
    /// Returns a chunk with these records, if there are any.
    fn of(records: Vec<u8>) -> Option<Self> {
        let (first, _) = split(&records)?;
        Some(Self { start: Key::of(first), records: Arc::new(records) })
    }
}

impl PackedToken<'_> {
    pub(super) fn expires_at(self) -> UnixSeconds {
        Key::of(self.0).expires_at()
    }

    pub(super) fn id(self) -> TokenId {
        Key::of(self.0).token()
    }

    pub(super) fn is_of(self, user: &UserName) -> bool {
        let rest = self.0.get(size_of::<Key>()..).unwrap_or_default();
        let start = postcard::take_from_bytes::<(u64, ProfileKind, UseLimit, u32, &str)>(rest);
        start.is_ok_and(|((.., name), _)| name == user.as_str())
    }

    pub(super) fn unpack(self) -> TokenUse {
        unpack(self.0)
    }
}

impl Key {
    fn new(expires_at: UnixSeconds, id: TokenId) -> Self {
        let [_, _, _, time @ ..] = expires_at.get().min(TIME_MAX).to_be_bytes();
        Self::with_time(time, id)
    }

    fn with_time(time: [u8; 5], TokenId { key_id, nonce }: TokenId) -> Self {
        let mut key = [0; 25];
        let (start, end) = key.split_at_mut(time.len());
        start.copy_from_slice(&time);
        let (middle, end) = end.split_at_mut(key_id.0.len());
        middle.copy_from_slice(&key_id.0);
        end.copy_from_slice(&nonce.0);
        Self(key)
    }

    /// Returns the key of a record.
    fn of(record: &[u8]) -> Self {
        Self(record.first_chunk().copied().unwrap_or([0; 25]))
    }

    /// Returns the first 16 bytes and the last 16. They overlap, which changes no comparison.
    fn numbers(&self) -> (u128, u128) {
        let number = |bytes: Option<&[u8; 16]>| u128::from_be_bytes(*bytes.unwrap_or(&[0; 16]));
        (number(self.0.first_chunk()), number(self.0.last_chunk()))
    }

    fn expires_at(&self) -> UnixSeconds {
        Place::of(self).expires_at()
    }

    fn token(&self) -> TokenId {
        let Self([_, _, _, _, _, a, b, c, d, nonce @ ..]) = *self;
        TokenId { key_id: KeyId([a, b, c, d]), nonce: Nonce(nonce) }
    }
}

impl Place {
    const fn of(Key(key): &Key) -> Self {
        let [a, b, c, d, e, .., w, x, y, z] = *key;
        Self([w, x, y, z], [a, b, c, d, e])
    }

    fn expires_at(&self) -> UnixSeconds {
        let [a, b, c, d, e] = self.1;
        UnixSeconds::new(u64::from_be_bytes([0, 0, 0, a, b, c, d, e]))
    }

    /// Returns the first byte, and the others as a number.
    const fn split(self) -> (u8, u64) {
        let Self([first, a, b, c], [d, e, f, g, h]) = self;
        (first, u64::from_be_bytes([a, b, c, d, e, f, g, h]))
    }

    const fn join(first: u8, rest: u64) -> Self {
        let [a, b, c, time @ ..] = rest.to_be_bytes();
        Self([first, a, b, c], time)
    }
}

/// By bytes. Numbers compare faster.
impl Ord for Key {
    fn cmp(&self, other: &Self) -> Ordering {
        self.numbers().cmp(&other.numbers())
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// By bytes, too.
impl Ord for Place {
    fn cmp(&self, other: &Self) -> Ordering {
        self.split().cmp(&other.split())
    }
}

impl PartialOrd for Place {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Splits off the first record, without its length. Each search calls it for each record that it
/// passes, and a build for size would not inline it.
#[inline(always)]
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

/// Returns the length of the first records, as long as `is_before` holds.
fn len_while(records: &[u8], mut is_before: impl FnMut(&[u8]) -> bool) -> usize {
    let mut rest = records;
    while let Some((record, after)) = split(rest)
        && is_before(record)
    {
        rest = after;
    }
    records.len() - rest.len()
}

/// Returns the record of a token, with its length.
fn pack(TokenUse { record, used, note }: &TokenUse) -> Vec<u8> {
    let key = Key::new(record.expires_at, record.token);
    let lifetime = key.expires_at().get().wrapping_sub(record.issued_at.get());
    let rest: Rest<&UserName, &Note> =
        (lifetime, record.kind, record.uses, *used, &record.user, note);
    let encode = || {
        // Most records fit.
        let mut body = Vec::with_capacity(128);
        body.extend(key.0);
        let body = postcard::to_extend(&rest, body)?;
        let mut record = Vec::with_capacity(body.len() + 2);
        record = postcard::to_extend(&body.len(), record)?;
        record.extend(body);
        Ok::<_, postcard::Error>(record)
    };
    #[expect(clippy::expect_used, reason = "writing to a growing vector cannot fail")]
    encode().expect("tokens always encode")
}

#[expect(clippy::expect_used, reason = "records are checked when they are read")]
fn unpack(record: &[u8]) -> TokenUse {
    try_unpack(record).expect("a record that was checked decodes")
}

/// Returns the key of a record if [`try_unpack`] accepts it. Allocates nothing.
fn checked_key(record: &[u8]) -> Option<Key> {
    let (key, rest) = record.split_first_chunk()?;
    let rest: (Rest<&str, &str>, &[u8]) = postcard::take_from_bytes(rest).ok()?;
    let ((.., user, note), []) = rest else { return None };
    (UserName::check(user).is_ok() && Note::check_length(note).is_ok()).then_some(Key(*key))
}

fn try_unpack(record: &[u8]) -> Option<TokenUse> {
    let (key, rest) = record.split_first_chunk()?;
    let key = Key(*key);
    let rest: (Rest<UserName, Note>, &[u8]) = postcard::take_from_bytes(rest).ok()?;
    let ((lifetime, kind, uses, used, user, note), []) = rest else { return None };
    let expires_at = key.expires_at();
    let issued_at = UnixSeconds::new(expires_at.get().wrapping_sub(lifetime));
    let record = TokenRecord { token: key.token(), kind, user, issued_at, expires_at, uses };
    Some(TokenUse { record, used, note })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::token::Batch;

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

    fn all(table: &TokenTable) -> Vec<TokenUse> {
        table.iter().collect()
    }

    proptest! {
        #[test]
        fn behaves_like_a_sorted_map(
            steps in vec((0_u16..2_000, any::<u32>(), 0_u8..100), 0..300),
        ) {
            let mut table = TokenTable::default();
            let mut model = BTreeMap::new();
            for (number, used, kind) in steps {
                if kind == 0 {
                    let (older, before) = (table.clone(), all(&table));
                    let bound = 2_000 + u64::from(number / 8);
                    table.forget(|at| at.get() < bound);
                    model.retain(|(at, _), _| bound <= *at);
                    prop_assert_eq!(all(&older), before);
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
            let parts = |table: &TokenTable| {
                let mut parts = Vec::new();
                table.clone().into_records().write(|part| parts.push(part.to_vec()));
                parts
            };
            let sorted: TokenTable = model.into_values().collect();
            prop_assert_eq!(parts(&sorted), parts(&table));
            let mut read = TokenTable::read(parts(&table)).unwrap();
            prop_assert_eq!((all(&read), read.len()), (all(&table), table.len()));
            for token in all(&table) {
                prop_assert_eq!(read.get(token.record.token), Some(token));
            }
            // In the end, nothing is left of forgotten tokens.
            (0..100).for_each(|_| read.forget(|_| true));
            prop_assert_eq!((read.chunks.len(), read.len, read.places.len(), read.stale), (0, 0, 0, 0));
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

    /// Nodes compare hashes of snapshots, so all versions must end their parts alike.
    #[test]
    fn a_part_of_a_snapshot_has_up_to_8192_bytes() {
        let of_64_bytes = |number| {
            let missing = 64 - pack(&token(number, 0)).len();
            TokenUse { note: Note::new("n".repeat(missing)).unwrap(), ..token(number, 0) }
        };
        let (table, mut lengths) = ((0..129).map(of_64_bytes).collect::<TokenTable>(), Vec::new());
        table.into_records().write(|part| lengths.push(part.len()));
        assert_eq!(lengths, [8_192, 64]);
    }

    #[test]
    fn refuses_records_that_it_would_not_write() {
        let records = |numbers: [u16; 2]| numbers.map(|number| pack(&token(number, 1))).concat();
        assert!(TokenTable::read(vec![records([8, 9]), records([10, 11])]).is_some());
        assert!(TokenTable::read(vec![records([9, 8])]).is_none());
        assert!(TokenTable::read(vec![records([8, 8])]).is_none());
        assert!(TokenTable::read(vec![records([8, 9]), records([9, 10])]).is_none());
        assert!(TokenTable::read(vec![records([8, 9]), Vec::new()]).is_none());
        let mut cut = records([8, 9]);
        cut.pop();
        assert!(TokenTable::read(vec![cut]).is_none());
        let mut bad_user = pack(&token(8, 0));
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
