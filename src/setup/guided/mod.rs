//! `jeton setup`: from a VPN server to a link that works, and back.
//!
//! Each step can be repeated, so the next run finishes a run that was killed.
//!
//! ```text
//! plan          what is still to do, and doing it; `plan_step` has its short and its full form
//! outcome       whether a run has proved that links and blocks work
//! node          the configuration to create or complete; `conflicts` has contradicting options
//! corrections   the settings that a later run changes
//! server_plan   the changes to one VPN server
//! additions     the lines that a server lacks; `named_file` creates what they name
//! line_paths    the paths in these lines; `crl_access` lets the server's user reach them
//! gate_script   the script of the gate, which keeps the server's own check of keys in force
//! pool_move     moves the pool away from fixed addresses
//! ca_directory  the server's copy of jeton's CA; `certificate_choice` says if there is such a CA
//! confinement   what would make such a line fail; see also `apparmor`, `sandbox` and `task_limit`
//! server_file   edits jeton's `config_block` in a file, unless the file is `managed`
//! systemd       starts the services and restarts the servers
//! restart       whether a restart can wait; `recovery` brings back a server that does not start
//! proxy         notices a web server on the port of the links, and `firewall` a closed port
//! cluster       adds a node without a VPN server, and keeps it equal to the others
//! undo          takes it all back, and says what stays
//! ```

mod additions;
mod apparmor;
mod ca_directory;
mod certificate_choice;
pub(crate) mod cluster;
mod config_block;
mod confinement;
mod conflicts;
mod corrections;
mod crl_access;
mod firewall;
mod gate_script;
mod left_out;
mod line_paths;
mod managed;
mod named_file;
mod node;
mod node_needs;
mod outcome;
mod pki_offer;
mod plan;
pub(crate) mod plan_step;
mod pool_move;
mod program;
mod proxy;
mod public_host;
mod recovery;
mod restart;
mod sandbox;
mod secrets_step;
mod server_file;
mod server_plan;
mod server_program;
pub(super) mod systemd;
mod task_limit;
#[cfg(test)]
mod tests;
mod undo;
mod wording;

pub(crate) use certificate_choice::CertificateChoice;
pub(crate) use corrections::parse_organization;
pub(crate) use node::{AcmeOptions, SetupRequest};
pub(crate) use outcome::SetupOutcome;
pub(crate) use plan::SetupPlan;
pub(crate) use restart::RestartOffer;
pub(crate) use undo::UndoPlan;
