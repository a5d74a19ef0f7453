//! Adds a learner, as the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use openraft::errors::{ClientWriteError, RaftError};
use openraft::{ChangeMembers, Precondition};

use super::{Changes, not_changed, unavailable};
use crate::raft::peers::{PeerAddress, Request};
use crate::raft::types::Member;
use crate::{ChangeUnavailable, Command, MemberTraits, MembershipError, NodeId};

/// How long a member gets to show that it still runs at the address of a new node.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// How long the traits of a new node may take to be committed.
const RECORD_WITHIN: Duration = Duration::from_secs(5);

impl Changes {
    /// Records the `traits` of a new node, if there are any, and then adds it.
    pub(super) async fn add_learner(
        &self,
        id: NodeId,
        address: String,
        traits: Option<MemberTraits>,
    ) -> Result<(), MembershipError> {
        match self.view.members().get(&id) {
            Some(known) if known.address == address => return self.confirm().await,
            Some(_) => return Err(MembershipError::IsMember(id)),
            // What its directory remembers is not known.
            None if self.was_member(id) => return Err(MembershipError::WasMember(id)),
            None => {}
        }
        self.check_may_grow()?;
        self.check_address(&address).await?;
        self.record_address().await?;

        // A change of the members by another leader in between would drop the record.
        let last_membership_log_id = self.view.metrics(|it| *it.membership_config.log_id());
        let unchanged =
            traits.map(|_| Precondition::LastMembershipLogId { last_membership_log_id });
        if let Some(traits) = traits {
            let record = Command::Admit { node: id, traits };
            if !self.forwarder.commit_as_leader(record, RECORD_WITHIN).await {
                return Err(unavailable(ChangeUnavailable::NoLeader));
            }
        }
        let learner = ChangeMembers::AddNodes(BTreeMap::from([(id, Member { address })]));
        match self.raft.change_membership_if(learner, true, unchanged).await {
            Ok(_) => Ok(()),
            Err(RaftError::APIError(ClientWriteError::PreconditionFailed(_))) => {
                Err(MembershipError::InProgress)
            }
            Err(error) => Err(not_changed(error)),
        }
    }

    fn was_member(&self, id: NodeId) -> bool {
        self.peers.incarnations.peer(id).is_some()
            || self.peers.applied.show(|state| state.nodes().has_departed(id))
    }

    /// Rejects an address at which a member answers. A new node may have that of a lost one: each
    /// connection checks the node's id.
    async fn check_address(&self, address: &str) -> Result<(), MembershipError> {
        for (node_id, member) in self.view.members() {
            let holder = PeerAddress { node_id, address: member.address };
            if holder.address == address && (node_id == self.own() || self.runs(&holder).await) {
                return Err(MembershipError::AddressTaken(node_id, holder.address));
            }
        }
        Ok(())
    }

    /// Returns `true` if a member answers now. It may have crashed since its last heartbeat.
    async fn runs(&self, member: &PeerAddress) -> bool {
        self.view.answers(member.node_id)
            && self.peers.ask(member, &Request::Members, ANSWER_WITHIN).await.is_ok()
    }
}
