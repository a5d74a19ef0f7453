//! Repeats an attempt to join until it succeeds, and answers the peers' greetings meanwhile.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_ledger::raft::Identity;
use jeton_service::listeners::cluster::{self, GreetedNode, Greeter, JoinLine, PeerState};
use jeton_service::node::config::{ClusterAddresses, LocalSettings};
use jeton_service::node::opening;
use jeton_service::node::signals::Signals;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;

use super::peers;

/// The pause between two attempts doubles from the first of these to the second.
const PAUSE_MIN: Duration = Duration::from_millis(250);
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(2);

/// Calls `attempt` with this node's addresses until it succeeds. Returns `None` after a stop signal.
pub(super) async fn keep_trying<T: Send + 'static>(
    local: &LocalSettings,
    signals: &mut Signals,
    attempt: impl Fn(&LocalSettings, &ClusterAddresses) -> Result<T, Failure> + Copy + Send + 'static,
) -> Result<Option<T>, Failure> {
    let Some(addresses) = repeat(local, signals, peers::own_addresses).await? else {
        return Ok(None);
    };
    let socket = opening::bind("cluster.listen", addresses.listen)?;
    let config = &local.partial;
    let ledger_dir = (!config.cluster.is_ephemeral).then(|| config.ledger.dir.clone());
    let node = Arc::new(WaitingNode { ledger_dir });
    let greeter = Greeter { secret_file: local.secret_file()?.to_owned(), node };

    let mut listener = JoinSet::new();
    listener.spawn(cluster::run_waiting(socket, greeter, SystemClock.now()));
    let result = repeat(local, signals, move |local| attempt(local, &addresses)).await;
    // Wait until the port is closed, because the node opens it next.
    listener.shutdown().await;
    result
}

/// Repeats a blocking `step` until it succeeds, and logs its failure whenever that changes.
async fn repeat<T: Send + 'static>(
    local: &LocalSettings,
    signals: &mut Signals,
    step: impl Fn(&LocalSettings) -> Result<T, Failure> + Clone + Send + 'static,
) -> Result<Option<T>, Failure> {
    let (mut pause, mut logged) = (PAUSE_MIN, String::new());
    loop {
        // No signal interrupts a step, because the cluster may be admitting this node.
        let (local, step) = (local.clone(), step.clone());
        let result = spawn_blocking(move || step(&local)).await;
        let failure = match result.map_err(|error| Failure::bug(&error))? {
            Ok(done) => return Ok(Some(done)),
            Err(failure) => failure,
        };
        if logged != failure.reason() {
            failure.reason().clone_into(&mut logged);
            tracing::warn!(hint = failure.hint(), "waiting to join: {logged}");
        }
        tokio::select! {
            () = signals.stop() => return Ok(None),
            () = sleep(pause) => pause = PAUSE_MAX.min(2 * pause),
        }
    }
}

/// A node that is not a member, as its peers see it.
#[derive(Debug)]
struct WaitingNode {
    /// `None` if the node is ephemeral.
    ledger_dir: Option<PathBuf>,
}

impl GreetedNode for WaitingNode {
    /// Looks at the disk each time, so that a second `jeton init` is refused right after the first.
    fn state(&self) -> PeerState {
        let identity = self.ledger_dir.as_deref().and_then(|dir| Identity::read(dir).ok());
        PeerState {
            ledger_id: identity.map(|identity| identity.ledger_id),
            leader: None,
            is_ephemeral: self.ledger_dir.is_none(),
        }
    }

    fn invite(&self) -> Option<JoinLine> {
        None
    }
}
