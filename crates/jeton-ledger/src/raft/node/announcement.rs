//! Announces each start of a node to the voters before the node takes part in Raft.
//!
//! A voter that has not heard of this start would accept an older disk of this node later, and
//! refuse the right one after that.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;

use crate::raft::peers::{PeerAddress, Peers, Request, View};
use crate::raft::runtime::{sleep, spawn, timeout};

/// How long a node waits for voters that it cannot reach. No election begins earlier anyway.
const ANNOUNCE_MAX: Duration = Duration::from_millis(500);

/// How long to wait before a voter is asked again.
const RETRY: Duration = Duration::from_millis(50);

/// Whether this start has been announced. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Announcement(
    /// Without permits, and closed once the start has been announced: unlike a watch channel, it
    /// wakes those who wait in order.
    Arc<Semaphore>,
);

impl Announcement {
    /// Begins to announce this start to all other voters.
    pub(crate) fn begin(view: View, peers: Arc<Peers>) -> Self {
        let announced = Arc::new(Semaphore::const_new(0));
        let this = Self(Arc::clone(&announced));
        spawn(async move {
            let voters = view.other_voters().await;
            let all = voters.iter().map(|voter| announce(&peers, voter));
            // A voter that is down or cut off hears of the start when it is reached.
            let _ = timeout(ANNOUNCE_MAX, futures_util::future::join_all(all)).await;
            announced.close();
        });
        this
    }

    /// Returns `true` once this start has been announced.
    pub(crate) fn is_done(&self) -> bool {
        self.0.is_closed()
    }

    /// Returns once this start has been announced.
    pub(crate) async fn done(&self) {
        // It never gives a permit.
        let _ = self.0.acquire().await;
    }
}

/// Returns once `voter` has answered: it has recorded this start then.
async fn announce(peers: &Peers, voter: &PeerAddress) {
    while peers.ask(voter, &Request::Members, ANNOUNCE_MAX).await.is_err() {
        sleep(RETRY).await;
    }
}
