//! The setting `cluster.voters`. Pure.

/// The number of voters that the leader maintains: 3 or 5.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct VoterCount(pub(crate) usize);

impl VoterCount {
    /// Returns `None` unless `count` is 3 or 5.
    #[must_use]
    pub const fn new(count: u32) -> Option<Self> {
        if matches!(count, 3 | 5) { Some(Self(count as usize)) } else { None }
    }
}
