//! Why the service cannot answer.

use jeton_core::profile::ProfileError;
use jeton_ledger::{LedgerError, Unavailable};
use thiserror::Error;
use tokio::task::JoinError;

/// Why the service cannot answer a question or make a change.
#[derive(Debug, Error)]
pub enum ServiceError {
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    #[error(transparent)]
    Profiles(#[from] ProfileError),
}

impl ServiceError {
    /// Returns the error of a node that lacks recent entries of the ledger.
    pub const fn behind() -> Self {
        Self::Ledger(LedgerError::Unavailable(Unavailable::Busy))
    }
}

/// Work on another thread fails only if it panics, or if the node is stopping.
impl From<JoinError> for ServiceError {
    fn from(_: JoinError) -> Self {
        LedgerError::Unavailable(Unavailable::Aborted).into()
    }
}
