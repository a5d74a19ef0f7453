//! `POST /api/v1/staff-tables` reads a table of the staff, and `POST /api/v1/staff-plans` compares
//! the users with its names.

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json, Payload};
use jeton_core::token::{AdminRole, UnixSeconds};

use super::body::RequestBody;
use super::error_responses::StaffErrors;
use super::fields::Fields;
use crate::api::staff::{
    ANSWERS_MAX, KEEP_MAX, LIST_LEN_MAX, NewStaffTable, STAFF_MAX, StaffList, StaffPlan, StaffTable,
};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;
use crate::people::staff;
use crate::tables::TableOptions;
use crate::tables::staff_table::{self, StaffColumns};

/// Plan a sync with a staff list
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
    let body = RequestBody::read(body.into_inner(), LIST_LEN_MAX).await?;
    let list = Fields::from_body(&request, &body)?.read(read)?;

    let people = listener.service.people().await?;
    let mut plan = web::block(move || staff::plan(&people, &list)).await?;
    plan.unfinished = listener.service.access.unfinished(plan.unfinished).await?;
    Ok(Json(plan))
}

/// Parse a staff list
///
/// This changes nothing. Unless the result has a `refusal`, send its `staff`, `disabled` and
/// `addresses` to `/api/v1/staff-plans`. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/staff-tables",
    operation_id = "read_staff_table",
    request_body = NewStaffTable,
    responses((status = 200, description = "The accounts", body = StaffTable), StaffErrors),
)]
pub(super) async fn table(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<Json<StaffTable>, AdminError> {
    listener.enter(&request, AdminRole::Admin)?;
    let body = RequestBody::read(body.into_inner(), LIST_LEN_MAX).await?;
    let new = Fields::from_body(&request, &body)?.read(read_table)?;

    let now = listener.service.now();
    Ok(Json(web::block(move || accounts(new, now)).await?))
}

fn accounts(new: NewStaffTable, now: UnixSeconds) -> StaffTable {
    let staff_columns = StaffColumns {
        status: new.status_column,
        active: new.active,
        leaving: new.leaving,
        leaving_dates: new
            .leaving_date_column
            .into_iter()
            .chain(new.leaving_date_columns)
            .collect(),
        ignored: new.ignore_columns,
        includes_disabled: false,
    };
    let options = TableOptions {
        user_column: new.user_column,
        has_no_header: new.no_header,
        drops_domain: new.drop_domain,
        staff_columns,
        ..TableOptions::default()
    };
    staff_table::read_text(&new.table, &options, now)
}

pub(super) fn read_table(fields: &mut Fields) -> Result<NewStaffTable, AdminError> {
    Ok(NewStaffTable {
        table: fields.required("table")?,
        user_column: fields.optional("user_column")?,
        no_header: fields.switch("no_header")?,
        status_column: fields.optional("status_column")?,
        active: fields.list_or_empty("active", ANSWERS_MAX, "values")?,
        leaving: fields.list_or_empty("leaving", ANSWERS_MAX, "values")?,
        leaving_date_column: fields.optional("leaving_date_column")?,
        leaving_date_columns: fields.list_or_empty(
            "leaving_date_columns",
            ANSWERS_MAX,
            "columns",
        )?,
        ignore_columns: fields.list_or_empty("ignore_columns", ANSWERS_MAX, "columns")?,
        drop_domain: fields.has("drop_domain") && fields.boolean("drop_domain")?,
    })
}

pub(super) fn read(fields: &mut Fields) -> Result<StaffList, AdminError> {
    Ok(StaffList {
        staff: fields.list("staff", STAFF_MAX, "names")?,
        disabled: fields.list_or_empty("disabled", STAFF_MAX, "names")?,
        addresses: fields.list_or_empty("addresses", STAFF_MAX, "addresses")?,
        keep: fields.list_or_empty("keep", KEEP_MAX, "patterns")?,
        include_pki: fields.has("include_pki") && fields.boolean("include_pki")?,
        at_most: fields.number("at_most", 0..=1_000_000_000)?,
    })
}
