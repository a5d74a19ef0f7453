//! The timestamps of the entries that this node has proposed, and that may yet be applied.

use std::collections::BTreeMap;

use jeton_core::token::UnixSeconds;
use parking_lot::Mutex;

/// Proposals without an outcome. One whose caller has given up stays until a later one is applied.
#[derive(Debug, Default)]
pub(super) struct Proposals(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    count: u64,
    open: BTreeMap<u64, UnixSeconds>,
}

impl Proposals {
    /// Adds a proposal, and returns its number.
    pub(super) fn add(&self, timestamp: UnixSeconds) -> u64 {
        let Inner { count, open } = &mut *self.0.lock();
        *count += 1;
        open.insert(*count, timestamp);
        *count
    }

    /// Removes a proposal that was applied, and all before it.
    pub(super) fn applied(&self, number: u64) {
        self.0.lock().open.retain(|other, _| *other > number);
    }

    /// Removes a proposal that is not in this leader's log.
    pub(super) fn failed(&self, number: u64) {
        self.0.lock().open.remove(&number);
    }

    /// Returns the latest timestamp; 0 if there is none.
    pub(super) fn latest(&self) -> UnixSeconds {
        self.0.lock().open.values().copied().max().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposal_counts_until_it_fails_or_a_later_one_is_applied() {
        let proposals = Proposals::default();
        let [_, failed, applied, _] =
            [700, 800, 40, 30].map(|time| proposals.add(UnixSeconds::new(time)));
        assert_eq!(proposals.latest().get(), 800);
        proposals.failed(failed);
        assert_eq!(proposals.latest().get(), 700);
        proposals.applied(applied);
        assert_eq!(proposals.latest().get(), 30);
    }
}
