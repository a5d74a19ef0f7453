//! Finds out whether jeton works on this machine.
//!
//! [`problems`] collects what is wrong for all commands: from the service, from the [`check`] of the
//! configuration, and from the machine. [`doctor`] also tests that a link gives a profile that connects.
//! A check that needs this machine's files or root belongs here, and one that the service can make in
//! its `service/health`.

pub(crate) mod check;
pub(crate) mod doctor;
pub(crate) mod overview;
pub(crate) mod problems;
pub(crate) mod sign_in;
pub(crate) mod start_problems;
