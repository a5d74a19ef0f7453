//! `jeton setup`: from a VPN server to a link that works, and back.
//!
//! Every run observes the machine, decides what it should look like, shows the difference, and applies
//! it. A first run is the case in which nothing exists yet, and the next run finishes an interrupted one.
//!
//! ```text
//! observe       reads the `request`, the files, the `ports` and the other `surroundings`
//! decide        chooses the route of the links, and what to offer. It is a pure function
//! plan          the difference, and applying it; `plan_step` has its short and its full form
//! outcome       whether a run has proved that links and blocks work
//! node          the `changes` to jeton's files: `link_settings`, `option_settings` and `profile_fit`
//! new_ca        replaces a CA that the servers refuse; `former_ca` revokes one that they still accept
//! server_plan   the changes to one VPN server
//! additions     the lines that a server lacks; `named_file` creates what they name
//! own_lines     what the existing lines need; `start_problems` reports that for `jeton status`
//! line_paths    the paths in these lines; `crl_access` lets the server's user reach them
//! gate_script   the script of the gate, which keeps the server's own check of keys in force
//! pool_move     moves the pool away from fixed addresses
//! ca_directory  the server's copy of jeton's CA; `certificate_choice` says if there is such a CA
//! confinement   what would make such a line fail; see also `apparmor`, `sandbox` and `task_limit`
//! server_file   edits jeton's `config_block` in a file, unless the file is `managed`
//! systemd       starts the services and restarts the servers
//! restart       whether a restart can wait; `recovery` brings back a server that does not start
//! proxy         says what a web server needs to pass the links on; `firewall` opens a closed port
//! cluster       adds a node without a VPN server, and keeps it equal to the others
//! undo          takes it all back, and says what stays
//! ```

mod additions;
mod apparmor;
mod ca_directory;
mod certificate_choice;
mod changes;
pub(crate) mod cluster;
mod config_block;
mod confinement;
mod crl_access;
mod decide;
mod firewall;
mod former_ca;
mod gate_script;
mod left_out;
mod line_paths;
mod link_settings;
mod managed;
mod named_file;
mod network;
mod new_ca;
mod node;
mod node_needs;
mod observe;
mod option_settings;
mod outcome;
mod own_lines;
mod pki_offer;
mod plan;
pub(crate) mod plan_step;
mod pool_move;
mod ports;
mod profile_fit;
mod program;
mod proxy;
mod public_host;
mod recovery;
mod request;
mod restart;
mod sandbox;
mod secrets_step;
mod server_file;
mod server_plan;
mod server_program;
mod settings_file;
pub(crate) mod start_problems;
mod surroundings;
pub(super) mod systemd;
mod task_limit;
#[cfg(test)]
mod tests;
mod undo;
mod wording;

pub(crate) use certificate_choice::CertificateChoice;
pub(crate) use decide::{Consents, Offer};
pub(crate) use option_settings::parse_organization;
pub(crate) use outcome::SetupOutcome;
pub(crate) use plan::SetupPlan;
pub(crate) use plan::advice::known_errors;
pub(crate) use request::{AcmeOptions, SetupRequest};
pub(crate) use restart::RestartOffer;
pub(crate) use undo::UndoPlan;
