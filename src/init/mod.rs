//! Creates the files of a first node, for `jeton init`, `jeton demo` and `jeton setup`.
//!
//! [`new_node`] writes them through [`staging`], completely or not at all. [`openvpn_server`] finds
//! the files of a VPN server, and [`authority`] creates the CA for devices. Changing the
//! settings of a node that exists belongs in `setup`.

pub(crate) mod authority;
pub(crate) mod certificate;
pub(crate) mod demo;
pub(crate) mod new_node;
pub(crate) mod openvpn_server;
pub(crate) mod staging;
