//! Nodes that join by themselves, through `cluster.peers` and the shared secret.
//!
//! The secret only buys an ordinary invitation. The join itself is that of `jeton setup --join`.
//!
//! ```text
//! peer_rules    whether the peers' answers allow a join, or a new ledger
//! peers         asks the peers, and chooses this node's address
//! inheritance   which of the cluster's settings and files this node takes
//! waiting       repeats an attempt to join, and answers the peers meanwhile
//! home          plans the files that a persistent node is missing
//! persistent    joins a node that keeps its ledger, also after it was removed
//! founding      creates the first ledger, and prevents a second one
//! scratch       the temporary directory of an ephemeral node
//! ephemeral     joins such a node, and has it follow the voters
//! ```

mod ephemeral;
mod founding;
mod home;
mod inheritance;
mod peer_rules;
mod peers;
mod persistent;
mod scratch;
mod waiting;

pub(crate) use ephemeral::serve_ephemeral;
pub(crate) use founding::{check_no_other_ledger, first_start_time, found};
pub(crate) use persistent::{confirmed_removal, has_to_join, wait_for_ledger};

pub(crate) use super::join::eligibility::has_ledger;
