//! The OpenVPN processes of this machine, as `/proc` shows them, in containers too.
//!
//! `command_line` has their options, `view` and `mounts` the files that they see, and `network`
//! their addresses. `launch` decides which process runs a configuration, and whether to believe it.
//! `arrivals` says when a search is worthwhile, and `accepted` whether a socket has a client.

mod accepted;
mod arrivals;
mod command_line;
mod entry;
mod launch;
mod mounts;
mod network;
mod view;

pub(crate) use accepted::has_tcp_client;
pub use accepted::{parse_table_address, parse_table_ip};
pub use arrivals::{NewProcesses, ProcessWatch};
pub(crate) use entry::ProcessId;
pub use entry::ServerProcess;
pub use launch::container_configs;
pub(crate) use launch::{OptionSource, ServerLaunch, WantedServer};
pub(crate) use view::FileView;
pub use view::path_in_container;
