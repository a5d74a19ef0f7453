//! Says which ways in stay open.
//!
//! ```text
//! sources    where the facts come from, and what `jeton enforce` has said about the PKI
//! view       the users together with what the servers admit
//! review     the ways in for an answer of the API, and as faults
//! ```

mod review;
pub(crate) mod sources;
pub(crate) mod view;
