//! `GET /api/v1/activity`: recent downloads, refusals and changes by operators.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::activity::{EventFilter, EventLine};
use jeton_api::json::activity::EventName;
use jeton_core::token::{AdminRole, UserName};
use serde::Serialize;
use utoipa::ToSchema;

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::{AdminError, AdminListener};

/// Recent events.
#[derive(Serialize, ToSchema)]
pub(super) struct ActivityList {
    /// Newest first.
    events: Vec<EventLine>,
}

/// List recent events on this machine
///
/// After a restart, the list begins with the events of the audit log. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/activity",
    operation_id = "list_activity",
    params(
        ("limit" = Option<u32>, Query, description = "At most this many; the default is 100.",
            minimum = 1, maximum = 1000),
        ("user" = Option<UserName>, Query,
            description = "Only events about this user, or by an operator of this name."),
        ("event" = Option<EventName>, Query, description = "Only those of this type."),
    ),
    responses((status = 200, description = "The events", body = ActivityList), ReadErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<ActivityList>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Viewer)?;
    let (limit, filter) = Fields::from_query(&request)?.read(read)?;
    let events = listener.recent_events(operator.holder().role, limit, &filter);
    Ok(Json(ActivityList { events: events.iter().map(EventLine::of).collect() }))
}

fn read(fields: &mut Fields) -> Result<(usize, EventFilter), AdminError> {
    let limit = fields.limit()?;
    let user = fields.optional("user")?;
    let event = fields.one_of("event", &EventName::ALL, EventName::as_str)?;
    Ok((limit, EventFilter { user, event }))
}
