//! A client profile as OpenVPN 2.6 and 2.7 read it, and the lines that it needs for a server.
//!
//! [`remotes`] says where a client connects. Each rule in [`handshake`], [`data_channel`] and
//! [`login`] compares a profile with a server, and returns a [`Mismatch`] with the line that fixes
//! it. `findings` prints that line as a remedy, and `jeton setup` writes it into the template.

mod address;
pub mod data_channel;
pub mod handshake;
mod host;
pub mod login;
mod mismatch;
mod remote;
pub mod routes;

pub use address::VpnAddress;
pub use host::{HostKind, is_private};
pub(crate) use mismatch::Mismatch;
pub use mismatch::{ProfileEdit, ProfileFix};
pub use remote::{ClientRemote, Fit, connection_options, remotes};

use jeton_core::profile::ClientOptions;

use crate::server::VpnServer;

/// Compares one aspect of a profile with a server.
pub type ProfileRule = fn(&ClientOptions, &VpnServer) -> Option<Mismatch>;

/// All rules, in an order in which no fix breaks an earlier rule: the digest depends on the cipher,
/// and the suites depend on the TLS version.
pub const RULES: [ProfileRule; 11] = [
    data_channel::device,
    data_channel::cipher,
    data_channel::digest,
    data_channel::fragment,
    data_channel::mtu,
    data_channel::compression,
    handshake::tls_version,
    handshake::suites,
    handshake::groups,
    handshake::key_direction,
    login::one_time_code,
];
