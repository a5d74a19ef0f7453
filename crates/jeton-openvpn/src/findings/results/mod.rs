//! Runs the checks, and decides what follows from their findings.
//!
//! ```text
//! examination        all profiles with all servers
//! comparison         one profile with all servers
//! users              merges the findings of all users
//! stopping, stops    which findings stop downloads, and of which profiles
//! ```

pub(super) mod comparison;
pub(super) mod examination;
mod stopping;
pub(super) mod stops;
mod users;
