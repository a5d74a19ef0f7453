//! The one gathering step, for commands and for `jeton status`.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_api::json::revocations::{NewRevocation, RevokeBatch, RevokeToken, RevokeUser};
use jeton_api::json::servers::ServerConfirmation;
use jeton_api::json::ways_in::WayIn;
use jeton_api::names::NameHistory;
use jeton_core::profile::ProfileError;
use jeton_core::token::{ProfileKind, UserName};
use jeton_core::x509::Certificate;
use jeton_ledger::{
    DeviceRef, NodeId, PkiDevice, PkiSerial, RevocationPosition, StateFilter, TokenQuery,
};
use jeton_net::wake;
use jeton_redeem::ProfileStore;
use tokio::task::{spawn_blocking, yield_now};

use crate::access::decide::doubt::Limitation;
use crate::access::decide::facts::{AccessFacts, HeldProfile};
use crate::access::decide::files::FileEvidence;
use crate::access::decide::owners::possible_owners;
use crate::access::decide::servers::{ServerEvidence, asked_lists};
use crate::access::decide::unlisted::{self, RevokingSite};
use crate::access::state::Access;
use crate::error::ServiceError;
use crate::people::connections::ServerTunnels;
use crate::people::{People, ViewOf, ViewScope, must_be_out};

/// How often to look whether a repeated probe of the other addresses is due.
const REMOTES_RECHECK: Duration = Duration::from_mins(10);

impl Access {
    /// Builds a view of users on a thread that may block.
    pub async fn view(&self, scope: ViewScope, of: ViewOf) -> Result<People, ServiceError> {
        let sources = Arc::clone(&self.people);
        let mut people = spawn_blocking(move || sources.view(scope, &of)).await??;
        people.server_node = self.server_node();
        Ok(people)
    }

    /// Returns the view `of` some `names`, with everyone whom the resolver may return for them.
    pub async fn view_near(&self, names: &[UserName], of: ViewOf) -> Result<People, ServiceError> {
        let people = self.view(ViewScope::Everything, of.clone()).await?;
        let had_device = |person| people.history(person) == NameHistory::HadDevice;
        if names.iter().all(|name| people.user(name).is_some_and(had_device)) {
            return Ok(people);
        }
        self.view(ViewScope::Everything, of.and_near(names)).await
    }

    /// Returns a view that shows whose the tunnels in `lists` are: `people`, if that does.
    pub async fn tunnel_owners<'a>(
        &self,
        people: &'a People,
        lists: &[ServerTunnels],
    ) -> Cow<'a, People> {
        if people.has_all_users {
            return Cow::Borrowed(people);
        }
        for scope in [people.scope, ViewScope::Devices] {
            if let Ok(owners) = self.view(scope, possible_owners(lists)).await {
                return Cow::Owned(owners);
            }
        }
        // A view of devices fails only if the node is stopping.
        Cow::Borrowed(people)
    }

    pub(in crate::access) async fn machine_facts(&self) -> Result<AccessFacts, ServiceError> {
        let (machine, now) = (Arc::clone(&self.machine), self.ledger.now());
        let mut facts = spawn_blocking(move || machine.read(now)).await?;
        facts.sift_unnamed(&self.coordinator.server_runs(None));
        Ok(facts)
    }

    /// Returns `true` if a VPN server on this machine bears on verdicts, named or not.
    pub(in crate::access) async fn has_server(&self) -> Result<bool, ServiceError> {
        Ok(self.machine.has_named_server() || !self.machine_facts().await?.unnamed.is_empty())
    }

    /// Returns `true` if jeton has only exported profiles of the VPN server, and can revoke nothing.
    pub fn has_appliance(&self) -> bool {
        !self.machine.has_named_server()
            && self.profiles.with_source(|source| source.delivers_exports())
    }

    /// Returns the users whose exported profile contains the key of a revoked device. All downloads of
    /// a user share that file, so new links deliver the lost key. With `only`, it reads no other
    /// user's file.
    pub async fn users_with_lost_keys(
        &self,
        only: Option<UserName>,
    ) -> Result<BTreeSet<UserName>, ServiceError> {
        if !self.has_appliance() {
            return Ok(BTreeSet::new());
        }
        let (state, store) = (self.state(), Arc::clone(&self.profiles));
        let search = move || {
            let mut users = BTreeSet::new();
            for record in state.registry().pki_devices().filter(|it| it.revocation.is_some()) {
                let PkiDevice { serial, user, not_after } = &record.certificate;
                let is_wanted = only.as_ref().is_none_or(|only| only == user);
                // The links of a user who must be out deliver nothing.
                if is_wanted
                    && !must_be_out(&state, user)
                    && read_profile(&store, user)
                        .is_some_and(|it| it.has_certificate(*serial, *not_after))
                {
                    users.insert(user.clone());
                }
            }
            users
        };
        Ok(spawn_blocking(search).await?)
    }

    /// Returns the stand-in for the export that revoking `device` may mean, if no device lists that.
    pub async fn unlisted_loss(
        &self,
        device: &DeviceRef,
    ) -> Result<Option<DeviceRef>, ServiceError> {
        let (DeviceRef::Pki(revoked), true) = (device.clone(), self.has_appliance()) else {
            return Ok(None);
        };
        let (state, store) = (self.state(), Arc::clone(&self.profiles));
        let search = move || {
            read_profile(&store, &revoked.user)?.unlisted_loss(
                &revoked.user,
                revoked.serial,
                &state,
            )
        };
        Ok(spawn_blocking(search).await?.map(DeviceRef::Pki))
    }

    /// Reads what the servers admit, and the profiles of `users`. The nodes in `covered` speak for
    /// their own servers.
    pub(in crate::access) async fn file_evidence<'a>(
        &self,
        people: &'a People,
        users: Vec<UserName>,
        covered: &BTreeSet<NodeId>,
    ) -> Result<FileEvidence<'a>, ServiceError> {
        let mut facts = self.machine_facts().await?;
        facts.can_revoke_downloads = self.profiles.has_download_keys();
        facts.has_appliance = self.has_appliance();
        facts.add_pkis(people);
        facts.add_servers_elsewhere(self.coordinator.servers_elsewhere(), covered);

        let store = Arc::clone(&self.profiles);
        let with_profile = move |user| read_profile(&store, &user).map(|profile| (user, profile));
        let profiles = spawn_blocking(|| users.into_iter().filter_map(with_profile).collect());
        Ok(FileEvidence {
            people,
            profiles: profiles.await?,
            state: self.state(),
            facts,
            is_relayed: !covered.is_empty() && !self.machine.has_named_server(),
            clients: self.people.connections.names(),
            plain_names_until: self.last_plain_name(),
        })
    }

    /// Returns the lists of tunnels, in which a socket counts only if it has answered since `asked_at`.
    pub(in crate::access) fn lists_since(
        &self,
        asked_at: Instant,
        files: &FileEvidence<'_>,
    ) -> Vec<ServerTunnels> {
        asked_lists(self.people.connections.tunnels(Some(asked_at)), &files.facts.servers)
    }

    /// Returns what is known of the running servers, apart from those of the nodes in `covered`.
    /// Disconnections count from the position `since` on.
    pub(in crate::access) fn server_evidence(
        &self,
        files: &FileEvidence<'_>,
        (mut confirmation, since): (ServerConfirmation, Option<RevocationPosition>),
        lists: Vec<ServerTunnels>,
        covered: &BTreeSet<NodeId>,
    ) -> ServerEvidence {
        let is_own = |node: Option<NodeId>| node.is_none_or(|node| !covered.contains(&node));
        confirmation.servers.retain(|server| is_own(server.node()));
        let mut runs = self.coordinator.server_runs(since);
        runs.retain(|run| is_own(run.node));
        ServerEvidence::new(confirmation, runs, lists, &files.facts.servers)
    }

    /// Has the other addresses in the profiles probed after each change of them. Never returns.
    pub async fn follow_remotes(&self) {
        let mut settings = self.machine.watch();
        loop {
            let is_ignored =
                Limitation::ServerNotManaged.is_among(&settings.borrow_and_update().ignore);
            // If the ledger does not take the new status, the next report of a server has it.
            let _ = self.coordinator.follow_remotes(is_ignored).await;
            wake::changed(&mut settings, REMOTES_RECHECK).await;
        }
    }

    /// Returns which devices `new` should revoke and cannot, because the ledger has lost them.
    pub async fn unendable(&self, new: &NewRevocation) -> Option<String> {
        self.unlisted_way(new).await.map(|way| way.cause)
    }

    /// Returns the access that `new` may leave, because the ledger is not whole.
    pub(in crate::access) async fn unlisted_way(&self, new: &NewRevocation) -> Option<WayIn> {
        let batch = match new {
            _ if !new.ends_downloads() => return None,
            NewRevocation::Download(_) => return None,
            NewRevocation::User(RevokeUser { user, .. }) if user.is_doctor() => return None,
            NewRevocation::Token(RevokeToken { token, .. }) => Some(token.batch()),
            NewRevocation::Batch(RevokeBatch { batch, .. }) => Some(*batch),
            NewRevocation::User(_) | NewRevocation::Key(_) => None,
        };
        let (integrity, now) = (self.ledger.status().integrity, self.ledger.now());
        let site = RevokingSite {
            issues_certificates: self.profiles.serves_any_user(),
            can_revoke: self.profiles.has_download_keys() || self.machine.has_named_server(),
        };
        let way = unlisted::way(integrity, site, now)?;
        // Without a restore, a listed link may have delivered a device that is lost.
        if integrity.is_set_back() {
            return Some(way);
        }

        // A restored ledger lists only links that were minted later.
        let mut query =
            TokenQuery { batch, state: StateFilter::All, limit: 1, ..TokenQuery::default() };
        while batch.is_some() {
            let page = self.ledger.tokens(&query, now);
            if !page.tokens.is_empty() {
                return None;
            }
            let Some(next) = page.next else { break };
            query.after = Some(next);
            yield_now().await;
        }
        Some(way)
    }
}

/// Returns what all downloads of `user` have in common. This blocks.
fn read_profile(store: &ProfileStore, user: &UserName) -> Option<HeldProfile> {
    if store.serves_any_user() {
        return None;
    }

    let mut held = None;
    for kind in ProfileKind::ALL {
        let profile = match store.load(user, kind) {
            Ok(profile) => profile,
            Err(
                ProfileError::CertificateRevoked { .. } | ProfileError::CertificateExpired { .. },
            ) => {
                held.get_or_insert(HeldProfile::Withdrawn);
                continue;
            }
            Err(_) => continue,
        };
        if let Some((_, block)) = profile.text().rsplit_once("<cert>")
            && let Some(Ok(certificate)) = Certificate::parse_pem(block.as_bytes()).next()
            && let Some(serial) = PkiSerial::from_bytes(certificate.serial())
        {
            return Some(HeldProfile::Certificate {
                serial,
                not_after: certificate.not_after(),
                fingerprint: certificate.fingerprint(),
            });
        }
        held = Some(HeldProfile::Opaque);
    }
    held
}
