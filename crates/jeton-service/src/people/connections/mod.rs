//! Who is connected to the VPN servers.
//!
//! A `reporter` runs beside each server, in `jeton enforce` or in the node. The node keeps the
//! reports in memory, in its `table`. The ledger gets only one time a day for each device.
//!
//! `owners` says whose each tunnel is, and `obstacle` says why a tunnel cannot be closed.

pub(crate) mod gate_status;
mod obstacle;
mod owners;
mod reporter;
mod table;

pub(crate) use obstacle::{AS_ROOT, explain, tunnel_lifetime};
pub(crate) use owners::{TunnelClaim, TunnelOwner, TunnelOwners, names_a_tunnel, possible_owners};
pub use reporter::ConnectionReporter;
pub(crate) use table::{ConnectionTable, GATE_STATUS, ServerTunnels};
