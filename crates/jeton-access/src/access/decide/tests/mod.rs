//! Table tests of the decisions.

mod access_model;
mod doubts;
mod due;
mod facts;
mod holdings;
mod judge;
mod lost_devices;
mod model;
mod nodes;
mod older;
mod older_profiles;
mod other_names;
mod problems;
mod revocations;
mod revoked_tunnels;
mod roots;
mod scene;
mod server_doubts;
mod steps;
mod tunnels;
mod verdicts;
