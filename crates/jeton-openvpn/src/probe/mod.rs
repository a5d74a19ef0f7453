//! Asks a running VPN server whether it accepts a profile, without connecting.
//!
//! `configuration` makes a harmless client from the profile. That client does a `handshake` through
//! a `relay`, which withholds the last packet, on each of the [`routes`] to the servers.
//! A [`trial`] compares the handshakes of a revoked and of a valid profile. [`remotes`] finds
//! the servers on other machines that accept the revoked one. A [`knock`] only asks whether a server
//! answers, and [`LeadsHere`] judges a host without sending a packet.

mod configuration;
mod control_failure;
mod handshake;
pub mod hostname;
pub mod knock;
mod leads_here;
mod outcome;
mod relay;
pub mod remotes;
pub mod routes;
pub mod trial;

pub use configuration::Probe;
pub use control_failure::{ControlFailure, FailureStage};
pub use handshake::Handshake;
pub use hostname::{Hostname, in_hosts_file};
pub use leads_here::{LeadsHere, is_loopback_host};
pub use outcome::{ProbeObstacle, ProbeOutcome, ProbeProfiles, ServerLocation};
pub use remotes::RemoteAddress;
