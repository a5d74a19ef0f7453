//! Keeps daily backups of the ledger.

use std::io;
use std::time::Duration;

use jeton_ledger::raft::DailyBackups;
use jeton_ledger::{Unready, WatchTopic};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::Service;
use crate::wake::{self, SLOW_RECHECK};

/// The minimum time between two updates of a day's backup.
const PAUSE: Duration = Duration::from_secs(60 * 60);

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

    /// Backs up the ledger at startup and after changes. Never returns.
    pub(crate) async fn keep_backing_up(&self, backups: &DailyBackups) {
        let mut changes = self.ledger.watch(WatchTopic::All);
        loop {
            // A member that is still catching up may know less than its last backup.
            while !matches!(self.ledger.status().ready, Ok(()) | Err(Unready::OldStateVersion(_))) {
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
