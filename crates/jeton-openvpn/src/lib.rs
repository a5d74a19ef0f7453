//! The VPN server, as jeton sees it.
//!
//! [`server`] reads its configuration, and [`findings`] compares profiles with it. [`enforce`] writes
//! its files and cuts its tunnels, through [`management`]. [`gate`] decides by the rules.
//! [`status`] reads which downloads are connected.
//!
//! [`client`] says what a profile means to OpenVPN, and [`pki`] finds the PKI of the clients.
//! [`access`] finds the ways in that a blocked user still has.
//! [`people_sources`] builds the view of users from that PKI, the ledger and the [`connections`].

pub(crate) mod access;
pub(crate) mod client;
pub(crate) mod connections;
pub(crate) mod enforce;
pub(crate) mod findings;
pub(crate) mod gate;
pub(crate) mod management;
pub(crate) mod people_sources;
pub(crate) mod pki;
pub(crate) mod probe;
pub(crate) mod server;
pub(crate) mod status;
