//! Programs that were written against the last release still compile and run. See `README.md`.

mod library;
#[cfg(feature = "server")]
mod variables;
