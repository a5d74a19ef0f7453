//! Joins a node that keeps its ledger: an empty one, or one that its cluster has removed.

use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_ledger::NodeId;
use jeton_ledger::log::FileDisk;
use jeton_ledger::raft::{Identity, IdentityError};
use jeton_service::listeners::cluster::{JoinLine, JoiningMachine, NodeAddress};
use jeton_service::node::config::{ClusterAddresses, Config, LocalSettings};
use jeton_service::node::handle::NodeHandle;
use jeton_service::node::signals::Signals;
use jeton_service::node::startup::runtime;
use jeton_service::peers::node_files::InvitationTerms;
use tempfile::TempDir;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::home::{NodeHome, add_node_key, has_link_keys};
use super::{peers, waiting};
use crate::cluster::join::{Admitted, Applicant};
use crate::cluster::{check_keys_are_from, terms};
use crate::init::staging::hidden_in;
use crate::recovery::ledger::become_owner_above;

const LOG_TARGET: &str = "jeton::cluster::join";

const LEDGER_ACCESS: &str =
    "`ledger.dir` must be a new directory inside a directory that jeton can write to";

/// Returns `true` if `dir` contains a ledger, unless it is that of the `removed` node. A damaged ledger
/// counts, so that opening it reports the damage.
pub(crate) fn has_ledger(dir: &Path, removed: Option<NodeId>) -> bool {
    match Identity::read(dir) {
        Ok(identity) => Some(identity.node_id) != removed,
        Err(error) => !matches!(error, IdentityError::Missing(_)),
    }
}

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
            return Ok(None);
        }
        apply(local, listener).map(Some)
    });
    let Some(joined) = outcome.await? else { return Ok(false) };
    let Some((home, place, admitted)) = joined else { return Ok(true) };

    // A failure is final from here on, because each further attempt would add another member.
    if !has_link_keys(&config.keys.trusted) {
        admitted.write_keys(&config.keys.trusted)?;
    }
    home.write(&admitted.supplies()?.files)?;
    add_node_key(durable::parent(&local.path))?;
    place.fill(&admitted).await?;
    tracing::info!(target: LOG_TARGET, node_id = %admitted.node_id, "joined the cluster");
    Ok(true)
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

/// Checks everything that can be checked beforehand, and then has the cluster admit this node.
fn apply(
    local: &LocalSettings,
    listener: &ClusterAddresses,
) -> Result<(NodeHome, LedgerPlace, Admitted), Failure> {
    let config = &local.partial;
    let (line, terms) = peers::invitation(local)?;
    check_may_join(config, &terms)?;
    let home = NodeHome::plan(local, &terms, listener)?;
    let place = LedgerPlace::prepare(&config.ledger.dir)?;

    let hosts_vpn = !config.openvpn.config.is_empty() || config.openvpn.revoke_in_pki;
    let machine = terms.records_traits().then_some(JoiningMachine::Persistent { hosts_vpn });
    let applicant =
        Applicant { line: &line, address: &listener.address, wants_files: true, machine };
    Ok((home, place, applicant.apply_by_secret()?))
}

/// Gives the node of `config` a new identity in the cluster of `line`, after it was removed or has
/// lost its ledger. Its settings and keys stay.
pub(crate) fn join_again(
    config: &Config,
    line: &JoinLine,
    address: &NodeAddress,
) -> Result<NodeId, Failure> {
    check_may_join(config, &terms(line)?)?;
    config.file.as_deref().map(durable::parent).map(add_node_key).transpose()?;
    become_owner_above(&config.ledger.dir)?;
    let place = LedgerPlace::prepare(&config.ledger.dir)?;
    let admitted = Applicant { line, address, wants_files: false, machine: None }.apply()?;
    runtime()?.block_on(place.fill(&admitted))?;
    Ok(admitted.node_id)
}

/// Rejects a node whose ledger or keys are from another cluster, and one that is still a member.
fn check_may_join(config: &Config, terms: &InvitationTerms) -> Result<(), Failure> {
    let dir = &config.ledger.dir;
    if !has_ledger(dir, None) {
        let has_keys = has_link_keys(&config.keys.trusted);
        return if has_keys { check_keys_are_from(config, terms) } else { Ok(()) };
    }

    let (why, hint) = match (Identity::read(dir), &terms.cluster) {
        (Err(_), _) => ("it cannot be read", "`jeton config check` says why"),
        (_, None) => {
            ("an older jeton cannot say whether this node was removed", "upgrade the cluster")
        }
        (Ok(own), Some(cluster)) if own.ledger_id != cluster.ledger_id => {
            ("it is not the ledger of that cluster", "name a new directory, or move this one away")
        }
        (Ok(own), Some(cluster)) if cluster.members.contains(&own.node_id) => {
            ("this node is still a member", "start it, or first remove it from the cluster")
        }
        (Ok(_), Some(_)) => return Ok(()),
    };
    let error = format!("{} already exists, and {why}", dir.display());
    Err(Failure::say(error, format!("nothing was changed; {hint}")))
}

/// The place of a new member's ledger. A former ledger stays there until the new one is complete.
struct LedgerPlace {
    dir: PathBuf,
    staged: TempDir,
    /// The lock of the former ledger, which keeps a service from opening it.
    former: Option<FileDisk>,
}

impl LedgerPlace {
    fn prepare(dir: &Path) -> Result<Self, Failure> {
        let unusable = Failure::cannot("create a ledger in", dir, LEDGER_ACCESS);
        let mut former = has_ledger(dir, None).then(|| FileDisk::new(dir.join("log")));
        if let Some(log) = &mut former {
            if !log.try_lock_shared().map_err(&unusable)? {
                let error = format!("jeton is still using {}", dir.display());
                return Err(Failure::say(error, "stop the service, and run this again"));
            }
        } else if dir.exists() {
            // This fails if the directory contains anything.
            fs::remove_dir(dir).map_err(&unusable)?;
        }
        durable::create_dirs(durable::parent(dir), 0o700).map_err(&unusable)?;
        Ok(Self { dir: dir.to_owned(), staged: hidden_in(durable::parent(dir))?, former })
    }

    async fn fill(self, admitted: &Admitted) -> Result<(), Failure> {
        let new = self.staged.path().join("ledger");
        admitted.write_ledger(&new).await?;
        self.move_in(&new).map_err(Failure::cannot("create", &self.dir, LEDGER_ACCESS))
    }

    /// Moves the `new` ledger into place, and keeps the last former one as `DIR.removed`.
    fn move_in(&self, new: &Path) -> io::Result<()> {
        if self.former.is_some() {
            let kept = durable::with_suffix(&self.dir, ".removed");
            if kept.exists() {
                fs::remove_dir_all(&kept)?;
            }
            durable::rename(&self.dir, &kept)?;
        }
        durable::rename(new, &self.dir)
    }
}
