//! Gives an existing node its new ledger.

use std::path::{Path, PathBuf};
use std::{fs, io, panic, thread};

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_ledger::log::FileDisk;
use jeton_service::node::startup::runtime;
use tempfile::TempDir;

use super::applicant::Admitted;
use super::eligibility::has_ledger;
use crate::init::staging::{hidden_in, remove_hidden};
use crate::recovery::ledger::become_owner_above;

const LEDGER_ACCESS: &str =
    "`ledger.dir` must be a new directory inside a directory that jeton can write to";

/// The place of a new member's ledger. A former ledger stays there until the new one is complete.
pub(super) struct LedgerPlace {
    dir: PathBuf,
    staged: TempDir,
    /// The lock of the former ledger, which keeps a service from opening it.
    former: Option<FileDisk>,
}

impl LedgerPlace {
    /// Checks that a ledger can be created in `dir`, and locks the former one.
    pub(super) fn prepare(dir: &Path) -> Result<Self, Failure> {
        as_owner_above(dir, || Self::reserve(dir))
    }

    fn reserve(dir: &Path) -> Result<Self, Failure> {
        let unusable = Failure::cannot("create a ledger in", dir, LEDGER_ACCESS);
        let mut former = has_ledger(dir, None).then(|| FileDisk::new(dir.join("log")));
        if let Some(log) = &mut former {
            if !log.try_lock_shared().map_err(&unusable)? {
                let error = format!("jeton is still using {}", dir.display());
                return Err(Failure::say(error, "stop the service, and run this again"));
            }
        } else if dir.exists() {
            // This fails if the directory contains anything.
            fs::remove_dir(dir).map_err(&unusable)?;
        }
        durable::create_dirs(durable::parent(dir), 0o700).map_err(&unusable)?;
        Ok(Self { dir: dir.to_owned(), staged: hidden_in(durable::parent(dir))?, former })
    }

    pub(super) fn fill(self, admitted: &Admitted) -> Result<(), Failure> {
        let dir = &self.dir.clone();
        as_owner_above(dir, move || {
            let new = self.staged.path().join("ledger");
            runtime()?.block_on(admitted.write_ledger(&new))?;
            self.move_in(&new).map_err(Failure::cannot("create", dir, LEDGER_ACCESS))?;
            // An interrupted attempt may have left a copy of the cluster's key. The node works anyway.
            let _ = remove_hidden(durable::parent(dir));
            Ok(())
        })
    }

    /// Moves the `new` ledger into place, and keeps the last former one as `DIR.removed`.
    fn move_in(&self, new: &Path) -> io::Result<()> {
        if self.former.is_some() {
            let kept = durable::with_suffix(&self.dir, ".removed");
            if kept.exists() {
                fs::remove_dir_all(&kept)?;
            }
            durable::rename(&self.dir, &kept)?;
        }
        durable::rename(new, &self.dir)
    }
}

/// Runs `work` as the user of the service, on a thread of its own, so that the caller remains root.
fn as_owner_above<T: Send>(
    ledger: &Path,
    work: impl FnOnce() -> Result<T, Failure> + Send,
) -> Result<T, Failure> {
    let as_owner = || become_owner_above(ledger).and_then(|()| work());
    let result = thread::scope(|scope| scope.spawn(as_owner).join());
    result.unwrap_or_else(|payload| panic::resume_unwind(payload))
}
