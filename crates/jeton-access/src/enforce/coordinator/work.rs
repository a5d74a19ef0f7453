//! Follows all that can mean work for the enforcement loops, and announces it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jeton_ledger::WatchTopic;
use jeton_net::wake::{self, POLL};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::state::Coordinator;

/// How long a revocation may wait for the revocation of its test device, so that one CRL has both.
const TEST_DEVICE_WITHIN: Duration = Duration::from_millis(100);

impl Coordinator {
    /// Announces each change that may mean work. `tunnel_requests` changes when a list of tunnels is
    /// wanted. Never returns.
    pub async fn announce_work(self: &Arc<Self>, mut tunnel_requests: watch::Receiver<()>) {
        let following_requests = async {
            loop {
                wake::next(&mut tunnel_requests).await;
                self.work.announce();
            }
        };
        tokio::join!(
            self.follow_ledger(),
            self.follow_cluster(),
            self.work.follow_probe_due(),
            following_requests
        );
    }

    async fn follow_ledger(self: &Arc<Self>) {
        let mut changes = self.ledger.watch(WatchTopic::Access);
        let last_revocation = || self.ledger.copy().state.access().last_real_position();
        let mut announced = last_revocation();
        loop {
            self.work.announce();
            wake::next(&mut changes).await;

            let latest = last_revocation();
            if latest != announced && self.allows_probes.load(Ordering::Relaxed) {
                let this = Arc::clone(self);
                let preparing = tokio::spawn(async move { this.prepare_early().await });
                // If this takes longer, it goes on, and the test device gets a second CRL.
                let _ = timeout(TEST_DEVICE_WITHIN, preparing).await;
            }
            announced = latest;
        }
    }

    /// Announces that this node has lost or regained the others, which causes no entry. `jeton enforce`
    /// then turns to another node.
    async fn follow_cluster(&self) {
        let mut changes = self.ledger.watch(WatchTopic::Access);
        let mut was_stale = false;
        loop {
            let is_stale = self.ledger.status().staleness.is_stale();
            if std::mem::replace(&mut was_stale, is_stale) != is_stale {
                self.work.announce();
            }
            if self.is_lone() && !is_stale {
                wake::next(&mut changes).await;
            } else {
                // A node that has just joined must not take the servers for silent.
                self.save_report_times().await;
                sleep(POLL).await;
            }
        }
    }
}
