//! What the admin API and its clients send each other as JSON.
//!
//! The node writes and the command-line client reads the same types. `schemas` describes types of
//! other modules, and `plain` removes characters that could steer a terminal. `admin/api/` handles
//! the requests.

pub(crate) mod access;
pub(crate) mod access_limits;
pub(crate) mod access_server;
pub(crate) mod cluster;
pub(crate) mod downloads;
pub(crate) mod enforcement;
pub(crate) mod error;
pub(crate) mod inspection;
pub(crate) mod node;
pub(crate) mod people;
mod plain;
pub(crate) mod probe;
pub(crate) mod renewals;
pub(crate) mod revocations;
pub(crate) mod schemas;
pub(crate) mod servers;
pub(crate) mod sign_in;
pub(crate) mod staff;
pub(crate) mod tokens;
pub(crate) mod users;
