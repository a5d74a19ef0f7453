//! What is on disk, and what is applied.

mod acknowledged;
mod checksummed;
mod clock_watch;
mod clone_guard;
mod compactor;
mod error;
mod freshness;
mod identity;
mod incarnations;
pub(crate) mod log_store;
mod machine;
mod replica_hashes;
mod rollback;
mod snapshot_files;
mod steps;

pub(crate) use acknowledged::Acknowledged;
pub(crate) use clock_watch::ClockWatch;
pub(crate) use clone_guard::write_clone_guard;
pub use clone_guard::{accept_clone, check_clone_guard};
pub(crate) use compactor::Compactor;
pub use error::OpenError;
pub(crate) use freshness::ClockReading;
pub use identity::{Identity, IdentityError};
pub(crate) use incarnations::{History, Incarnations, PeerRecord, Verdict};
pub(crate) use log_store::LogStore;
pub(crate) use machine::{Applied, Raft, StateMachine};
pub(crate) use replica_hashes::ReplicaHash;
pub use rollback::RollbackGuard;
pub(crate) use rollback::{LogEnd, proves_rollback};
pub use snapshot_files::SnapshotFileError;
pub(crate) use snapshot_files::{Snapshot, SnapshotFiles, SnapshotSource};
pub(crate) use steps::{CommandDigest, Step, report};
#[cfg(test)]
pub(crate) use steps::{EntrySummary, Voters};
