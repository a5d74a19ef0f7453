//! Compares the users with a list of current staff. Pure.
//!
//! A block revokes devices for good. So every doubt about a user spares that user, and every doubt
//! about the list refuses the plan.
//!
//! ```text
//! mentions, rows  which names and rows of the list concern a user
//! sparing         what they mean for that user
//! comparison      the fate of each user, and the plan of `jeton user sync`
//! judgement       the more careful fate in `jeton staff`, which also knows the earlier lists
//! joiners         whom that job invites
//! job             its whole decision
//! report          its report and its problems
//! ```

mod comparison;
mod job;
#[cfg(test)]
mod job_tests;
mod joiners;
mod judgement;
mod mentions;
pub mod report;
mod rows;
mod sparing;
#[cfg(test)]
mod tests;

pub use self::comparison::plan;
pub(super) use self::comparison::{BLOCKS_ALWAYS_ALLOWED, KEPT};
pub use self::job::{StaffDecision, decide};
