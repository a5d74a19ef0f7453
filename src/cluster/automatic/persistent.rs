//! Joins a node that keeps its ledger: an empty one, or one that its cluster has removed.

use jeton_core::failure::Failure;
use jeton_ledger::NodeId;
use jeton_service::node::config::{ClusterAddresses, Config, LocalSettings};
use jeton_service::node::handle::NodeHandle;
use jeton_service::node::signals::Signals;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::home::NodeHome;
use super::{peers, waiting};
use crate::cluster::join::applicant::Applicant;
use crate::cluster::join::contents::{AdminKeyPlace, NodeContents};
use crate::cluster::join::eligibility::{check_may_join, has_ledger};
use crate::cluster::join::{JoinFailure, JoinTarget, join};

/// Returns `true` if `jeton serve` would begin by joining the peers of `config`.
pub(crate) fn has_to_join(config: &Config) -> bool {
    let cluster = &config.cluster;
    !cluster.peers.is_empty() && (cluster.is_ephemeral || !has_ledger(&config.ledger.dir, None))
}

/// Keeps trying to join until this node has a ledger, which a command may also create meanwhile.
/// Returns `false` after a stop signal.
pub(crate) async fn wait_for_ledger(
    local: &LocalSettings,
    removed: Option<NodeId>,
    signals: &mut Signals,
) -> Result<bool, Failure> {
    let config = &local.partial;
    if has_ledger(&config.ledger.dir, removed) {
        return Ok(true);
    }
    let outcome = waiting::keep_trying(local, signals, move |local, listener| {
        if has_ledger(&local.partial.ledger.dir, removed) {
            return Ok(Ok(()));
        }
        match join_peers(local, listener) {
            Ok(()) => Ok(Ok(())),
            Err(JoinFailure::NotAdmitted(failure)) => Err(failure),
            // Stop trying, because each further attempt would add another member.
            Err(JoinFailure::NotStored(_, failure)) => Ok(Err(failure)),
        }
    });
    Ok(outcome.await?.transpose()?.is_some())
}

/// Completes once a peer with a leader confirms that `node` was removed. Until then the node keeps
/// running, because it may have been refused by a member that lags behind and needs its vote.
pub(crate) async fn confirmed_removal(local: &LocalSettings, node: &NodeHandle) -> NodeId {
    loop {
        // Nobody refuses the node if all members that it knows have been replaced.
        tokio::select! {
            _ = node.removed() => {}
            () = node.without_leader() => {}
        }
        let local = local.clone();
        let checked =
            spawn_blocking(move || check_may_join(&local.partial, &peers::invitation(&local)?.1));
        if matches!(checked.await, Ok(Ok(()))) {
            return node.node_id();
        }
        sleep(waiting::PAUSE_MAX).await;
    }
}

/// Trades the shared secret for an invitation, and joins with it.
fn join_peers(local: &LocalSettings, listener: &ClusterAddresses) -> Result<(), JoinFailure> {
    let config = &local.partial;
    let (line, terms) = peers::invitation(local).map_err(JoinFailure::NotAdmitted)?;
    check_may_join(config, &terms).map_err(JoinFailure::NotAdmitted)?;
    let home = NodeHome::plan(local, &terms, listener).map_err(JoinFailure::NotAdmitted)?;

    let invited = Applicant::persistent(&line, &listener.address, config);
    let applicant = Applicant { is_by_secret: true, ..invited };
    let node_id =
        join(&applicant, JoinTarget::Existing { config, file: &local.path }, |admitted| {
            let contents = home.contents(&admitted.supplies()?.files)?;
            Ok(NodeContents { admin_key: Some(AdminKeyPlace::Separate), ..contents })
        })?;
    tracing::info!(%node_id, "joined the cluster");
    Ok(())
}
