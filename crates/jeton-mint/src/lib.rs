//! Mints jeton's links without a configuration, a network or an async runtime.
//!
//! This crate contains the `jeton-mint` binary, and the code that it shares with `jeton` and the
//! service. Start reading at [`Minter::mint`]. A module imports only from the rows below it.
//!
//! | module | purpose |
//! |---|---|
//! | [`cli`] | the command line of `jeton-mint` |
//! | [`link_args`], [`link_text`], [`inspection`] | the options and the output that both binaries have |
//! | [`terminal`], [`permission`], [`users_file`] | reads pasted links and prints results; checks and stores who may have autologin |
//! | [`Minter`], [`expiry`] | turns orders into tokens and links; parses `--expires` |
//! | [`keys`], [`time`], [`qr`] | key files and passphrases; human-readable times; QR codes |
//!
//! The library is internal to jeton, and may change with every version. To mint from your own
//! program, use [`jeton_core::token`].

#![allow(missing_docs, clippy::missing_errors_doc, reason = "only jeton uses this library")]
#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests read their own files"))]

// The samples name this crate, because the tests of other crates include them too.
#[cfg(test)]
extern crate self as jeton_mint;

pub mod cli;
pub mod expiry;
pub mod inspection;
pub mod keys;
pub mod link_args;
pub mod link_text;
mod minter;
pub mod permission;
pub mod qr;
#[cfg(test)]
#[path = "../tests/support/samples.rs"]
mod samples;
pub mod terminal;
pub mod time;
pub mod users_file;

pub use minter::{Links, MintError, Minted, Minter, Order, mint_admin};
