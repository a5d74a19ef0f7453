//! Who is connected to the VPN servers.
//!
//! A `reporter` runs beside each server, in `jeton enforce` or in the node. The node keeps the
//! reports in memory, in its `table`. The ledger gets only one time a day for each device.
//!
//! The `closer` closes tunnels, and `obstacle` says why a tunnel cannot be closed. `crl_gaps` says
//! when a revoked device could get in.

mod closer;
mod crl_gaps;
pub mod gate_status;
mod obstacle;
mod reporter;
mod table;

pub(crate) use closer::{ConnectionFate, Farewell, TunnelCloser};
#[cfg(test)]
pub(crate) use crl_gaps::gaps_of;
pub(crate) use crl_gaps::note_gap;
pub(crate) use obstacle::{AS_ROOT, explain, tunnel_lifetime};
pub use reporter::ConnectionReporter;
pub(crate) use table::ConnectionTable;
pub use table::{GATE_STATUS, ServerTunnels};
