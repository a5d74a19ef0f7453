//! `POST /api/v1/cluster/invites`: invites one more node.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::cluster::{Invite, NewInvite};
use jeton_core::token::AdminRole;
use jeton_net::peers::node_files::InvitationSecrets;

use super::body::RequestBody;
use super::error_responses::ChangeErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};

/// Invite one more node
///
/// The line can be used once, within 15 minutes, while this node is running. The node that uses it
/// becomes a learner and holds the key of the cluster. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/cluster/invites",
    operation_id = "invite",
    request_body = NewInvite,
    responses((status = 200, description = "The invitation", body = Invite), ChangeErrors),
)]
pub(super) async fn invite(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<Invite>, AdminError> {
    let operator = listener.enter_with_token(&request, AdminRole::Admin)?;
    Fields::from_body(&request, &body)?.finish()?;
    listener.service.ledger.status().integrity.check_not_rolled_back()?;
    let by = operator.clone();
    let invite = |node: Changeable| async move {
        let inviter = node.inviter.ok_or(AdminError::NoClusterListener)?;
        inviter.invite(by, InvitationSecrets::default()).map_err(AdminError::from)
    };
    let (line, seconds) = listener.change(operator, "invited a node".to_owned(), invite).await?;
    Ok(Json(Invite { line, expires_at: listener.service.now().plus(seconds) }))
}
