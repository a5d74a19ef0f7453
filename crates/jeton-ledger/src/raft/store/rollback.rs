//! Detects that the directory of a sole voter was rolled back to an older copy.
//!
//! A snapshot of a volume keeps inode numbers, so the clone guard accepts it. But [`Checkpoint`]s
//! outside the directory survive. A sole voter applies an entry only after it has synced it, so no
//! crash, full disk or wrong clock leaves its log behind one of its own checkpoints. A restored ledger
//! and a node that has joined again have new IDs. With several voters, a node may apply an entry
//! before its own disk has it, and the other nodes detect a loss.
//!
//! The log soon grows past the checkpoint again, so the finding is stored:
//!
//! ```text
//! jeton rolled back 1
//! 1790000000
//! ```
//!
//! The number is the time up to which the ledger is complete.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use sha2::{Digest as _, Sha256};

use super::identity::Identity;
use super::machine::Applied;
use crate::{Checkpoint, Integrity, State, WatchTopic};

const FILE: &str = "rolled-back";
const FIRST_LINE: &str = "jeton rolled back 1\n";

/// The index of the last entry of a log, and the log's time at that entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogEnd {
    pub(crate) index: u64,
    pub(crate) time: UnixSeconds,
}

/// Makes the checkpoints of a running node, and examines those that come back.
#[derive(Debug)]
pub struct RollbackGuard {
    dir: PathBuf,
    identity: Identity,
    incarnation: u64,
    applied: Applied,
    /// Where the log ended at this start; `None` unless the node was the only voter.
    start: Option<LogEnd>,
    /// The time up to which the ledger is complete, once a rollback is proved.
    rolled_back_to: OnceLock<UnixSeconds>,
}

impl RollbackGuard {
    pub(crate) fn new(
        dir: &Path,
        identity: Identity,
        incarnation: u64,
        applied: Applied,
        start: Option<LogEnd>,
    ) -> Self {
        let rolled_back_to = Self::stored_finding(dir).map(OnceLock::from).unwrap_or_default();
        Self { dir: dir.to_owned(), identity, incarnation, applied, start, rolled_back_to }
    }

    /// Returns the time up to which the ledger in `dir` is complete, if it is known to be rolled
    /// back. That is zero if the file does not say.
    #[must_use]
    pub fn stored_finding(dir: &Path) -> Option<UnixSeconds> {
        let path = dir.join(FILE);
        path.symlink_metadata().ok()?;
        let time = input::regular(&path, input::KEY_MAX).ok().and_then(|bytes| {
            str::from_utf8(&bytes).ok()?.strip_circumfix(FIRST_LINE, '\n')?.parse().ok()
        });
        Some(UnixSeconds::new(time.unwrap_or_default()))
    }

    /// Returns a checkpoint of what the node has applied so far.
    #[must_use]
    pub fn checkpoint(&self) -> Checkpoint {
        let LogEnd { index, time } = self.applied_end();
        let checkpoint = Checkpoint { index, time, incarnation: self.incarnation, seal: 0 };
        Checkpoint { seal: seal(self.identity, checkpoint), ..checkpoint }
    }

    /// Refuses links from now on if `checkpoint` proves a rollback. The log names its `source`.
    pub fn examine(&self, checkpoint: Checkpoint, source: &str) {
        let Some(start) = self.start else { return };
        // Within one start, only a snapshot that includes the memory can take entries away.
        let end =
            if checkpoint.incarnation == self.incarnation { self.applied_end() } else { start };
        if !proves_rollback(checkpoint, self.identity, end)
            || self.rolled_back_to.set(end.time).is_err()
        {
            return;
        }

        tracing::error!(
            source,
            has = end.index,
            had = checkpoint.index,
            "the ledger was rolled back, so links are refused until `jeton ledger restore`"
        );
        let (path, text) = (self.dir.join(FILE), format!("{FIRST_LINE}{}\n", end.time.get()));
        // A full disk usually still takes an empty file.
        let stored = durable::write_new(&path, 0o600, text.as_bytes())
            .or_else(|_| durable::write_new(&path, 0o600, &[]));
        if let Err(error) = stored {
            tracing::error!(%error, "cannot store that the ledger was rolled back");
        }
        self.applied.topics().announce(WatchTopic::Access);
    }

    /// Returns the integrity of the ledger, whose applied state is `state`.
    pub(crate) fn integrity(&self, state: &State) -> Integrity {
        Integrity::of(state, self.rolled_back_to.get().copied())
    }

    /// Returns what [`Integrity::is_rolled_back`] would, without locking the state.
    pub(crate) fn is_rolled_back(&self) -> bool {
        self.rolled_back_to.get().is_some()
    }

    fn applied_end(&self) -> LogEnd {
        LogEnd { index: self.applied.index(), time: self.applied.show(State::log_time) }
    }
}

/// Returns `true` if the node with this `identity` has made `checkpoint` after `end`.
///
/// Times prove nothing, but they can clear a ledger: a log with later entries is no older copy of
/// the one that made the checkpoint. That happens if a trial of a move ran on this machine.
pub(crate) fn proves_rollback(checkpoint: Checkpoint, identity: Identity, end: LogEnd) -> bool {
    end.index < checkpoint.index
        && end.time <= checkpoint.time
        && checkpoint.seal == seal(identity, checkpoint)
}

/// Ties a checkpoint to one node. Damage to its text therefore raises no alarm, and neither can a
/// VPN server that does not know the ledger's ID.
fn seal(identity: Identity, Checkpoint { index, time, incarnation, .. }: Checkpoint) -> u64 {
    let mut hasher =
        Sha256::new_with_prefix(b"jeton checkpoint v1").chain_update(identity.ledger_id);
    for number in [identity.node_id.0, index, time.get(), incarnation] {
        hasher.update(number.to_be_bytes());
    }
    let digest: [u8; 32] = hasher.finalize().into();
    u64::from_be_bytes(digest.first_chunk().copied().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;

    const OWN: Identity =
        Identity { ledger_id: [7; 16], node_id: NodeId(1), born_at: UnixSeconds::new(0) };

    fn made_by(identity: Identity, index: u64, time: u64) -> Checkpoint {
        let checkpoint =
            Checkpoint { index, time: UnixSeconds::new(time), incarnation: 5, seal: 0 };
        Checkpoint { seal: seal(identity, checkpoint), ..checkpoint }
    }

    #[test]
    fn only_an_own_checkpoint_beyond_the_end_is_proof() {
        let end = LogEnd { index: 10, time: UnixSeconds::new(100) };
        for (case, checkpoint, is_proof) in [
            ("one entry is lost", made_by(OWN, 11, 100), true),
            ("a restart", made_by(OWN, 10, 100), false),
            ("a clock that was ahead", made_by(OWN, 10, 9_000), false),
            ("a trial of a move", made_by(OWN, 50, 99), false),
            ("a restore", made_by(Identity { ledger_id: [8; 16], ..OWN }, 50, 200), false),
            ("another node", made_by(Identity { node_id: NodeId(2), ..OWN }, 50, 200), false),
            ("a changed digit", Checkpoint { index: 90, ..made_by(OWN, 10, 100) }, false),
        ] {
            assert_eq!(proves_rollback(checkpoint, OWN, end), is_proof, "{case}");
        }
    }

    #[test]
    fn a_file_without_a_time_is_still_a_finding() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(RollbackGuard::stored_finding(dir.path()), None);
        for (text, time) in
            [("jeton rolled back 1\n17\n", 17), ("jeton rolled back 1\n1", 0), ("", 0)]
        {
            std::fs::write(dir.path().join(FILE), text).unwrap();
            assert_eq!(RollbackGuard::stored_finding(dir.path()), Some(UnixSeconds::new(time)));
        }
    }
}
