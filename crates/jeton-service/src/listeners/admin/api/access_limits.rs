//! `GET /api/v1/access-limits`: the blocks and last days. Unlike the list of users, this reads no
//! file but the exports of users with a revoked device, so `jeton mint` can ask each time.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::access_limits::{AccessEnd, AccessLimits};
use jeton_core::token::AdminRole;

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;

/// List the blocked users and the last days of access
///
/// Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/access-limits",
    operation_id = "list_access_limits",
    responses((status = 200, description = "The limits", body = AccessLimits), ReadErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<AccessLimits>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    Fields::none(&request)?;

    let lost_keys = listener.service.access.users_with_lost_keys(None).await?;
    let state = listener.service.ledger.copy().state;
    let blocked = state.access().blocked().iter().cloned().collect();
    let last_days = state.registry().last_days();
    let last_days = last_days.map(|(user, day)| AccessEnd {
        user: user.clone(),
        until: day.until,
        from_leaving_date: state.user_facts(user).is_last_day_from_table,
    });
    let ends_only_links = listener.service.access.has_appliance();
    Ok(Json(AccessLimits {
        blocked,
        last_days: last_days.collect(),
        lost_keys,
        ends_only_links,
        rolled_back: listener.service.ledger.status().integrity.is_rolled_back(),
        born_at: state.born_at(),
    }))
}
