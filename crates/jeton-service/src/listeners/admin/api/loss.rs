//! `POST /api/v1/loss`: acknowledges what the ledger has lost.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::node::{AcknowledgedLoss, NewLossAcknowledgment};
use jeton_core::token::AdminRole;
use jeton_ledger::AccessChange;

use super::body::RequestBody;
use super::error_responses::BodyErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};

/// Acknowledge what the ledger has lost
///
/// This clears the error `ledger-set-back`. Revocations no longer report certificates that they
/// cannot revoke, and new accounts can sign in again. It fails while the ledger is rolled back, which
/// only a restore repairs. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/loss",
    operation_id = "acknowledge_loss",
    request_body = NewLossAcknowledgment,
    responses((status = 200, description = "What is cleared", body = AcknowledgedLoss), BodyErrors),
)]
pub(super) async fn acknowledge(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<AcknowledgedLoss>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    Fields::from_body(&request, &body)?.finish()?;
    let state = listener.service.ledger.copy().state;
    let set_back = listener.service.ledger.status().integrity.is_set_back();
    let restored = state.access().loss().gap.is_some() || state.registry().may_lack_bindings();
    let clear = |node: Changeable| async move {
        node.ledger.change_access(AccessChange::AcknowledgeLoss).await
    };
    listener.change(operator, "acknowledged what the ledger has lost".to_owned(), clear).await?;
    Ok(Json(AcknowledgedLoss { set_back, restored }))
}
