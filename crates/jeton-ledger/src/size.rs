//! Sizes that are smaller in tests, so that small states and short logs exceed them.

/// A size as it is shipped, and as it is in tests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Size {
    pub(crate) shipped: usize,
    pub(crate) in_tests: usize,
}

impl Size {
    /// Returns the size in force.
    pub(crate) fn get(self) -> usize {
        #[cfg(test)]
        let is_shipped = IS_SHIPPED.get();
        #[cfg(not(test))]
        let is_shipped = true;
        if is_shipped { self.shipped } else { self.in_tests }
    }
}

#[cfg(test)]
thread_local! {
    /// Whether the test of this thread has the shipped sizes. A simulation runs in one thread.
    pub(crate) static IS_SHIPPED: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}
