//! This machine: where jeton's files are, and the tools that change its settings.
//!
//! [`layout`] and [`package`] locate the files, [`settings_file`] edits `jeton.toml`, and
//! [`key_trust`] the trusted keys. [`systemd`], [`firewall`] and [`network`] talk to the system.
//! [`plan`] and [`wording`] describe a change before it is made. Nothing here decides what to change.

pub(crate) mod config_block;
pub(crate) mod firewall;
pub(crate) mod key_trust;
pub(crate) mod layout;
pub(crate) mod managed;
pub(crate) mod memory;
#[cfg(test)]
pub(crate) mod model_programs;
pub(crate) mod network;
pub(crate) mod package;
pub(crate) mod plan;
pub(crate) mod program;
pub(crate) mod public_host;
pub(crate) mod restart;
pub(crate) mod sandbox;
pub(crate) mod server_files;
pub(crate) mod settings_file;
pub(crate) mod systemd;
pub(crate) mod wording;
