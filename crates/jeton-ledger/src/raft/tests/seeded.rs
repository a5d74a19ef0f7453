//! The randomness of openraft in tests: each thread can set a seed.

use std::cell::RefCell;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

thread_local! {
    static RNG: RefCell<Option<SmallRng>> = const { RefCell::new(None) };
}

pub(crate) type Rng = SmallRng;

/// Seeds the random numbers that openraft draws on this thread.
pub(crate) fn set_seed(seed: u64) {
    RNG.set(Some(SmallRng::seed_from_u64(seed)));
}

/// Returns a random number of milliseconds, at most `max`.
pub(super) fn random_millis(max: u64) -> u64 {
    rng().random_range(0..=max)
}

pub(crate) fn rng() -> Rng {
    let seed = RNG.with_borrow_mut(|rng| rng.as_mut().map(|rng| rng.random()));
    SmallRng::seed_from_u64(seed.unwrap_or_else(|| rand::rng().random()))
}
