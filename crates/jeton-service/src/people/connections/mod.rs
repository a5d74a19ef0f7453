//! Who is connected to the VPN servers.
//!
//! A `reporter` runs beside each server, in `jeton enforce` or in the node. The node keeps the
//! reports in memory, in its `table`. The ledger gets only one time a day for each device.
//!
//! A `survey` finds the `owners` of all tunnels. The node has the reporters close those of users who
//! must be out, and remembers them as `intrusions`. `obstacle` says why a tunnel cannot be closed.

pub(crate) mod gate_status;
mod intrusions;
mod obstacle;
mod owners;
mod reporter;
mod survey;
mod table;

pub(crate) use intrusions::Intrusions;
pub(crate) use obstacle::{AS_ROOT, explain, tunnel_lifetime};
pub(crate) use owners::{TunnelClaim, names_a_tunnel, possible_owners};
pub use reporter::ConnectionReporter;
pub(crate) use survey::TunnelSurvey;
pub(crate) use table::{ConnectionTable, GATE_STATUS, ServerTunnels};
