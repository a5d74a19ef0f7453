//! Adds jeton's lines to the configuration of a VPN server, without making the server fail.
//!
//! Every edit of a file of the administrator's server belongs here, including its CAs. Reading and
//! judging those files is in `jeton-openvpn`, and installing a CRL in the service crate's `enforce`.
//!
//! ```text
//! server_plan   the changes to one VPN server, from the `node_needs`
//! additions     the lines that a server is missing; `named_file` creates the files that they name
//! own_lines     what jeton's existing lines need
//! line_paths    the paths in these lines; `crl_access` lets the server's user reach them
//! gate_script   the script of the gate, which keeps the server's own check of keys in force
//! address_move  replaces an IP address that the machine has lost, in `local` and in NAT rules
//! pool_move     moves the pool away from fixed addresses
//! ca_directory  the server's copy of jeton's CA
//! ca_trust      the CAs that the server's `ca` and jeton's profiles need; `ca_bundle` adds one
//! ca_trust_check  whom those CAs would lock out or let back in
//! confinement   what would make a line fail; see also `apparmor` and `task_limit`
//! server_file   edits jeton's block in a file
//! rollback      brings back a server that does not start
//! ```

pub(crate) mod additions;
pub(crate) mod address_move;
pub(crate) mod apparmor;
pub(crate) mod ca_bundle;
pub(crate) mod ca_directory;
pub(crate) mod ca_trust;
pub(crate) mod ca_trust_check;
pub(crate) mod confinement;
mod crl_access;
pub(crate) mod gate_script;
mod left_out;
mod line_paths;
pub(crate) mod link_route;
pub(crate) mod named_file;
pub(crate) mod node_needs;
pub(crate) mod own_lines;
pub(crate) mod pool_move;
pub(crate) mod rollback;
pub(crate) mod server_file;
pub(crate) mod server_plan;
pub(crate) mod task_limit;
#[cfg(test)]
pub(crate) mod tests;
