//! Who is connected to the VPN servers.
//!
//! A `reporter` runs beside each server, in `jeton enforce` or in the node. The node keeps the
//! reports in memory, in its `table`. The ledger gets only one time a day for each device.

mod reporter;
mod table;

pub(crate) use reporter::ConnectionReporter;
pub(crate) use table::{ConnectionTable, GATE_STATUS};
