//! The two orders of the table: that of its records, and that of its index. Pure.

use jeton_core::token::{KeyId, Nonce, TokenId, UnixSeconds};

/// The first bytes of a key: its time, its key id, and the batch in its nonce.
pub(super) const PREFIX_LEN: usize = 13;

/// The last time that a key can hold. No token expires later.
pub(super) const TIME_MAX: u64 = (1 << 40) - 1;

/// The bytes by which records are sorted.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Key(pub(super) [u8; 25]);

/// The last 4 bytes of a nonce, which are random, and the time in a [`Key`]. In this type, they
/// take 9 bytes.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Place(pub(super) [u8; 4], pub(super) [u8; 5]);

impl Key {
    pub(super) fn new(expires_at: UnixSeconds, id: TokenId) -> Self {
        let [_, _, _, time @ ..] = expires_at.get().min(TIME_MAX).to_be_bytes();
        Self::with_time(time, id)
    }

    pub(super) fn with_time(time: [u8; 5], TokenId { key_id, nonce }: TokenId) -> Self {
        let mut key = [0; 25];
        let (start, end) = key.split_at_mut(time.len());
        start.copy_from_slice(&time);
        let (middle, end) = end.split_at_mut(key_id.0.len());
        middle.copy_from_slice(&key_id.0);
        end.copy_from_slice(&nonce.0);
        Self(key)
    }

    /// Returns the key of a record that has a whole one.
    pub(super) fn of(record: &[u8]) -> Self {
        Self(record.first_chunk().copied().unwrap_or([0; 25]))
    }

    pub(super) fn prefix(&self) -> &[u8] {
        self.0.split_at(PREFIX_LEN).0
    }

    /// Returns the key with the same prefix, and these bytes after it.
    pub(super) fn with_random(mut self, random: &[u8; 12]) -> Self {
        self.0.split_at_mut(PREFIX_LEN).1.copy_from_slice(random);
        self
    }

    pub(super) fn expires_at(&self) -> UnixSeconds {
        Place::of(self).expires_at()
    }

    pub(super) fn token(&self) -> TokenId {
        let Self([_, _, _, _, _, a, b, c, d, nonce @ ..]) = *self;
        TokenId { key_id: KeyId([a, b, c, d]), nonce: Nonce(nonce) }
    }
}

impl Place {
    pub(super) const fn of(Key(key): &Key) -> Self {
        let [a, b, c, d, e, .., w, x, y, z] = *key;
        Self([w, x, y, z], [a, b, c, d, e])
    }

    pub(super) fn expires_at(&self) -> UnixSeconds {
        let [a, b, c, d, e] = self.1;
        UnixSeconds::new(u64::from_be_bytes([0, 0, 0, a, b, c, d, e]))
    }
}
