//! Lets the code that has started a node follow its cluster, and notice when it must join again.

use std::sync::Arc;
use std::time::Duration;

use jeton_ledger::raft::RaftLedger;
use jeton_ledger::{Ledger as _, NodeId};
use jeton_net::peers::node_files::{NodeDigests, VoterFiles};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::config::Config;
use crate::service::Service;

/// How often to check for a leader. The absence of messages causes no event.
const CHECKED_EVERY: Duration = Duration::from_secs(1);

/// How long a node goes without a leader before it turns to its peers again.
const LEADERLESS_MAX: Duration = Duration::from_mins(1);

/// How long to wait before asking again if a voter has sent its digests, but not its files.
const FETCHED_AGAIN: Duration = Duration::from_secs(2);

/// A view of a running node. Drop it when the node stops, because it keeps the ledger open.
#[derive(Clone, Debug)]
pub struct NodeHandle {
    ledger: Arc<RaftLedger>,
    service: Arc<Service>,
    supplied: watch::Sender<Option<Config>>,
    voters: watch::Receiver<Vec<Option<NodeDigests>>>,
    is_fetch_incomplete: bool,
}

impl NodeHandle {
    pub(super) fn new(
        ledger: Arc<RaftLedger>,
        service: Arc<Service>,
        supplied: watch::Sender<Option<Config>>,
    ) -> Self {
        let voters = service.comparisons.voters.subscribe();
        Self { ledger, service, supplied, voters, is_fetch_incomplete: false }
    }

    pub fn node_id(&self) -> NodeId {
        self.ledger.status().node_id
    }

    /// Completes when this node learns that its cluster has removed it. Returns its former id.
    pub async fn removed(&self) -> NodeId {
        while !self.ledger.is_removed() {
            sleep(CHECKED_EVERY).await;
        }
        self.node_id()
    }

    /// Completes when this node has not heard from a leader for a minute.
    pub async fn without_leader(&self) {
        let mut last_heard = Instant::now();
        while last_heard.elapsed() < LEADERLESS_MAX {
            sleep(CHECKED_EVERY).await;
            if self.ledger.status().leader.is_some() {
                last_heard = Instant::now();
            }
        }
    }

    /// Waits until the settings, keys or files of a voter change, and returns those of all voters.
    pub async fn changed_voter_files(&mut self) -> VoterFiles {
        if self.is_fetch_incomplete {
            sleep(FETCHED_AGAIN).await;
        } else {
            // This cannot fail, because `self.service` owns the sender.
            let _ = self.voters.changed().await;
        }
        let expected = self.voters.borrow_and_update().iter().flatten().count();
        let files = self.service.fetch_voter_files().await;
        self.is_fetch_incomplete = files.0.iter().flatten().count() < expected;
        files
    }

    /// Reloads the node with `config` instead of its configuration file.
    pub fn reload_with(&self, config: Config) {
        self.supplied.send_replace(Some(config));
    }
}
