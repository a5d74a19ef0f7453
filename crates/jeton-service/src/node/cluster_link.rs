//! The part of a node that communicates with other nodes: the cluster listener, the outgoing
//! connections, and the node certificate.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::url::PublicUrl;
use jeton_ledger::raft::{Identity, JOINED, Options, RaftLedger};
use jeton_ledger::{Ledger as _, MemberRole, Membership as _, NodeId, Unready};
use jeton_net::acme::Acme;
use jeton_net::peers::calls::NodeCalls;
use jeton_net::peers::node_files::{InvitationSecrets, is_own_key};
use jeton_redeem::KeyStore;
use jeton_redeem::issuing::IssuingPeers;
use rustls::ServerConfig;
use zeroize::Zeroizing;

use super::inviting::{GreetedMember, InvitingNode};
use crate::listeners::admin::{Inviter, NoInvitation, Operator};
use crate::listeners::cluster::{
    Authority, AuthorityError, ClusterListener, Greeter, Invites, Issuers, NodeAddress,
    NodeCertificate, OtherNodes, PeerNetwork, SharedSecrets, Sponsor, TrustedKeyFile,
};
use crate::node::config::{ClusterConfig, Config};
use crate::service::Service;

/// How much longer than a failover a leader that stops waits for the transfer of its leadership.
const TRANSFER_MARGIN: Duration = Duration::from_secs(1);

/// How often the connections to former members are dropped.
const PRUNED_EVERY: Duration = Duration::from_secs(10);

/// What a node needs to be a member of a cluster. A single node has none.
#[derive(Debug)]
pub(super) struct ClusterLink {
    identity: Identity,
    address: NodeAddress,
    certificate: Arc<NodeCertificate>,
    tls: ServerConfig,
    peers: Arc<PeerNetwork>,
    invites: Arc<Invites>,
    /// Whether the authority was just created and is in memory only.
    is_new: bool,
    secret_file: Option<PathBuf>,
    is_ephemeral: bool,
}

impl ClusterLink {
    /// Reads the cluster's certificate authority, or creates one for a single node, and issues this
    /// node's certificate. Writes nothing yet.
    pub(super) fn open(config: &Config, identity: Identity) -> Result<Option<Self>, Failure> {
        let Some(listener) = &config.cluster.listener else {
            return Ok(None);
        };
        config.cluster.secret_file.as_deref().map(SharedSecrets::read).transpose()?;
        let now = SystemClock.now();
        let known = Authority::read(&config.ledger.dir, identity.ledger_id)?;
        let is_new = known.is_none();
        let authority = known.map_or_else(|| Authority::make(identity.ledger_id, now), Ok)?;
        let certificate = NodeCertificate::issue(Arc::new(authority), identity.node_id, now)?;
        let certificate = Arc::new(certificate);
        let tls = certificate.server_config().map_err(|error| Failure::bug(&error))?;
        let peers = PeerNetwork::new(&certificate).map_err(|error| Failure::bug(&error))?;
        Ok(Some(Self {
            identity,
            address: listener.address.clone(),
            certificate,
            tls,
            peers: Arc::new(peers),
            invites: Arc::default(),
            is_new,
            secret_file: config.cluster.secret_file.clone(),
            is_ephemeral: config.cluster.is_ephemeral,
        }))
    }

    /// Writes a new authority to disk. Call this after [`check_members`]: other members would have
    /// another authority.
    pub(super) fn persist(&self, config: &Config) -> Result<(), Failure> {
        if !self.is_new {
            return Ok(());
        }
        let authority = self.certificate.authority();
        authority.write(&config.ledger.dir)?;
        tracing::info!(
            fingerprint = %authority.fingerprint(), "cluster CA created"
        );
        Ok(())
    }

    pub(super) const fn address(&self) -> &NodeAddress {
        &self.address
    }

    /// Renews the node certificate while the future is polled.
    pub(super) async fn keep_fresh(&self) {
        self.certificate.keep_fresh(&SystemClock).await;
    }

    /// Drops the connections to former members while the future is polled.
    pub(super) async fn keep_pruning(&self, ledger: &RaftLedger) {
        loop {
            tokio::time::sleep(PRUNED_EVERY).await;
            self.peers.keep_only(&ledger.members_known_here().members);
        }
    }

    fn inviting_node(&self) -> InvitingNode {
        InvitingNode {
            invites: Arc::clone(&self.invites),
            address: self.address.clone(),
            fingerprint: self.certificate.authority().fingerprint(),
        }
    }

    /// Wipes the secrets in invitations that are no longer valid. Returns `true` if others are left.
    pub(super) fn forget_invitations(&self) -> bool {
        self.invites.forget_ended()
    }

    /// Returns the TLS configuration of the cluster listener.
    pub(super) fn tls(&self) -> ServerConfig {
        self.tls.clone()
    }

    /// Returns what the cluster listener serves.
    pub(super) fn listener(
        &self,
        ledger: &Arc<RaftLedger>,
        service: &Arc<Service>,
        acme: Option<Arc<Acme>>,
        public_url: &PublicUrl,
    ) -> Arc<ClusterListener> {
        let keys = Arc::clone(&service.redeemer.keys);
        let own = Arc::clone(service);
        let node = Arc::new(GreetedMember {
            ledger_id: self.identity.ledger_id,
            is_ephemeral: self.is_ephemeral,
            inviting: self.inviting_node(),
            service: Arc::clone(service),
        });
        Arc::new(ClusterListener {
            greeter: self.secret_file.clone().map(|secret_file| Greeter { secret_file, node }),
            identity: self.identity,
            receiver: Arc::clone(ledger) as _,
            membership: Arc::clone(ledger) as _,
            issuing: Arc::clone(&service.redeemer) as _,
            acme,
            sign_in: Some(Arc::clone(&service.sign_in)),
            answers: Some(Arc::clone(service) as _),
            invites: Arc::clone(&self.invites),
            authority: Arc::clone(self.certificate.authority()),
            public_url: public_url.to_string(),
            trusted: Box::new(move || trusted(&keys)),
            files: Box::new(move || Arc::new(own.shared_files())),
        })
    }

    /// Returns this node's id, and the nodes with which it shares the certificate of the links.
    pub(super) fn acme_nodes(&self, ledger: &Arc<RaftLedger>) -> (NodeId, Arc<dyn NodeCalls>) {
        (self.identity.node_id, self.other_nodes(ledger))
    }

    pub(super) fn other_nodes(&self, ledger: &Arc<RaftLedger>) -> Arc<OtherNodes> {
        let network = Arc::clone(&self.peers);
        let own = self.identity.node_id;
        Arc::new(OtherNodes { network, own, membership: Arc::clone(ledger) as _ })
    }

    /// Returns the other nodes, one of which may have the key of a certificate authority.
    pub(super) fn issuers(&self, ledger: &Arc<RaftLedger>) -> Arc<dyn IssuingPeers> {
        let peers = Arc::clone(&self.peers);
        let own = self.identity.node_id;
        Arc::new(Issuers::new(peers, own, Arc::clone(ledger) as _))
    }
}

/// Returns the options for the ledger of a node that has `link`, or none.
pub(super) fn options(config: &ClusterConfig, link: Option<&ClusterLink>) -> Options {
    let ClusterConfig { max_staleness, election_timeout, voters, .. } = *config;
    match link {
        Some(link) => Options {
            transport: Arc::clone(&link.peers) as _,
            address: Some(link.address.to_string()),
            max_staleness,
            election_timeout,
            voters,
        },
        None => Options { max_staleness, ..Options::default() },
    }
}

/// Rejects an opened ledger that has other members if the node cannot take part in its cluster.
pub(super) fn check_members(
    ledger: &RaftLedger,
    dir: &Path,
    link: Option<&ClusterLink>,
) -> Result<(), Failure> {
    // A node that is still joining knows no members yet.
    let is_alone = is_alone(ledger) && !dir.join(JOINED).exists();
    match link {
        None if !is_alone => Err(no_listener()),
        Some(link) if link.is_new && !is_alone => Err(no_authority()),
        Some(_) | None => Ok(()),
    }
}

/// Returns `true` if no other node shares the ledger, as far as this one knows.
fn is_alone(ledger: &RaftLedger) -> bool {
    ledger.members_known_here().members.len() <= 1
}

/// Transfers the leadership before this node stops, if it leads other voters. The cluster listener must
/// still be open.
pub(super) async fn transfer_leadership(ledger: &RaftLedger) {
    let status = ledger.status();
    let has_stopped = matches!(status.ready, Err(Unready::Log(_) | Unready::Stopped(_)));
    let members = ledger.members_known_here().members;
    let voters = members.iter().filter(|member| member.role == MemberRole::Voter).count();
    if has_stopped || status.leader != Some(status.node_id) || voters <= 1 {
        return;
    }
    let within = ledger.failover_time() + TRANSFER_MARGIN;
    match tokio::time::timeout(within, ledger.transfer_leader(None)).await {
        Ok(Ok(())) => tracing::info!("leadership transferred"),
        Ok(Err(error)) => tracing::warn!(
            %error, "cannot transfer the leadership"
        ),
        Err(_) => tracing::warn!("the leadership was not transferred in time"),
    }
}

impl Inviter for ClusterLink {
    fn invite(
        &self,
        by: Operator,
        enclosures: InvitationSecrets,
    ) -> Result<(Zeroizing<String>, u64), NoInvitation> {
        let line = self.inviting_node().invite(Box::new(by), enclosures)?;
        Ok((line.to_text(), Invites::LIFETIME.as_secs()))
    }
}

impl Sponsor for Operator {
    fn is_revoked(&self) -> bool {
        !self.is_trusted()
    }

    fn joined(&self, node_id: NodeId, address: &NodeAddress) {
        self.did(format!("admitted node {node_id} at {address} by an invitation"));
    }
}

/// Returns the keys that a new node is to trust.
fn trusted(keys: &KeyStore) -> Vec<TrustedKeyFile> {
    let keys = keys.keyring();
    let file = |key: &jeton_core::token::TrustedKey| TrustedKeyFile {
        purpose: key.purpose.as_str().to_owned(),
        pem: keyring::encode_public(&key.key),
    };
    keys.iter().filter(|(path, _)| !is_own_key(path)).map(|(_, key)| file(key)).collect()
}

/// The hint for a missing or damaged authority.
const COPY_AUTHORITY: &str = "copy the directory `cluster`, and nothing else, from the ledger \
     directory of another member";

impl From<AuthorityError> for Failure {
    fn from(error: AuthorityError) -> Self {
        let hint = match error {
            AuthorityError::Exposed(_) => {
                "anyone who has read it can impersonate any node; if that is ruled out: chmod -R go= \
                 on that directory"
            }
            AuthorityError::Damaged => COPY_AUTHORITY,
            AuthorityError::Io { .. } | AuthorityError::Make(_) => {
                "check that the disk is not full and that this user may write to the directory"
            }
        };
        Self::new(&error, hint)
    }
}

fn no_listener() -> Failure {
    Failure::say(
        "other nodes share this ledger, but cluster.listen is off",
        "set `listen` and `address` in [cluster]; other nodes connect to that address",
    )
}

fn no_authority() -> Failure {
    Failure::say("other nodes share this ledger, but their CA is missing here", COPY_AUTHORITY)
}
