//! Who is connected to the VPN servers.
//!
//! A `reporter` runs beside each server, in `jeton enforce` or in the node. The node keeps the
//! reports in memory, in its `table`. The ledger gets only one time a day for each device.

pub(crate) mod gate_status;
mod reporter;
mod table;

pub use reporter::ConnectionReporter;
pub(crate) use table::{ConnectionTable, GATE_STATUS};
