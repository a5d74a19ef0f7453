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
#[cfg(test)]
pub(crate) mod tests;
mod verdicts;

pub(crate) use act::changes::revoke_device;
pub(crate) use decide::cases::Judged;
pub(crate) use decide::doubt::Limitation;
pub(crate) use gather::machine::AccessSettings;
pub(crate) use state::{Access, AccessParts, NoteFile};
pub(crate) use verdicts::{DEFAULT_WAIT, OwnDeviceVerdict};
