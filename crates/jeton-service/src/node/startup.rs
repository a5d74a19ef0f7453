//! The process of a node: its user and its threads.

use std::num::NonZeroUsize;
use std::path::Path;
use std::thread::available_parallelism;

use jeton_core::failure::Failure;
use rustix::process::geteuid;
use tokio::runtime::{Builder, Runtime};

use super::config::ledger_owner;

/// Rejects root on the ledger of another user. That user could not open root's new files, and could
/// have put links there that root must not follow.
pub fn check_user(ledger: &Path) -> Result<(), Failure> {
    let owner = ledger_owner(ledger).unwrap_or(0);
    if owner == 0 || !geteuid().is_root() {
        return Ok(());
    }
    Err(Failure::say(
        format!("{} belongs to user {owner}, so root does not serve it", ledger.display()),
        "run this as that user, as `systemctl start jeton` does; to run jeton as root, all of its \
         files must belong to root, in a directory that no other user can replace",
    ))
}

/// Starts the threads of the ledger and the cluster listener: one for two processors, since the public
/// listener has its own thread for each processor.
pub fn runtime() -> Result<Runtime, Failure> {
    let processors = available_parallelism().map_or(1, NonZeroUsize::get);
    let threads = processors.div_ceil(2);
    Builder::new_multi_thread().worker_threads(threads).enable_all().build().map_err(|error| {
        Failure::new(&error, "the system starts no more threads; check its limits (ulimit -u)")
    })
}
