//! The ways in of a user: everything with which the user can still connect after a block.
//!
//! ```text
//! facts     what each server admits, and what a user holds
//! judge     the open ways in and the doubts that follow from these facts
//! remedy    the commands that revoke a certificate of the PKI
//! ```
//!
//! Devices from jeton's present CA are not judged here: each server confirms that it refuses them.

mod facts;
pub(crate) mod intrusions;
mod judge;
pub(crate) mod node_verdict;
mod remedy;
pub(crate) mod survey;
#[cfg(test)]
mod tests;
pub mod verdict;

pub(crate) use facts::{
    AccessFacts, HeldCertificate, HeldDevice, HeldProfile, Holdings, PkiRevoking,
};
pub(crate) use judge::NAME_IT;
