//! How a command gets into the log.
//!
//! | file | what it holds |
//! |---|---|
//! | `batcher` | the queue: puts waiting commands into one entry and repeats failed attempts |
//! | `forward` | one attempt: appends the entry, or forwards the commands to the leader |
//! | `group_commit` | how long a batch waits for more commands |
//! | `proposals` | the times of the entries that may yet be applied |
//! | `timestamp` | the time that a leader puts on an entry |

mod batcher;
mod forward;
mod group_commit;
mod proposals;
mod timestamp;

pub(crate) use batcher::Batcher;
pub(crate) use forward::Forwarder;
#[cfg(test)]
pub(crate) use {forward::may_be_forgotten, timestamp::entry_time};
