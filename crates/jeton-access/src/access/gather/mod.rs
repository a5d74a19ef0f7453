//! Collects the evidence. Nothing here changes the ledger or closes a tunnel.
//!
//! ```text
//! machine    the files and processes of this machine, and what `jeton enforce` says about the PKI
//! evidence   those together with the users, the servers' reports and their tunnels
//! cases      what all that says about each user, device or link that is judged
//! names      until when devices had the names of their users
//! members    asks the other nodes
//! ```

pub(super) mod cases;
mod evidence;
pub(super) mod machine;
mod members;
mod names;
