//! The configuration of an OpenVPN server, as OpenVPN 2.6 and 2.7 read it.
//!
//! [`VpnServer::read`] is the only reader. `profile::server` splits the files into options, through
//! `config` and `cd`. `options.txt` says what each option bears on, and `read`, `transport`,
//! `admission`, `key_check`, `pool` and `paths` say what it means. The result is plain data without
//! secrets (`value`), so root can publish it for a node that may not read the files. `running` adds
//! what the process of the server shows.

mod admission;
mod argument;
pub(crate) mod fuzzing;
mod key_check;
mod key_digest;
mod known;
mod management_settings;
mod paths;
mod pool;
pub(crate) mod process;
mod queries;
mod read;
mod running;
#[cfg(test)]
mod tests;
mod transport;
mod tunnel_names;
mod value;

pub(crate) use key_check::{GATE_SCRIPT, KeyHandover};
pub(crate) use key_digest::key_digest;
pub(crate) use management_settings::{ManagementChoice, ManagementSettings};
pub(crate) use pool::{AddressPool, FixedAddress, MovedPool, PoolObstacle};
pub(crate) use running::IMAGE_SETTINGS;
pub(crate) use transport::{
    DEFAULT_MTU, DEFAULT_PORT, compresses, offered_ciphers, parse_version, port_number,
};
pub(crate) use tunnel_names::{TunnelName, TunnelNames};
pub(crate) use value::{
    Compression, ControlChannelKey, ControlChannelKind, CrlVerify, DeviceType, IpFamily, Located,
    ManagementAddress, PemSource, VpnListener, VpnProtocol, VpnServer,
};

pub(crate) use jeton_core::profile::server::option_list::ServerError;
pub(crate) use jeton_core::profile::server::syntax::ConfigLine;
