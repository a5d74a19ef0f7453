//! Creates ledgers, and replaces those that are lost or damaged.
//!
//! [`ledger`] creates an empty ledger, [`restore`] creates one from an older copy, and
//! [`damaged_ledger`] replaces one that does not open. [`takeover`] and [`audit_replay`] recover the
//! revocations that the copy is missing. [`reading`] copies a ledger that works, and [`moved`] checks
//! one that has come from another disk. Restoring any other file of a machine belongs in `backup`.

pub(crate) mod audit_replay;
pub(crate) mod damaged_ledger;
pub(crate) mod ledger;
pub(crate) mod moved;
pub(crate) mod reading;
pub(crate) mod restore;
pub(crate) mod takeover;
#[cfg(test)]
mod tests;
pub(crate) mod unprivileged;
