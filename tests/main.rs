//! The tests of the binary, of compatibility and of the source tree.
//!
//! They are one program, because linking each file on its own would take a minute longer.
#![allow(
    clippy::disallowed_methods,
    reason = "the tests read their own files, which need no limit"
)]

mod architecture;
#[cfg(feature = "server")]
mod backup;
#[cfg(feature = "server")]
mod cli;
#[cfg(feature = "server")]
mod company;
mod compat;
#[cfg(feature = "server")]
mod demo;
#[cfg(feature = "server")]
mod exports;
mod fuzz_seeds;
#[cfg(feature = "server")]
mod guests;
#[cfg(feature = "server")]
mod join;
#[cfg(feature = "server")]
mod last_days;
mod leavers;
#[cfg(feature = "server")]
mod names;
#[cfg(feature = "server")]
mod owners;
#[cfg(feature = "server")]
mod problems;
#[cfg(feature = "server")]
mod recovery;
#[cfg(feature = "server")]
mod secret_files;
#[cfg(feature = "server")]
mod sending;
#[cfg(feature = "server")]
mod serve;
#[cfg(feature = "server")]
mod shared_secret;
#[cfg(feature = "server")]
mod staff_job;
mod support;
#[cfg(feature = "server")]
mod unattended;
