//! The check before a change of a server's CAs or CRLs.
//!
//! ```text
//! trust_files        whether certain CAs and CRLs admit a client
//! trust_change       whom a change of them locks out or lets back in
//! trust_check        reads a server's files and clients for that comparison
//! ```

pub(super) mod trust_change;
pub(super) mod trust_check;
pub(super) mod trust_files;
