//! Root's steps at a VPN server, on real files and with a stand-in for the management socket.

mod crl_install;
mod enforcer;
mod files;
pub(super) mod management;
pub(super) mod site;
