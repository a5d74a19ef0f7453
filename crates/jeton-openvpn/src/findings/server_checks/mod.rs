//! The checks of one server, whatever the profiles say.
//!
//! ```text
//! instance           its process and its management socket
//! permissions        what its user can open
//! addresses          whether two devices can get the same fixed address
//! revocation, gate   whether it refuses a device that jeton has revoked
//! task_limit         whether it has room to start the gate
//! lost_revocations   whether it refuses a certificate that the PKI has revoked
//! authority          what jeton's CA could certify, and the CRLs of former CAs
//! ```

pub(super) mod addresses;
pub(super) mod authority;
pub(super) mod gate;
pub(super) mod instance;
pub(super) mod lost_revocations;
pub(super) mod permissions;
pub(super) mod revocation;
pub(super) mod task_limit;
