//! From one machine to several: `jeton cluster invite --address`, `jeton setup --join`, and `jeton
//! setup` on a member.
//!
//! Whatever a command does to make this machine a member belongs here. What the running members tell
//! each other is in `jeton_net::peers`.
//!
//! ```text
//! inviting          opens the cluster listener, and reads the secrets of an invitation
//! sequence          the stages of `jeton setup` on a node
//! join              the one way in which a node that keeps its ledger joins
//! joining           plans that for a new machine; `node_settings` writes its jeton.toml
//! rejoining         plans that for a machine that was restored, wiped or removed
//! secret_choice     whether these two take the shared secret
//! bare_node         `jeton cluster join`, which takes only the ledger and the trusted keys
//! automatic         joins by the shared secret, without any command
//! local_servers     the cluster's VPN servers on a machine that joins
//! restored_pki      applies the cluster's blocks to the PKI of such a machine
//! starting          starts the node, and downloads a profile from it
//! following         gives a member the keys, files and settings of the node that it follows
//! confirming        asks about the keys and settings that a stolen node could offer
//! key_changes       which trusted keys change for that; see also `file_changes`, `setting_changes`
//! ```
//!
//! In `join`, a node is admitted, writes the files that it is missing, and commits by renaming its ledger
//! into place. On a member, the stages of `sequence` are join, start, follow, and then the VPN server or
//! a test download.
//!
//! `automatic` runs before the service opens. It trades the shared secret for an ordinary invitation
//! (the service's `listeners/cluster/greet.rs`), and adds the cluster's settings to the local ones. An
//! ephemeral node keeps them in a temporary directory, and reloads when `jeton-net`'s
//! `peers/node_files/majority.rs` finds that most voters have changed an item.

pub(crate) mod automatic;
mod bare_node;
mod confirming;
mod file_changes;
mod following;
mod inviting;
mod join;
mod joining;
mod key_changes;
mod local_servers;
mod node_settings;
mod rejoining;
mod restored_pki;
mod secret_choice;
mod sequence;
mod setting_changes;
mod starting;
#[cfg(test)]
mod tests;

pub(crate) use bare_node::join_bare;
pub(crate) use inviting::{CLUSTER_PORT, invite};
pub(crate) use key_changes::KeyName;
pub(crate) use sequence::{ClusterOptions, ClusterSetup, NextStage};
