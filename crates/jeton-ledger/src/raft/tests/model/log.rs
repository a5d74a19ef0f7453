//! The logs of the model: two bytes for each entry, so that a state is small and quick to compare.

use std::fmt;

/// A log of at most [`LEN_MAX`] entries, the first one in the lowest bits.
#[derive(Clone, Copy, Default, Eq, Hash, PartialEq)]
pub(super) struct Log(u128);

/// The highest number of entries.
const LEN_MAX: u8 = 8;

/// The bits of an entry. The lower half is its ballot.
const BITS: u32 = 16;

/// An entry. openraft identifies it by its ballot and its place.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Entry {
    /// That of the leader that wrote it; never 0.
    pub(super) ballot: u8,
    pub(super) command: Command,
    /// The number of a moment, see [`MOMENTS`](super::verdicts::MOMENTS).
    pub(super) time: u8,
}

/// What an entry contains.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Command {
    /// The first entry of each leader.
    Blank,
    /// A request to use the link, by its number.
    Spend(u8),
    /// The revocation of the link.
    Revoke,
    /// The voters are the old and the new ones.
    Joint,
    /// The voters are the new ones.
    Uniform,
    /// The log's time is set back to that of the entry.
    SetTimeBack,
}

impl Command {
    const ALL: [Self; 8] = [
        Self::Blank,
        Self::Spend(0),
        Self::Spend(1),
        Self::Spend(2),
        Self::Revoke,
        Self::Joint,
        Self::Uniform,
        Self::SetTimeBack,
    ];
}

impl Log {
    pub(super) const fn len(self) -> u8 {
        LEN_MAX - (self.0.leading_zeros() / BITS) as u8
    }

    /// Returns the entry at `index`, which counts from 1.
    pub(super) fn get(self, index: u8) -> Option<Entry> {
        let [ballot, rest] =
            ((self.0 >> (BITS * u32::from(index.checked_sub(1)?))) as u16).to_le_bytes();
        let command = Command::ALL[usize::from(rest >> 2)];
        (ballot != 0).then_some(Entry { ballot, command, time: rest & 3 })
    }

    pub(super) fn entries(self) -> impl DoubleEndedIterator<Item = Entry> {
        (1..=self.len()).filter_map(move |index| self.get(index))
    }

    /// Returns the ballot and the index of the last entry, which a voter compares.
    pub(super) fn last(self) -> (u8, u8) {
        (self.get(self.len()).map_or(0, |entry| entry.ballot), self.len())
    }

    /// Returns the first `len` entries.
    pub(super) const fn prefix(self, len: u8) -> Self {
        if len >= LEN_MAX { self } else { Self(self.0 & ((1 << (BITS * len as u32)) - 1)) }
    }

    pub(super) fn push(&mut self, entry: Entry) {
        let command = Command::ALL.iter().position(|one| *one == entry.command).unwrap() as u8;
        let entry = u16::from_le_bytes([entry.ballot, command << 2 | entry.time]);
        assert!(self.len() < LEN_MAX, "the scope is too large for a log: {self:?}");
        self.0 |= u128::from(entry) << (BITS * u32::from(self.len()));
    }

    /// Returns how many entries at the beginning have the same ballots in both logs. openraft takes
    /// them for the same entries.
    pub(super) fn common(self, other: Self) -> u8 {
        const BALLOTS: u128 = u128::MAX / 0xffff * 0xff;
        let same = ((self.0 ^ other.0) & BALLOTS).trailing_zeros() / BITS;
        (same as u8).min(self.len()).min(other.len())
    }

    /// Returns `true` if `other` is the beginning of this log.
    pub(super) fn holds(self, other: Self) -> bool {
        self.prefix(other.len()) == other
    }

    /// Replaces all entries after the first `len` by those of `other`.
    pub(super) fn replace_after(&mut self, len: u8, other: Self) {
        self.0 = self.prefix(len).0 | other.0 ^ other.prefix(len).0;
    }
}

impl fmt::Debug for Log {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.entries()).finish()
    }
}
