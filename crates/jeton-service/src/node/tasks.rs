//! Every background task of a node, and what it waits for.
//!
//! A task also looks again after the time in the last column, because some changes cause no event.
//! [`wake`] has the means.
//!
//! | task | does | waits for | or else |
//! |---|---|---|---|
//! | `reloading` | reloads the configuration | SIGHUP; on an ephemeral node, a change at the voters | |
//! | `answering_reloads` | does the same | a request on the local socket | |
//! | `announcing` | wakes the enforcement loops, and answers long polls | a change of access, a probe's deadline, a request for tunnels | |
//! | `enforcing` | writes the files in `[gate]`; stands in for `jeton enforce` | `announcing`, its files | 5 s |
//! | `ending_access` | revokes devices after a last day | the next last day, a change of access | 1 min |
//! | `following_blocks` | requests PKI revocations for the blocks of other nodes | a change of access | |
//! | `watching_intruders` | closes the tunnels of blocked users and of revoked devices | a list of tunnels, a change of access | 1 min |
//! | `recovering_devices` | adds the devices that the ledger has lost | a list of tunnels | |
//! | `following_members` | records whether this member has a VPN server | a change of access, `comparing` | its timer, in a cluster |
//! | `auditing_members` | logs automatic changes of the members | such a change | |
//! | `following_names` | notes until when devices had their user's name | `comparing` | |
//! | `following_remotes` | has the other addresses in the profiles probed | `comparing` | its timer |
//! | `noting_invitations` | keeps expired invitations visible | its timer | 1 h |
//! | `watching_people` | counts devices, and records who was connected | any entry, a list of tunnels, the PKI's files | 1 min; up to 10 min with many devices |
//! | `comparing` | compares the profiles with the VPN servers | their files, a reload, an expiry | 1 min; 10 s for their processes, or after an error |
//! | `surveying` | finds the problems for the metrics and the health check | a change of access, a list of tunnels, `comparing` | 1 min; 5 s for the disks |
//! | `backing_up` | updates the day's backup of the ledger | any entry, at most hourly | |
//! | `checking_links` | checks the public URL and the profiles' address | a reload, a command | 1 h; 30 s after a failure |
//! | `counting` | counts the certificates that expire soon | its timer | 1 h |
//! | `wiping` | wipes the keys of past downloads, and ended invitations | its timer, which is 1 s while it has any | 1 min |
//! | `watching_certificate` | reloads the HTTPS certificate | its two files | 10 s |
//! | `ordering` | renews that certificate by ACME | the next step of its schedule, a reload | 1 min |
//! | `watching_clients` | notes who is connected, by `gate.status` | a list of tunnels | 10 min |
//!
//! These have work only in a cluster, whose nodes exchange heartbeats anyway:
//!
//! | task | does | every |
//! |---|---|---|
//! | `renewing` | checks this node's own certificate | 2 s |
//! | `following_stalls` | asks the leader which members make no progress | 5 s |
//! | `comparing_nodes` | compares this node with the others, and takes a renewed HTTPS certificate | 10 s |
//! | `announcing_files` | sends a persistent node's digests to all members | reload |
//! | `checking_signer` | checks that an ephemeral node can have certificates signed | 1 s |
//! | `pruning` | drops the connections to former members | 10 s |
//!
//! The ledger has a maintenance task of its own.

use std::future::pending;
use std::io;
use std::time::Duration;

use jeton_access::people::connections::gate_status;
use jeton_ledger::WatchTopic;
use jeton_net::wake::{self, SLOW_RECHECK};
use tokio::time::sleep;

use super::Runner;
use super::cluster_link::ClusterLink;
use crate::node::config::ProfilesConfig;

/// How often to wipe secrets that have expired, while there are any secrets.
const WIPED_EVERY: Duration = Duration::from_secs(1);

/// Does `work` with a part of the node, and never returns. Does nothing if the node lacks that
/// part.
async fn with<T>(part: Option<T>, work: impl AsyncFnOnce(T)) {
    if let Some(part) = part {
        work(part).await;
    }
    pending::<()>().await;
}

impl Runner {
    /// Runs all tasks, and reloads each time `reload` completes. Never returns.
    pub(super) async fn run_tasks(&self, reload: impl AsyncFnMut()) -> io::Result<()> {
        let Self { config, certificate, link, ledger, service, .. } = self;
        let reloading = self.keep_reloading(reload);
        let answering_reloads = service.reloads.answer(|| self.reload());
        let tunnel_requests = service.people_sources.connections.watch_requests();
        let announcing = Box::pin(service.coordinator.announce_work(tunnel_requests));
        let enforcing = Box::pin(self.enforce());
        let ending_access = Box::pin(service.access.enforce_last_days());
        let following_blocks = Box::pin(service.access.follow_blocks());
        let watching_intruders = Box::pin(service.access.watch_intruders(&config.ledger.dir));
        let recovering_devices = Box::pin(service.access.recover_devices(&config.ledger.dir));
        let following_members = Box::pin(service.access.follow_members(&config.ledger.dir));
        let following_names = Box::pin(service.access.follow_common_names(&config.ledger.dir));
        let following_remotes = Box::pin(service.access.follow_remotes());
        let noting_invitations = Box::pin(service.keep_invitations());
        let watching_people = Box::pin(self.watch_people());
        let comparing = Box::pin(self.vpn_watch.keep(service));
        let surveying = Box::pin(service.keep_surveying());
        let counting = service.count_expiring_users();
        let backing_up = with(service.backups.get(), async |to| service.keep_backing_up(to).await);
        let wiping = self.drop_expired();
        let watching_certificate = with(certificate.clone(), async |served| served.watch().await);
        let acme = self.acme.as_ref().filter(|_| !config.cluster.is_ephemeral);
        let ordering = with(acme, async |acme| Box::pin(acme.keep()).await);
        let watching_clients = with(config.gate_status.as_ref(), async |_| {
            let is_plain = config.profiles.as_ref().is_some_and(ProfilesConfig::has_plain_names);
            let connections = &service.people_sources.connections;
            gate_status::watch(
                connections,
                is_plain,
                &service.activity,
                &**ledger,
                &config.ledger.dir,
            )
            .await;
        });
        let in_cluster =
            with(link.as_ref(), async |link| Box::pin(self.run_cluster_tasks(link)).await);
        tokio::join!(
            reloading,
            answering_reloads,
            announcing,
            enforcing,
            ending_access,
            following_blocks,
            recovering_devices,
            watching_intruders,
            following_members,
            self.audit_members(),
            following_names,
            following_remotes,
            noting_invitations,
            watching_people,
            comparing,
            surveying,
            Box::pin(service.keep_checking_links(&config.ledger.dir)),
            counting,
            backing_up,
            wiping,
            watching_certificate,
            ordering,
            watching_clients,
            in_cluster
        );
        Ok(())
    }

    async fn audit_members(&self) {
        while let Some(did) = self.ledger.next_automatic_change().await {
            self.service.access.record_own_action(None, format!("cluster: {did}"));
        }
    }

    async fn run_cluster_tasks(&self, link: &ClusterLink) {
        let is_ephemeral = self.config.cluster.is_ephemeral;
        let renewing = link.keep_fresh();
        let comparing_nodes = self.service.keep_comparing_nodes(is_ephemeral);
        let pruning = link.keep_pruning(&self.ledger);
        if is_ephemeral {
            let checking_signer = self.keep_checking_signer();
            tokio::join!(renewing, comparing_nodes, pruning, checking_signer);
        } else {
            let following_stalls = self.service.follow_stalls();
            let announcing_files = self.service.keep_announcing_files();
            tokio::join!(renewing, comparing_nodes, pruning, following_stalls, announcing_files);
        }
    }

    async fn keep_reloading(&self, mut signal: impl AsyncFnMut()) {
        let mut supplied = self.supplied.subscribe();
        // The cluster may have supplied new files while the node was catching up.
        if self.config.cluster.is_ephemeral {
            supplied.mark_changed();
        }
        loop {
            tokio::select! {
                () = signal() => {}
                _ = supplied.changed() => {}
            }
            self.reload();
        }
    }

    /// Wipes expired secrets, and frees expired cache entries, also while the node is idle.
    async fn drop_expired(&self) {
        let mut revocations = self.service.ledger.watch(WatchTopic::Access);
        loop {
            self.service.redeemer.keys.tidy_cache();
            let has_keys = self.service.redeemer.issuing.forget();
            let has_invitations = self.link.as_ref().is_some_and(|link| link.forget_invitations());
            if has_keys || has_invitations {
                sleep(WIPED_EVERY).await;
            } else {
                // A new secret lives for longer than this, unless its sponsor is revoked.
                wake::changed(&mut revocations, SLOW_RECHECK).await;
            }
        }
    }
}
