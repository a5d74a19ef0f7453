//! `GET /api/v1/status`: the state of this node and its ledger.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::node::StatusReport;

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::{AdminError, AdminListener};
use crate::service::health::links::LinkInquiry;

/// Show the state of this node and its ledger
///
/// A node that is cut off from the others also answers. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/status",
    operation_id = "status",
    responses((status = 200, description = "The state", body = StatusReport), ReadErrors),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<StatusReport>, AdminError> {
    listener.enter_to_look(&request)?;
    Fields::none(&request)?;
    // Do not report a problem that the administrator has just fixed.
    if !listener.service.links.problems().is_empty() {
        listener.service.links.refresh(LinkInquiry::InPassing).await;
    }
    Ok(Json(listener.service.status()))
}
