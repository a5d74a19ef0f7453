//! jeton delivers OpenVPN profiles through signed, limited-use links, without a token database.
//!
//! A token is minted offline ([`token`]), verified anywhere with public keys ([`keyring`]), and its
//! uses are counted by a small replicated log.
//!
//! # Using the library
//!
//! Three modules form the stable API: [`token`], [`keyring`] and [`profile`]. The
//! rest is internal, and may change with every version. Disable the default features for a small build.
//! Each of them begins with an example, and `examples/inspect.rs` verifies the links of a real node.
//!
//! These modules are re-exported from `jeton-core`, and also compile for Windows and macOS. On
//! Windows, they do not read or write key files, because they cannot check who has access to them.
//!
//! # The binary
//!
//! This package is the top of jeton's crates, which `ARCHITECTURE.md` maps. It contains the command
//! line. Start reading at `cli/command/mod.rs`. A module imports only from the rows below it, and its
//! head says what belongs there.
//!
//! | module | purpose |
//! |---|---|
//! | `cli` | parses arguments and prints output |
//! | `alerts` | emails the problems of `jeton status` to the administrators |
//! | `backup` | saves and restores a whole machine |
//! | `staff` | follows the staff list, and reports what it has done |
//! | `setup_run` | the stages of one run of `jeton setup`, with which `restore` also ends |
//! | `cluster` | invites and joins nodes, and keeps their settings equal |
//! | `setup` | plans, applies and undoes the changes of `jeton setup` |
//! | `dialog` | shows a plan, asks for consent, and prints the result |
//! | `diagnose` | finds problems, for `status`, `doctor` and `config check` |
//! | `server_edit` | adds jeton's lines to a VPN server's configuration |
//! | `init` | finds the VPN servers, and creates a first node's keys, CA and settings |
//! | `recovery` | creates, restores and repairs ledgers |
//! | `grant` | the root service that lets the main service read its files |
//! | `host` | this machine: file locations, `jeton.toml`, systemd, the network and the firewall |
//! | `mailing` | mints, records and sends for `jeton mint --mail`, `device renew` and `staff` |
//! | `client` | calls the admin API |

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]

#[doc(inline)]
pub use jeton_core::{keyring, profile, token};

#[cfg(feature = "server")]
mod alerts;
#[cfg(feature = "server")]
mod backup;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod cli;
#[cfg(feature = "server")]
mod client;
#[cfg(feature = "server")]
mod cluster;
#[cfg(feature = "server")]
mod diagnose;
#[cfg(feature = "server")]
mod dialog;
#[cfg(feature = "server")]
mod grant;
#[cfg(feature = "server")]
mod host;
#[cfg(feature = "server")]
mod init;
#[cfg(feature = "server")]
mod mailing;
#[cfg(feature = "server")]
mod recovery;
#[cfg(all(test, feature = "server"))]
#[path = "../crates/jeton-mint/tests/support/samples.rs"]
mod samples;
#[cfg(feature = "server")]
mod server_edit;
#[cfg(feature = "server")]
mod setup;
#[cfg(feature = "server")]
mod setup_run;
#[cfg(feature = "server")]
mod staff;
#[cfg(test)]
#[cfg(feature = "server")]
mod test_machine;
