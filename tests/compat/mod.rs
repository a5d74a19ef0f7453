//! Programs that were written against a release still compile and run. See `README.md`.
#![expect(deprecated, reason = "these programs know no newer names")]

mod library;
#[cfg(feature = "server")]
mod variables;
