//! Announces changes of the ledger to the tasks that wait for them.

use tokio::sync::watch;

use crate::{Command, RegistryChange};

/// The changes that a task can [wait for](crate::Ledger::watch).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum WatchTopic {
    /// Every entry, so also each download. A task that waits for this has to pace itself.
    All,
    /// Everything except downloads, records of links and connections, and the empty entries that keep
    /// a cluster fresh. This includes revocations, the reports of servers, the settings of users, a
    /// change of the members or of the leader, and a clock that is trusted again.
    Access,
}

impl WatchTopic {
    /// Returns the narrowest topic that covers `commands`, unless they revoke a device in passing.
    pub(crate) fn of(commands: &[Command]) -> Self {
        let is_routine = |command: &Command| {
            command.spends()
                || matches!(
                    command,
                    Command::Record { .. }
                        | Command::Admit { .. }
                        | Command::ClockReading(_)
                        | Command::Register {
                            change: RegistryChange::RecordLink { .. }
                                | RegistryChange::RecordLinkWithFacts { .. }
                                | RegistryChange::OnStaffList(_)
                                | RegistryChange::SetLogin { .. }
                                | RegistryChange::LinkMailed { .. }
                                | RegistryChange::Seen { .. },
                            ..
                        }
                )
        };
        if commands.iter().all(is_routine) { Self::All } else { Self::Access }
    }
}

/// One channel for each topic. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topics {
    all: watch::Sender<()>,
    access: watch::Sender<()>,
}

impl Topics {
    pub(crate) fn watch(&self, topic: WatchTopic) -> watch::Receiver<()> {
        match topic {
            WatchTopic::All => self.all.subscribe(),
            WatchTopic::Access => self.access.subscribe(),
        }
    }

    /// Wakes the tasks that wait for `topic`. Call this once they can read the change.
    pub(crate) fn announce(&self, topic: WatchTopic) {
        self.all.send_replace(());
        if topic == WatchTopic::Access {
            self.access.send_replace(());
        }
    }
}
