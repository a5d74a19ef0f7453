//! Asks a running VPN server whether it accepts a profile, without connecting.
//!
//! `configuration` makes a harmless client from the profile. That client does a `handshake` through
//! a `relay`, which withholds the last packet, on each of the [`routes`] to the servers.
//! A [`trial`] compares the handshakes of a revoked and of a valid profile.

mod configuration;
mod handshake;
mod outcome;
mod relay;
pub mod routes;
pub mod trial;

pub use configuration::Probe;
pub use handshake::Handshake;
pub use outcome::{ProbeObstacle, ProbeOutcome, ProbeProfiles, ServerLocation};

pub use handshake::program as openvpn_program;
