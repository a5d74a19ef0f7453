//! `POST /api/v1/staff-tables` reads a table of the staff, and `POST /api/v1/staff-plans` compares
//! the users with its names.

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json, Payload};
use jeton_access::people::staff;
use jeton_api::json::staff::{
    ANSWERS_MAX, CAUSE_LEN_MAX, KEEP_MAX, NewStaffTable, REQUEST_LEN_MAX, RowMeaning, STAFF_MAX,
    StaffList, StaffPlan, StaffRow, StaffTable,
};
use jeton_core::text::counted;
use jeton_core::token::{AdminRole, UnixSeconds, UserName};
use jeton_ledger::RegistryChange;
use jeton_tables::TableOptions;
use jeton_tables::staff_table::{self, StaffColumns};

use super::body::RequestBody;
use super::error_responses::StaffErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};

/// The most users in one change of the ledger, which keeps its entry small.
const MARKS_PER_CHANGE: usize = 1_000;

/// Plan a sync with a staff list
///
/// This blocks nobody, and changes nothing without `remember`. Unless the plan has a `refusal`, send its users to `/api/v1/blocks`. Role:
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
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let body = RequestBody::read(body.into_inner(), REQUEST_LEN_MAX).await?;
    let list = Fields::from_body(&request, &body)?.read(read)?;

    let people = listener.service.people().await?;
    let (state, is_remembered) = (listener.service.ledger.copy().state, list.remember);
    let mut plan = web::block(move || staff::plan(&people, &state, &list)).await?;
    // A failure must not keep the leavers from being blocked.
    if is_remembered
        && plan.refusal.is_none()
        && let Err(error) = remember(&listener, operator, &plan.newly_listed).await
    {
        plan.warnings.push(format!("cannot store who is on the staff list: {error}"));
    }
    plan.unfinished = listener.service.access.unfinished(plan.unfinished).await?;
    Ok(Json(plan))
}

/// Stores that `users` have been on the staff list.
pub(super) async fn remember(
    listener: &AdminListener,
    operator: Operator,
    users: &[UserName],
) -> Result<(), AdminError> {
    let marks =
        users.chunks(MARKS_PER_CHANGE).map(|part| RegistryChange::OnStaffList(part.to_vec()));
    let changes = Vec::from_iter(marks);
    if changes.is_empty() {
        return Ok(());
    }
    let register = |node: Changeable| async move {
        for change in changes {
            node.ledger.register(vec![change]).await?;
        }
        Ok::<_, AdminError>(())
    };
    let what = format!("found {} on the staff list", counted(users.len(), "new user"));
    listener.change(operator, what, register).await
}

/// Parse a staff list
///
/// This changes nothing. Unless the result has a `refusal`, send its `staff`, `disabled`,
/// `addresses`, `address_owners`, `rows` and `has_leaving_dates` to `/api/v1/staff-plans`. Role: admin.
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
    let body = RequestBody::read(body.into_inner(), REQUEST_LEN_MAX).await?;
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
    let table = staff_table::read_text(&new.table, &options, now);
    match table.rows.iter().find(|row| row.user.is_none() && !new.with_rows) {
        Some(row) => {
            let refusal = format!("line {}: the user name is empty or unreadable", row.line);
            StaffTable { refusal: Some(refusal), ..StaffTable::default() }
        }
        None => table,
    }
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
        drop_domain: fields.switch("drop_domain")?,
        with_rows: fields.switch("with_rows")?,
    })
}

pub(super) fn read(fields: &mut Fields) -> Result<StaffList, AdminError> {
    Ok(StaffList {
        staff: fields.list("staff", STAFF_MAX, "names")?,
        disabled: fields.list_or_empty("disabled", STAFF_MAX, "names")?,
        addresses: fields.list_or_empty("addresses", STAFF_MAX, "addresses")?,
        address_owners: fields.list_or_empty("address_owners", STAFF_MAX, "names")?,
        rows: fields.objects_within("rows", 0..=STAFF_MAX, read_row)?,
        has_leaving_dates: fields.switch("has_leaving_dates")?,
        keep: fields.list_or_empty("keep", KEEP_MAX, "patterns")?,
        include_pki: fields.switch("include_pki")?,
        at_most: fields.number("at_most", 0..=1_000_000_000)?,
        remember: fields.switch("remember")?,
    })
}

fn read_row(fields: &mut Fields) -> Result<StaffRow, AdminError> {
    let line = fields.number("line", 1..=1_000_000_000)?;
    let meaning = fields.one_of("meaning", &RowMeaning::ALL, RowMeaning::as_str)?;
    let cause = read_cause(fields)?;
    Ok(StaffRow {
        user: fields.optional("user")?,
        addresses: fields.list_or_empty("addresses", STAFF_MAX, "addresses")?,
        line: line.ok_or_else(|| fields.wrong("line", "is required"))?.into(),
        meaning: meaning.ok_or_else(|| fields.wrong("meaning", "is required"))?,
        until: fields.optional("until")?,
        cause,
    })
}

pub(super) fn read_cause(fields: &mut Fields) -> Result<String, AdminError> {
    let cause: String = fields.required("cause")?;
    if cause.chars().count() > CAUSE_LEN_MAX {
        return Err(fields.wrong("cause", format!("must have at most {CAUSE_LEN_MAX} characters")));
    }
    Ok(cause)
}
