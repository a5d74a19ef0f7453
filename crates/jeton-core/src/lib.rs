//! jeton's signed tokens, the keys that verify them, and the OpenVPN profiles that they unlock.
//!
//! Start reading at [`token::verify()`], the only function that turns a text into a
//! [`token::VerifiedToken`]. [`keyring`] reads the keys, and [`profile`] finds, renders and lints
//! profiles. These three modules are stable; the `jeton` crate re-exports them, and its
//! documentation includes an example.
//!
//! Code that needs one of these answers must call the place that has it:
//!
//! | question | place |
//! |---|---|
//! | Which CRL does OpenVPN use, and what is certainly revoked? Are two CRLs from one CA? | `x509/ca_crls.rs` |
//! | Where does a PKI keep its files? | `PkiLayout` in `profile/pki_layout.rs` |
//!
//! This crate depends on no other jeton crate. Without optional features, it needs neither an async
//! runtime nor a C compiler.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]

pub mod keyring;
pub mod profile;
pub mod token;

// What these three need, and what all of jeton's other crates share. It may change with every version.
#[cfg(feature = "random")]
#[doc(hidden)]
pub mod failure;
#[cfg(feature = "openapi")]
#[doc(hidden)]
pub mod openapi;
#[doc(hidden)]
pub mod os;
#[doc(hidden)]
pub mod problem;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod x509;
