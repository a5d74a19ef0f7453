//! The signed tokens of jeton, the keys that verify them, and the OpenVPN profiles that they lead to.
//!
//! Start reading at [`token::verify()`], the only function that turns a text into a
//! [`token::VerifiedToken`]. [`keyring`] reads the keys, and [`profile`] finds, renders and lints
//! profiles. These three modules are stable; the crate `jeton` has them under the same names, and its
//! first page has an example.
//!
//! This crate imports no other crate of jeton. Without features it needs no runtime and no C
//! compiler.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]

pub mod keyring;
pub mod profile;
pub mod token;

// What these three need, and what all of jeton's other crates share. It may change with every version.
#[cfg(feature = "system")]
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
