//! Shows an invited node what it will get, and adds it to the members.

use std::sync::Arc;

use futures_util::future::OptionFuture;
use hyper::StatusCode;
use jeton_ledger::raft::MESSAGE_FORMATS;
use jeton_ledger::{Membership, MembershipError};
use jeton_net::connection_limit::Slot;
use jeton_net::peers::answers::NodeAnswers;
use jeton_net::peers::node_files::{FileContents, FileSources, InvitationTerms};
use serde::de::DeserializeOwned;

use super::address::NodeAddress;
use super::invite::{Invites, OpenInvite, Secret};
use super::welcome::{JoinRefusal, JoinRequest, NodeSupplies, TermsRequest};

/// What to do about a request that cannot be parsed.
const SAME_VERSION: &str = "bring both nodes to the same version of jeton";

/// The response to a node that is not admitted.
pub(super) type Rejection = (StatusCode, JoinRefusal);

/// What the inviting node needs to answer an invited one.
pub(super) struct Admission<'a> {
    pub(super) invites: &'a Invites,
    pub(super) membership: &'a dyn Membership,
    pub(super) files: Arc<FileSources>,
    pub(super) service: Option<&'a dyn NodeAnswers>,
}

impl Admission<'_> {
    /// Returns the terms of an open invitation, which stays open.
    pub(super) fn terms(&self, body: &[u8], slot: &Slot) -> Result<InvitationTerms, Rejection> {
        let TermsRequest { secret } = parse(body)?;
        let invite = self.take_invitation(&secret, slot)?;
        let offer = self.offer(&invite);
        self.invites.give_back(invite);
        Ok(offer?.0)
    }

    /// Adds the node to the members if it knows the secret of an open invitation. Returns the files
    /// and the secrets of the invitation, if the node wants them.
    pub(super) async fn admit(
        &self,
        body: &[u8],
        slot: &Slot,
    ) -> Result<Option<NodeSupplies>, Rejection> {
        let request: JoinRequest = parse(body)?;
        let invite = self.take_invitation(&request.secret, slot)?;
        let prepared = address_of(&request).and_then(|address| {
            let offer = request.wants_files.then(|| self.offer(&invite)).transpose()?;
            Ok((address, offer.map(|(_, files)| files)))
        });
        let (address, files) = match prepared {
            Ok(prepared) => prepared,
            Err(rejection) => {
                self.invites.give_back(invite);
                return Err(rejection);
            }
        };

        let traits = request.traits();
        let voters = self.service.filter(|_| traits.is_ephemeral).map(NodeAnswers::voter_files);
        let voters = OptionFuture::from(voters).await;

        // Adding a member again succeeds. The caller would get the key, and no list would show it.
        let members = self.membership.members().await.members;
        let added = if members.iter().any(|member| member.node_id == request.node_id) {
            Err(MembershipError::IsMember(request.node_id))
        } else {
            self.membership.admit(request.node_id, address.to_string(), traits).await
        };
        if let Err(error) = added {
            let is_unknown = matches!(error, MembershipError::OutcomeUnknown(_));
            let hint = if is_unknown {
                "if `jeton cluster status` lists a node that was never started, remove it; then \
                 create a new invitation"
            } else {
                self.invites.give_back(invite);
                "the invitation is still valid; check `jeton cluster status` and try again"
            };
            return Err(reject(StatusCode::CONFLICT, &error.to_string(), hint));
        }

        let JoinRequest { node_id, version, .. } = request;
        tracing::info!(%node_id, %address, version, "a node joined");
        invite.sponsor.joined(node_id, &address);
        Ok(files.map(|files| NodeSupplies { files, enclosures: invite.enclosures, voters }))
    }

    fn take_invitation(&self, secret: &str, slot: &Slot) -> Result<OpenInvite, Rejection> {
        let secret = secret.parse::<Secret>().ok();
        let Some(invite) = secret.and_then(|secret| self.invites.take(&secret)) else {
            // Nothing from the request is logged: the caller is not authenticated.
            // Below the default level, because anyone can cause it. The caller learns the reason.
            tracing::debug!("rejected a request to join without a valid invitation");
            return Err(reject(
                StatusCode::FORBIDDEN,
                "the invitation has been used, has expired, is revoked, or is not from this node",
                "create a new one with `jeton cluster invite`. It is valid once, for 15 minutes, \
                 while the inviting node runs",
            ));
        };
        // An invited node is not evicted for an unauthenticated one.
        slot.release();
        Ok(invite)
    }

    fn offer(&self, invite: &OpenInvite) -> Result<(InvitationTerms, FileContents), Rejection> {
        let offer = self.files.for_new_node(&invite.enclosures);
        offer.map_err(|failure| reject(StatusCode::CONFLICT, failure.reason(), failure.hint()))
    }
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Rejection> {
    serde_json::from_slice(body).map_err(|_| {
        reject(StatusCode::BAD_REQUEST, "the request to join cannot be parsed", SAME_VERSION)
    })
}

/// Returns the address of the new node, if its message format is the one used here.
fn address_of(request: &JoinRequest) -> Result<NodeAddress, Rejection> {
    let Ok(address) = request.address.parse() else {
        let error = "the request to join has no valid address";
        return Err(reject(StatusCode::BAD_REQUEST, error, SAME_VERSION));
    };
    if !MESSAGE_FORMATS.contains(&request.format) {
        let error = format!(
            "the new node has jeton {}, which is incompatible with this cluster",
            request.version.replace(char::is_control, " ")
        );
        let hint = concat!(
            "install jeton ",
            env!("CARGO_PKG_VERSION"),
            " there, as here. The invitation is still valid"
        );
        return Err(reject(StatusCode::CONFLICT, &error, hint));
    }
    Ok(address)
}

fn reject(status: StatusCode, error: &str, hint: &str) -> Rejection {
    (status, JoinRefusal { error: error.to_owned(), hint: hint.to_owned() })
}
