//! Tells the parts of a state that a reader has seen from those that are new or changed. Pure.
//!
//! The tables of a state are in `Arc`s, and change only through `Arc::make_mut`. That moves a value
//! to another address if a `Weak` points to it, and the `Weak` keeps the old address from being
//! used again. So a part at a known address has not changed.

use std::any::Any;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Weak};

/// The parts of states that one reader has seen. It keeps none of their entries in memory.
#[derive(Debug, Default)]
pub struct SeenParts {
    by_address: BTreeMap<usize, Weak<dyn Any + Send + Sync>>,
    /// How many parts were left when those that are gone were last removed.
    pruned_len: usize,
}

impl SeenParts {
    /// Adds `part`. Returns `false` if it was seen before, with the same contents.
    pub(super) fn insert<T: Any + Send + Sync>(&mut self, part: &Arc<T>) -> bool {
        if self.by_address.len() > 2 * self.pruned_len {
            self.by_address.retain(|_, seen| seen.strong_count() > 0);
            self.pruned_len = self.by_address.len();
        }
        let Entry::Vacant(place) = self.by_address.entry(Arc::as_ptr(part).addr()) else {
            return false;
        };
        let seen: Weak<T> = Arc::downgrade(part);
        place.insert(seen);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_new_after_each_change_whether_it_is_shared_or_not() {
        let mut seen = SeenParts::default();
        let mut part = Arc::new(Vec::new());
        for round in 0..100 {
            assert_eq!([seen.insert(&part), seen.insert(&part)], [true, false], "{round}");
            let _copy = (round % 2 == 0).then(|| Arc::clone(&part));
            Arc::make_mut(&mut part).push(round);
        }
        assert!(seen.by_address.len() < 5, "the parts that are gone are forgotten");
    }
}
