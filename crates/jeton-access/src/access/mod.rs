//! Shuts users out, and says whether they are.
//!
//! [`Access`] works in three steps. It gathers the evidence, decides, and acts. Commands and `jeton
//! status` use the same evidence and the same decision, but only commands and background tasks act.
//!
//! ```text
//! state      the type Access, and its parts
//! gather/    reads the servers' files, their reports and tunnels, and asks the other nodes
//! decide/    verdicts, problems, and which tunnels to close; all of it is pure
//! act/       records blocks and last days, and has tunnels closed
//! verdicts   the three steps for a command
//! status     the first two steps for `jeton status` and the pages
//! ```

mod act;
pub(crate) mod decide;
mod gather;
mod state;
mod status;
#[cfg(any(test, feature = "test-support"))]
#[allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::new_without_default,
    reason = "only tests use it"
)]
#[cfg_attr(not(test), expect(dead_code, reason = "only this crate's tests need the rest"))]
pub mod test_support;
#[cfg(test)]
mod tests;
mod verdicts;

pub use act::changes::revoke_device;
pub use decide::cases::Judged;
pub use decide::doubt::Limitation;
pub use gather::machine::AccessSettings;
pub use state::{Access, AccessParts, NoteFile};
pub use status::TunnelLists;
pub use verdicts::{DEFAULT_WAIT, OwnDeviceVerdict};
