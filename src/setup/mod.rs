//! Setting up a machine, and checking that it is set up.
//!
//! [`new_node`] creates the first node of a ledger and [`join`] a further one. Both write through
//! [`staging`], all or nothing, to where [`layout`] says. [`openvpn_server`] finds the files of a
//! VPN server, [`authority`] creates the authority for downloads, and [`ledger`] and [`restore`]
//! create a ledger. [`check`] finds the faults of a configuration, and [`grant`] lets the node read
//! what it names. [`doctor`] proves that a link gives a profile that connects. [`guided`] does all
//! that a first node needs, and [`automatic`] joins a node without any command. [`backup`] saves and
//! restores a whole machine, and [`damaged_ledger`] replaces a ledger that does not open.

mod audit_replay;
pub(crate) mod authority;
pub(crate) mod automatic;
pub(crate) mod backup;
mod certificate;
pub(crate) mod check;
pub(crate) mod damaged_ledger;
pub(crate) mod demo;
pub(crate) mod doctor;
pub(crate) mod grant;
pub(crate) mod guided;
pub(crate) mod join;
pub(crate) mod key_trust;
pub(crate) mod layout;
pub(crate) mod ledger;
pub(crate) mod local_pki;
pub(crate) mod new_node;
pub(crate) mod openvpn_server;
pub(crate) mod restore;
mod server_files;
pub(crate) mod sign_in;
pub(crate) mod staging;
pub(crate) mod takeover;
#[cfg(test)]
mod tests;
mod unprivileged;
