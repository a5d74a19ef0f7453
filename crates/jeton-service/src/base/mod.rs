//! What the other folders build on. Nothing here decides about a link or a user.

pub mod activity;
pub mod api;
pub mod cell;
pub(crate) mod digest_cache;
pub mod humanize;
pub mod metrics;
pub mod names;
pub mod net;
pub mod node_files;
pub mod nodes;
pub mod qr;
pub mod share;
