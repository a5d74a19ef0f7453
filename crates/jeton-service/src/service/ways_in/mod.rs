//! Shuts users out, and says which ways in stay open.
//!
//! ```text
//! sources    where the facts come from, and what `jeton enforce` has said about the PKI
//! view       the users together with what the servers admit
//! review     the ways in for an answer of the API, and as faults
//! last_day   the task that acts on a last day of access
//! ```

mod last_day;
mod review;
pub(super) mod sources;
pub(super) mod view;
