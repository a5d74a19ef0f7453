//! How a ledger begins.
//!
//! | file | what it holds |
//! |---|---|
//! | `create` | makes a ledger directory, once |
//! | `open` | opens it at each start, and starts the parts of a node |
//! | `backup` | the file in which a running node saves it |
//! | `restore` | reads an older copy, from which a new ledger can begin |
//! | `daily` | the backups that a node keeps by itself |
//! | `lost_end` | detects a log that is behind those backups |
//! | `moved` | compares it with checkpoints before a move is accepted |
//! | `salvage` | recovers such a copy from a damaged ledger |

mod backup;
mod create;
mod daily;
mod lost_end;
mod moved;
mod open;
mod restore;
mod salvage;

pub use backup::encode_backup;
pub use create::{create, create_from, create_joined};
pub use daily::{DailyBackup, DailyBackups};
pub use moved::MovedLedger;
pub use open::{JOINED, Options};
#[cfg(test)]
pub(crate) use open::{KEPT_ENTRIES, Opening, SNAPSHOT_EVERY};
pub use restore::LedgerCopy;
pub use salvage::{DailyCopy, check_ledger, salvage};
