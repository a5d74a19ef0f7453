//! Finds out whether jeton works on this machine.
//!
//! [`check`] finds the problems of a configuration, and [`doctor`] tests that a link gives a profile
//! that connects.

pub(crate) mod check;
pub(crate) mod doctor;
pub(crate) mod sign_in;
pub(crate) mod start_problems;
