//! From one machine to several: `jeton cluster invite --address`, `jeton setup --join`, and `jeton
//! setup` on a member.
//!
//! ```text
//! inviting        opens the cluster listener, and reads the secrets of an invitation
//! joining         creates a node from an invitation; `node_settings` writes its jeton.toml
//! starting        starts that node, and downloads a profile from it
//! following       gives a member the keys and files of the node that it follows
//! key_changes     which trusted keys change for that; `file_changes` has the files
//! settings_file   edits jeton.toml
//! ```

mod file_changes;
mod following;
mod inviting;
mod joining;
mod key_changes;
mod node_settings;
mod settings_file;
mod starting;

pub(crate) use following::FollowPlan;
pub(crate) use inviting::{CLUSTER_PORT, invite};
pub(crate) use joining::{JoinPlan, check_same_cluster};
pub(crate) use key_changes::KeyName;
pub(crate) use starting::{NodeStart, StartOutcome};
