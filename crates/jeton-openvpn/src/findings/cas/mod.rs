//! The CAs that a server trusts, and so which clients it admits.
//!
//! ```text
//! server_trust       its CAs, each with its kind, its PKI and its CRLs; which certificates it refuses
//! trust_reading      sorts the CAs of an inspection into those kinds
//! roots              which CAs lead to a root that it trusts
//! retired            the CAs under a root that it no longer trusts
//! admission          which clients each server admits, for the ways in of a user
//! acceptance         which revoked or retired certificates any server admits, for verdicts and lists
//! ca_periods         which devices date from a CA of jeton that is revoked
//! ```

pub(super) mod acceptance;
pub(super) mod admission;
pub(super) mod ca_periods;
pub(super) mod retired;
pub(super) mod roots;
pub(super) mod server_trust;
pub(super) mod trust_reading;
