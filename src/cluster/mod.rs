//! From one machine to several: `jeton cluster invite --address`, `jeton setup --join`, and `jeton
//! setup` on a member.
//!
//! ```text
//! inviting          opens the cluster listener, and reads the secrets of an invitation
//! join              creates the ledger of a new node; `automatic` joins without any command
//! joining           creates a node from an invitation; `node_settings` writes its jeton.toml
//! rejoining         joins a machine whose jeton.toml and keys are from a backup
//! local_servers     the cluster's VPN servers on a machine that joins
//! restored_pki      applies the cluster's blocks to the PKI of such a machine
//! starting          starts the node, and downloads a profile from it
//! following         gives a member the keys, files and settings of the node that it follows
//! key_changes       which trusted keys change for that; see also `file_changes`, `setting_changes`
//! ```

pub(crate) mod automatic;
mod file_changes;
mod following;
mod inviting;
pub(crate) mod join;
mod joining;
mod key_changes;
mod local_servers;
mod node_settings;
mod rejoining;
mod restored_pki;
mod setting_changes;
mod starting;
#[cfg(test)]
mod tests;

pub(crate) use following::FollowPlan;
pub(crate) use inviting::{CLUSTER_PORT, invite};
pub(crate) use joining::{JoinPlan, check_same_cluster, public_url, terms};
pub(crate) use key_changes::KeyName;
pub(crate) use local_servers::LocalServers;
pub(crate) use node_settings::{NodeSettings, forget_local_proxy};
pub(crate) use rejoining::{RejoinPlan, check_keys_are_from};
pub(crate) use restored_pki::RestoredPki;
pub(crate) use starting::{NodeStart, StartOutcome};

// In earlier releases, `jeton::cluster` is the cluster listener. See `old_paths`.
pub use jeton_service::listeners::cluster::*;
