//! `POST /api/v1/staff-plans`: compares the users with a list of current staff.

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json, Payload};
use jeton_core::token::AdminRole;

use super::body::RequestBody;
use super::error_responses::StaffErrors;
use super::fields::Fields;
use crate::base::api::staff::{KEEP_MAX, STAFF_MAX, StaffList, StaffPlan};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;
use crate::people::staff;

/// The most bytes of a list: 200,000 names of the length of a mail address.
const BODY_MAX: usize = 8 << 20;

/// Plan the blocks that leave only the staff with access
///
/// This changes nothing. Unless the plan has a `refusal`, send its users to `/api/v1/blocks`. Role:
/// admin.
#[utoipa::path(
    post,
    path = "/api/v1/staff-plans",
    operation_id = "plan_staff",
    request_body = StaffList,
    responses((status = 200, description = "The plan", body = StaffPlan), StaffErrors),
)]
pub(super) async fn plan(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<Json<StaffPlan>, AdminError> {
    // Only an admin may make the node hold a body of this size.
    listener.enter(&request, AdminRole::Admin)?;
    let body = RequestBody::read(body.into_inner(), BODY_MAX).await?;
    let list = Fields::from_body(&request, &body)?.read(read)?;

    let people = listener.service.people().await?;
    Ok(Json(web::block(move || staff::plan(&people, &list)).await?))
}

pub(super) fn read(fields: &mut Fields) -> Result<StaffList, AdminError> {
    Ok(StaffList {
        staff: fields.list("staff", STAFF_MAX, "names")?,
        disabled: fields.list_or_empty("disabled", STAFF_MAX, "names")?,
        keep: fields.list_or_empty("keep", KEEP_MAX, "patterns")?,
        include_pki: fields.has("include_pki") && fields.boolean("include_pki")?,
        at_most: fields.number("at_most", 0..=1_000_000_000)?,
    })
}
