//! Opens invitations, for operators and for nodes that know the shared secret.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::os::random;
use jeton_ledger::NodeId;
use jeton_net::peers::node_files::InvitationSecrets;
use tokio::time::Instant;

use crate::listeners::admin::NoInvitation;
use crate::listeners::cluster::{
    AuthorityFingerprint, GreetedNode, Invites, JoinLine, NodeAddress, PeerState, Secret, Sponsor,
};
use crate::service::Service;

/// How long an invitation for the shared secret is valid. Its holder uses it at once, and the unused
/// ones of misconfigured nodes must not pile up to the limit.
const SECRET_INVITATION_TIME: Duration = Duration::from_secs(10);

/// The open invitations of this node, and what their join lines say about it.
#[derive(Debug)]
pub(super) struct InvitingNode {
    pub(super) invites: Arc<Invites>,
    pub(super) address: NodeAddress,
    pub(super) fingerprint: AuthorityFingerprint,
}

impl InvitingNode {
    pub(super) fn invite(
        &self,
        sponsor: Box<dyn Sponsor>,
        enclosures: InvitationSecrets,
    ) -> Result<JoinLine, NoInvitation> {
        let secret = Secret::new(random::bytes()?);
        self.invites.open(&secret, sponsor, enclosures).map_err(|_| NoInvitation::TooMany)?;
        Ok(JoinLine { address: self.address.clone(), fingerprint: self.fingerprint, secret })
    }
}

/// A running member, as a node with the shared secret sees it.
#[derive(Debug)]
pub(super) struct GreetedMember {
    pub(super) ledger_id: [u8; 16],
    pub(super) is_ephemeral: bool,
    pub(super) inviting: InvitingNode,
    pub(super) service: Arc<Service>,
}

impl GreetedNode for GreetedMember {
    fn state(&self) -> PeerState {
        let members = self.service.cluster.members_known_here().members;
        let leader = members.into_iter().find(|member| member.is_leader);
        PeerState {
            ledger_id: Some(self.ledger_id),
            leader: leader.map(|leader| leader.address),
            is_ephemeral: self.is_ephemeral,
        }
    }

    fn invite(&self) -> Option<JoinLine> {
        // An ephemeral node has no admin keys to pass on, so the caller turns to its leader.
        if self.is_ephemeral {
            return None;
        }
        let until = Instant::now() + SECRET_INVITATION_TIME;
        let sponsor = SecretSponsor { until, service: Arc::clone(&self.service) };
        self.inviting.invite(Box::new(sponsor), InvitationSecrets::default()).ok()
    }
}

#[derive(Debug)]
struct SecretSponsor {
    until: Instant,
    service: Arc<Service>,
}

impl Sponsor for SecretSponsor {
    fn is_revoked(&self) -> bool {
        self.until <= Instant::now()
    }

    fn joined(&self, node_id: NodeId, address: &NodeAddress) {
        let did = format!("admitted node {node_id} at {address} by the shared secret");
        self.service.access.record_own_action(None, did);
    }
}
