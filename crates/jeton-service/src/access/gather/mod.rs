//! Collects the evidence. Nothing here changes the ledger or closes a tunnel.
//!
//! ```text
//! machine    the files and processes of this machine, and what `jeton enforce` says about the PKI
//! evidence   those together with the users, the servers' reports and their tunnels
//! names      until when devices had the names of their users
//! members    asks the other nodes
//! ```

mod evidence;
pub(super) mod machine;
mod members;
mod names;
