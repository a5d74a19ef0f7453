//! Creates ledgers, for `init`, `ledger new`, `ledger restore` and `cluster join`.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::{Path, absolute};
use std::sync::Arc;

use rustix::process::geteuid;

use crate::cli::command::serve::runtime;
use crate::clock::SystemClock;
use crate::failure::Failure;
use crate::ledger::NodeId;
use crate::ledger::raft::{self, Identity, OpenError};
use crate::random;
use crate::token::UnixSeconds;

/// Creates a ledger in the new directory `dir`, completely or not at all. The ledger refuses links
/// minted before `born_at`.
pub(crate) fn create(dir: &Path, born_at: UnixSeconds) -> Result<(), Failure> {
    let identity = draw_identity(born_at)?;
    let created = runtime()?.block_on(raft::create(dir, identity, Arc::new(SystemClock)));
    created.map_err(|error| explain(&error))
}

/// Draws the ids of a new ledger and its first node.
pub(super) fn draw_identity(born_at: UnixSeconds) -> Result<Identity, Failure> {
    Ok(Identity { ledger_id: random::bytes()?, node_id: draw_node_id()?, born_at })
}

pub(crate) fn draw_node_id() -> Result<NodeId, Failure> {
    // Zero is not a node id.
    Ok(NodeId(u64::from_be_bytes(random::bytes()?).max(1)))
}

/// Gives what root has created in `ledger` to the owner of the directory above it, the user of a
/// service, who could not read it otherwise.
pub(super) fn give_to_owner_above(ledger: &Path) -> Result<(), Failure> {
    let ledger = absolute(ledger)
        .map_err(|error| Failure::new(&error, "name the directory with `ledger.dir`"))?;
    ledger.parent().map_or(Ok(()), |above| give_to_owner_of(above, &ledger))
}

/// Gives what root has created in `ledger` to the owner of `dir`.
pub(crate) fn give_to_owner_of(dir: &Path, ledger: &Path) -> Result<(), Failure> {
    let give = || {
        let (owner, is_root) = (fs::metadata(dir)?, geteuid().is_root());
        if is_root && owner.uid() != 0 { give(ledger, &owner) } else { Ok(()) }
    };
    give().map_err(|error: io::Error| {
        let what =
            format!("cannot give {} to the owner of {}: {error}", ledger.display(), dir.display());
        Failure::say(what, "chown it to the user that runs the node")
    })
}

fn give(path: &Path, owner: &Metadata) -> io::Result<()> {
    let data = path.symlink_metadata()?;
    if data.is_dir() {
        for entry in fs::read_dir(path)? {
            give(&entry?.path(), owner)?;
        }
    }
    // Another name of the file may be anywhere.
    let is_ours = data.uid() == 0 && (data.is_dir() || data.nlink() == 1);
    if is_ours { lchown(path, Some(owner.uid()), Some(owner.gid())) } else { Ok(()) }
}

/// Adds a hint to the error of a ledger that could not be created.
pub(super) fn explain(error: &OpenError) -> Failure {
    let hint = if matches!(error, OpenError::Exists(_)) {
        "keep it: a new ledger refuses all links minted so far. If it is damaged, move it away \
         first"
    } else if matches!(error, OpenError::Unfinished(_)) {
        "if so, delete it and try again. Never serve it: it may lack revocations"
    } else {
        "nothing was created; check that the disk is not full and that you may write to the directory"
    };
    Failure::new(error, hint)
}
