//! The configuration of an OpenVPN server, as OpenVPN 2.6 and 2.7 read it.
//!
//! [`VpnServer::read`] is the only reader. `profile::server` splits the files into options, through
//! `config` and `cd`. `options.txt` says what each option bears on, and `read`, `transport`,
//! `client_checks`, `key_check`, `pool` and `paths` say what it means. The result is plain data
//! without secrets (`value`), so root can publish it for a node that may not read the files.
//! `running` adds what the process of the server shows. `loaded` records what that process has
//! loaded, and `restart` compares it with the files. `seen_crls` records the CRLs that it may keep.

mod argument;
mod client_checks;
mod client_list;
mod fault;
pub mod fuzzing;
mod key_check;
mod key_digest;
mod known;
mod loaded;
mod local_address;
mod management_settings;
mod paths;
mod pool;
pub mod process;
mod program;
mod queries;
mod read;
mod restart;
mod running;
mod seen_crls;
#[cfg(test)]
mod tests;
mod transport;
mod tunnel_names;
mod value;

pub(crate) use client_list::listed_clients;
pub use client_list::{ClientDetails, ListedClient, admitted_clients};
pub use fault::{ServerFault, ServerFaultKind};
pub use key_check::{GATE_SCRIPT, KeyHandover};
pub use key_digest::key_digest;
pub use loaded::OWN_CA_DIRECTORY;
pub use management_settings::{ManagementChoice, ManagementSettings};
pub use pool::{AddressPool, FixedAddress, MovedPool, PoolObstacle};
pub use program::{ProgramTitle, openvpn_program};
pub(crate) use read::ROUTE_OPTIONS;
pub use restart::Restart;
pub use running::IMAGE_SETTINGS;
pub(crate) use running::OtherProcess;
pub use seen_crls::{kept_path, remember_crls};
pub use transport::{DEFAULT_MTU, port_number};
pub(crate) use transport::{DEFAULT_PORT, compresses, offered_ciphers, parse_version};
pub use tunnel_names::{TunnelName, TunnelNames};
pub(crate) use value::{Compression, Located, ManagementInterface};
pub use value::{
    ControlChannelKey, ControlChannelKind, CrlVerify, DeviceType, IpFamily, ManagementAddress,
    NameRule, PemSource, VpnListener, VpnProtocol, VpnServer,
};

pub use jeton_core::profile::server::option_list::ServerError;
pub use jeton_core::profile::server::syntax::ConfigLine;
