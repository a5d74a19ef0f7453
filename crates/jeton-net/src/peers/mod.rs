//! What this node asks the other nodes, apart from the messages of the ledger.

pub mod answers;
pub mod caller;
pub mod calls;
pub mod node_files;
