//! `GET /api/v1/notice`: the one problem that everyday commands mention.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::notice::ServiceNotice;
use jeton_core::token::AdminRole;

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::{AdminError, AdminListener};

/// Show the most urgent problem
///
/// Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/notice",
    operation_id = "show_notice",
    responses((status = 200, description = "The notice", body = ServiceNotice), ReadErrors),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<ServiceNotice>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    Fields::none(&request)?;
    Ok(Json(listener.service.notice().await))
}
