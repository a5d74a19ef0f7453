//! Keeps daily backups of the ledger.

use std::io;
use std::time::Duration;

use jeton_ledger::raft::{DailyBackups, encode_backup};
use jeton_ledger::{LedgerError, LedgerStatus, State, Unready, WatchTopic};
use jeton_net::wake::{self, SLOW_RECHECK};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::Service;

/// The minimum time between two updates of a day's backup.
const PAUSE: Duration = Duration::from_hours(1);

impl Service {
    /// Returns the addresses of the other persistent members, which a backup records.
    pub(crate) fn other_persistent_members(&self) -> Vec<String> {
        let own = self.ledger.status().node_id;
        let members = self.cluster.members_known_here().members.into_iter();
        members
            .filter(|member| member.node_id != own && !member.traits.is_ephemeral)
            .map(|member| member.address)
            .collect()
    }

    /// Returns a file for `jeton ledger restore` with this `state` of the ledger. This blocks.
    ///
    /// Fails if the ledger is rolled back. A restore of such a file would take it for complete, and
    /// so neither repeat the lost blocks nor warn of the lost devices.
    pub(crate) fn backup_of(&self, state: &State) -> Result<Vec<u8>, LedgerError> {
        self.ledger.status().integrity.check_not_rolled_back()?;
        Ok(encode_backup(state, &self.other_persistent_members()))
    }

    /// Backs up the ledger at startup and after changes. Never returns.
    pub(crate) async fn keep_backing_up(&self, backups: &DailyBackups) {
        let mut changes = self.ledger.watch(WatchTopic::All);
        loop {
            while !may_replace_backups(&self.ledger.status()) {
                wake::changed(&mut changes, SLOW_RECHECK).await;
            }
            changes.mark_unchanged();
            if let Err(error) = self.back_up(backups.clone()).await {
                let dir = backups.dir().display();
                tracing::warn!(%dir, %error, "cannot write the daily backup");
                changes.mark_changed();
            }
            sleep(PAUSE).await;
            wake::next(&mut changes).await;
        }
    }

    async fn back_up(&self, backups: DailyBackups) -> io::Result<bool> {
        let (node, now) = (self.ledger.status().node_id, self.now());
        let (ledger, others) = (self.ledger.copy(), self.other_persistent_members());
        spawn_blocking(move || backups.save(node, ledger, &others, now)).await?
    }
}

/// Returns `false` if the node may know less than its last backup: it is still catching up, or it was
/// rolled back.
const fn may_replace_backups(status: &LedgerStatus) -> bool {
    matches!(status.ready, Ok(()) | Err(Unready::OldStateVersion(_)))
        && !status.integrity.is_rolled_back()
}
