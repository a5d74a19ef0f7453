//! Records in the ledger until when new devices got the name of their user as their common name.
//!
//! Those devices keep that name after `profiles.common_name` has changed. Without this time, their
//! tunnels would seem to have certificates that jeton does not know.

use std::path::Path;
use std::time::Duration;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{LedgerError, NodeId, RegistryChange};
use jeton_net::wake;

use crate::access::state::{Access, NoteFile};

/// How long to wait before the ledger is tried again.
const RETRY: Duration = Duration::from_secs(1);

impl Access {
    /// Follows the setting. If the ledger's directory `dir` has the time in a file, moves it into
    /// the ledger. Never returns.
    pub async fn follow_common_names(&self, dir: &Path) {
        let mut file = NoteFile::open(dir.join("plain-names-until"), b"");
        *self.plain_names_until.lock() = saved_time(&file.saved, self.ledger.now());
        let mut settings = self.machine.watch();
        loop {
            let has_plain_names = settings.borrow_and_update().has_plain_names;
            if self.record_common_names(has_plain_names).await.is_ok() {
                file.remove().await;
                wake::next(&mut settings).await;
            } else {
                wake::changed(&mut settings, RETRY).await;
            }
        }
    }

    async fn record_common_names(&self, has_plain_names: bool) -> Result<(), LedgerError> {
        let status = self.ledger.status();
        status.check_fresh()?;
        let is_recorded = self.state().nodes().has_plain_names(status.node_id);
        let until = is_recorded.then(|| self.ledger.now()).max(*self.plain_names_until.lock());
        let change = next_change(status.node_id, has_plain_names, is_recorded, until);
        self.ledger.register(Vec::from_iter(change)).await?;
        *self.plain_names_until.lock() = None;
        Ok(())
    }

    /// Returns the last time at which any node may have given a device its user's name.
    pub(in crate::access) fn last_plain_name(&self) -> Option<UnixSeconds> {
        let unrecorded = *self.plain_names_until.lock();
        self.state().nodes().plain_names_until(self.ledger.now()).max(unrecorded)
    }
}

/// Parses the file `plain-names-until`, which contains `still` or a time in Unix seconds.
fn saved_time(saved: &[u8], now: UnixSeconds) -> Option<UnixSeconds> {
    match str::from_utf8(saved).ok()?.trim() {
        "still" => Some(now),
        time => time.parse().ok().map(UnixSeconds::new),
    }
}

/// Returns the change that makes the ledger agree with the setting of `node`. `until` is the end of
/// its plain names, if the ledger is missing that.
fn next_change(
    node: NodeId,
    has_plain_names: bool,
    is_recorded: bool,
    until: Option<UnixSeconds>,
) -> Option<RegistryChange> {
    if has_plain_names {
        (!is_recorded).then_some(RegistryChange::StartPlainNames(node))
    } else {
        until.map(|at| RegistryChange::EndPlainNames { node, at })
    }
}
