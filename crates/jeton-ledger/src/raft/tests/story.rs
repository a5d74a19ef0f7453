//! The story of a simulation: what happened and when, printed if it fails.

use std::cell::{Cell, RefCell};
use std::thread;

use tokio::time::Instant;

/// How many events are printed at most: the last ones.
const EVENTS_MAX: usize = 200;

thread_local! {
    static EVENTS: RefCell<Option<(Instant, Vec<String>)>> = const { RefCell::new(None) };
    /// Whether failures are expected here, and print nothing.
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
}

/// Runs simulations whose failures print nothing.
pub(super) fn quietly<T>(simulations: impl FnOnce() -> T) -> T {
    IS_QUIET.set(true);
    let result = simulations();
    IS_QUIET.set(false);
    result
}

pub(super) fn is_quiet() -> bool {
    IS_QUIET.get()
}

/// The story of this thread's simulation. If it is dropped by a panic, it prints the events.
pub(super) struct Story;

impl Story {
    pub(super) fn begin() -> Self {
        EVENTS.set(Some((Instant::now(), Vec::new())));
        Self
    }

    /// Adds an event. Does nothing outside a simulation.
    pub(super) fn add(event: &str) {
        EVENTS.with_borrow_mut(|events| {
            if let Some((began, events)) = events {
                events.push(format!("{:9.3} s  {event}", began.elapsed().as_secs_f64()));
            }
        });
    }
}

impl Drop for Story {
    fn drop(&mut self) {
        let Some((began, events)) = EVENTS.take() else { return };
        if thread::panicking() && !is_quiet() {
            let left_out = events.len().saturating_sub(EVENTS_MAX);
            eprintln!(
                "what happened before, in virtual time ({left_out} earlier events left out):"
            );
            events.iter().skip(left_out).for_each(|event| eprintln!("{event}"));
            eprintln!("{:9.3} s  the simulation fails", began.elapsed().as_secs_f64());
        }
    }
}

/// Adds an event to the story of a simulation; takes what `format!` takes.
macro_rules! note {
    ($($event:tt)*) => { $crate::raft::tests::story::Story::add(&format!($($event)*)) };
}
pub(super) use note;
