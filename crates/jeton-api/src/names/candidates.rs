//! The table behind each index of names. Pure.
//!
//! It has only the hashes of its keys, so it is small, and a search may find values of unrelated
//! names, too. The caller sorts those out.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::ops::RangeInclusive;

/// The hash of a part of a name, and the domain of that name.
pub(super) type CandidateKey = (u32, DomainKey);

/// The hash of a domain. It is a part of each key, or a search for `admin@a.example` would find the
/// `admin` of every other domain.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum DomainKey {
    Windows(u32),
    Missing,
    Mail(u32),
}

/// Values that are filed under keys.
#[derive(Debug)]
pub(super) struct Candidates<T> {
    values: Vec<T>,
    /// Each key, with the position of its value.
    keys: BTreeSet<(CandidateKey, u32)>,
}

impl DomainKey {
    /// Returns the domains that a related name may have: any, except for the others of this kind.
    const fn compatible(self) -> [RangeInclusive<Self>; 2] {
        let (first, last) = (Self::Windows(0), Self::Mail(u32::MAX));
        match self {
            Self::Windows(_) => [self..=self, Self::Missing..=last],
            Self::Missing => [first..=self, Self::Mail(0)..=last],
            Self::Mail(_) => [first..=Self::Missing, self..=self],
        }
    }
}

impl<T> Default for Candidates<T> {
    fn default() -> Self {
        Self { values: Vec::new(), keys: BTreeSet::new() }
    }
}

impl<T> Candidates<T> {
    pub(super) fn add(&mut self, value: T, keys: impl IntoIterator<Item = CandidateKey>) {
        let Ok(position) = u32::try_from(self.values.len()) else { return };
        self.keys.extend(keys.into_iter().map(|key| (key, position)));
        self.values.push(value);
    }

    /// Returns each value that has one of `keys`, in a compatible domain.
    pub(super) fn find(&self, keys: &[CandidateKey]) -> Vec<&T> {
        let mut positions = BTreeSet::new();
        for &(key, domain) in keys {
            for (first, last) in domain.compatible().map(RangeInclusive::into_inner) {
                let found = self.keys.range(((key, first), 0)..=((key, last), u32::MAX));
                positions.extend(found.map(|(_, position)| *position as usize));
            }
        }
        positions.into_iter().filter_map(|position| self.values.get(position)).collect()
    }
}

#[expect(clippy::cast_possible_truncation, reason = "a collision only adds a candidate")]
pub(super) fn hash(value: impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() as u32
}
