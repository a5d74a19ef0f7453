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
use crate::service::health::links::LinkInquiry;
use crate::service::{ServiceError, SurveyFor};

/// Show the service, its VPN servers, its users and all problems
///
/// Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/overview",
    operation_id = "show_overview",
    params(("alerts" = Option<bool>, Query, description = "Answer as for `jeton status --mail`: with the last results of the checks of addresses and management sockets, so that a VPN server logs nothing, and without `job-overdue` for the alerts.")),
    responses((status = 200, description = "The overview", body = Overview), ReadErrors),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<Overview>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    let is_for_alerts = Fields::from_query(&request)?.read(|fields| fields.flag("alerts"))?;
    let service = &listener.service;
    let asker = if is_for_alerts { SurveyFor::Alerts } else { SurveyFor::Administrator };
    if !is_for_alerts {
        let links = service.links.refresh(LinkInquiry::Status);
        tokio::join!(links, service.coordinator.recheck_remotes());
        service.people_sources.connections.refresh().await;
    }
    let people = match service.people().await {
        // The finding `profiles-unreadable` reports this error.
        Err(ServiceError::Profiles(_)) => service.people_within(ViewScope::Devices).await?,
        result => result?,
    };
    Ok(Json(service.overview(&people, asker).await))
}
