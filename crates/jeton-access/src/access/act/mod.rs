//! Changes the ledger, and has tunnels closed.
//!
//! ```text
//! changes        blocks, the revocation of one device, and the confirmation of a last day
//! last_day       acts on a last day of access when it comes
//! pki_requests   completes a block that another node has recorded
//! disconnect     closes each connection of a user who must be out
//! recovery       adds the devices that connect although the ledger has lost them
//! ```

pub(super) mod changes;
mod disconnect;
mod last_day;
mod pki_requests;
mod recovery;
