//! Asks a running VPN server whether it accepts a profile, without connecting.
//!
//! `configuration` makes a harmless client from the profile. That client does a `handshake` through
//! a `relay`, which withholds the last packet, on each of the [`routes`] to the servers.
//! A [`trial`] compares the handshakes of a revoked and of a valid profile.

mod configuration;
mod control_failure;
mod handshake;
mod relay;
pub(crate) mod routes;
pub(crate) mod trial;

pub(crate) use configuration::Probe;
pub(crate) use control_failure::{ControlFailure, FailureStage};
pub(crate) use handshake::Handshake;
pub(crate) use handshake::program as openvpn_program;
