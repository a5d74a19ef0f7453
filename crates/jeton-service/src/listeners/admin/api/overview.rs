//! `GET /api/v1/overview`: what `jeton status` shows.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::people::ViewScope;
use jeton_api::json::people::Overview;
use jeton_core::token::AdminRole;

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;
use crate::service::ServiceError;
use crate::service::health::links::LinkInquiry;

/// Show the service, its VPN servers, its users and all problems
///
/// Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/overview",
    operation_id = "show_overview",
    responses((status = 200, description = "The overview", body = Overview), ReadErrors),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<Overview>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    Fields::none(&request)?;
    let links = listener.service.links.refresh(LinkInquiry::Status);
    tokio::join!(links, listener.service.coordinator.recheck_remotes());
    let people = match listener.service.people_live().await {
        // The finding `profiles-unreadable` reports this error.
        Err(ServiceError::Profiles(_)) => {
            listener.service.people_within(ViewScope::Devices).await?
        }
        result => result?,
    };
    Ok(Json(listener.service.overview(&people).await))
}
