//! `POST /api/v1/staff-runs`, its `/reports` and its `/results`: the three steps of `jeton staff`.
//!
//! The findings are stored before the job acts, and count as reported only with its result. So a run
//! that ends anywhere in between loses nothing.

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json, Payload};
use jeton_access::people::staff::{self, StaffDecision, report};
use jeton_api::json::staff::{REQUEST_LEN_MAX, STAFF_MAX};
use jeton_api::json::staff_runs::{
    NewStaffReport, NewStaffResult, NewStaffRun, REFUSAL_LEN_MAX, StaffReport, StaffResult,
    StaffRun, UninvitedUser,
};
use jeton_core::text::counted;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::AdminRole;
use jeton_ledger::{
    LedgerError, RefusedStaffList, RegistryChange, StaffUpdate, StateVersion, Unavailable,
};

use super::body::RequestBody;
use super::error_responses::{BodyErrors, StaffErrors};
use super::fields::Fields;
use super::staff::{read as read_list, read_cause, remember};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};

/// The most names in one change of the ledger, which keeps its entry small.
const UPDATES_PER_CHANGE: usize = 200;

/// Decide a run of the staff job
///
/// This blocks and invites nobody, and changes nothing without `list.remember`, or if the plan has a
/// `refusal`. It needs state version 9. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/staff-runs",
    operation_id = "decide_staff_run",
    request_body = NewStaffRun,
    responses((status = 200, description = "The decision", body = StaffRun), StaffErrors),
)]
pub(super) async fn decide(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<Json<StaffRun>, AdminError> {
    // Only an admin may make the node hold a body of this size.
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let body = RequestBody::read(body.into_inner(), REQUEST_LEN_MAX).await?;
    let new = Fields::from_body(&request, &body)?.read(read)?;

    let people = listener.service.people().await?;
    let (state, is_stored) = (listener.service.ledger.copy().state, new.list.remember);
    if state.version() < StateVersion::STAFF {
        return Err(LedgerError::Unavailable(Unavailable::OldMember).into());
    }
    let was_refused = state.staff().refusal().is_some();
    let StaffDecision { mut run, updates } =
        web::block(move || staff::decide(&people, &state, &new)).await?;
    if is_stored && run.plan.refusal.is_none() {
        remember(&listener, operator.clone(), &run.plan.newly_listed).await?;
        if was_refused || !updates.is_empty() {
            store(&listener, operator, &updates).await?;
        }
    }
    run.plan.unfinished = listener.service.access.unfinished(run.plan.unfinished).await?;
    Ok(Json(run))
}

/// Get the report of the staff job
///
/// This stores which invitations have failed, and returns what has changed since the last success.
/// Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/staff-runs/reports",
    operation_id = "report_staff_run",
    request_body = NewStaffReport,
    responses((status = 200, description = "The report", body = StaffReport), StaffErrors),
)]
pub(super) async fn changes(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<Json<StaffReport>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let body = RequestBody::read(body.into_inner(), REQUEST_LEN_MAX).await?;
    let NewStaffReport { uninvited } = Fields::from_body(&request, &body)?
        .read(|fields| Ok(NewStaffReport { uninvited: read_uninvited(fields, "uninvited")? }))?;

    let ledger = &listener.service.ledger;
    if !uninvited.is_empty() {
        let updates = report::failed_invitations(&ledger.copy().state, uninvited);
        store(&listener, operator, &updates).await?;
    }
    Ok(Json(report::since_last_success(&ledger.copy().state)))
}

/// End a run of the staff job
///
/// Without a `refusal`, all changes so far count as reported. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/staff-runs/results",
    operation_id = "end_staff_run",
    request_body = NewStaffResult,
    responses((status = 200, description = "What is stored now", body = StaffResult), BodyErrors),
)]
pub(super) async fn end(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<StaffResult>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let NewStaffResult { refusal, remedy } =
        Fields::from_body(&request, &body)?.read(|fields| {
            Ok(NewStaffResult {
                refusal: read_text(fields, "refusal")?,
                remedy: read_text(fields, "remedy")?,
            })
        })?;
    let (what, change) = match refusal {
        Some(cause) => {
            let refusal = RefusedStaffList { cause, remedy: remedy.unwrap_or_default() };
            ("refused the staff list", RegistryChange::StaffRefused(refusal))
        }
        None => ("finished a run of the staff job", RegistryChange::StaffSucceeded),
    };
    let register = |node: Changeable| async move { node.ledger.register(vec![change]).await };
    listener.change(operator, what.to_owned(), register).await?;
    let succeeded_at = listener.service.ledger.copy().state.staff().succeeded_at();
    Ok(Json(StaffResult { succeeded_at }))
}

/// Stores `updates`. Even without any, that ends the refusal of an earlier list.
async fn store(
    listener: &AdminListener,
    operator: Operator,
    updates: &[StaffUpdate],
) -> Result<(), AdminError> {
    let mut parts = Vec::from_iter(updates.chunks(UPDATES_PER_CHANGE).map(<[_]>::to_vec));
    parts.resize(parts.len().max(1), Vec::new());
    let register = |node: Changeable| async move {
        for part in parts {
            node.ledger.register(vec![RegistryChange::StaffFound(part)]).await?;
        }
        Ok::<_, AdminError>(())
    };
    let what = format!("stored the staff job's findings about {}", counted(updates.len(), "user"));
    listener.change(operator, what, register).await
}

pub(super) fn read(fields: &mut Fields) -> Result<NewStaffRun, AdminError> {
    Ok(NewStaffRun {
        list: fields.object("list", read_list)?,
        exported_at: fields.required("exported_at")?,
        block_missing: fields.switch("block_missing")?,
        is_edited_by_hand: fields.switch("is_edited_by_hand")?,
        invite: fields.switch("invite")?,
        invite_at_most: fields.number("invite_at_most", 0..=1_000_000_000)?,
        not_started: fields.list_or_empty("not_started", STAFF_MAX, "names")?,
        not_invitable: read_uninvited(fields, "not_invitable")?,
    })
}

fn read_uninvited(
    fields: &mut Fields,
    name: &'static str,
) -> Result<Vec<UninvitedUser>, AdminError> {
    fields.objects_within(name, 0..=STAFF_MAX, |fields| {
        Ok(UninvitedUser { user: fields.required("user")?, cause: one_line(&read_cause(fields)?) })
    })
}

fn read_text(fields: &mut Fields, name: &'static str) -> Result<Option<String>, AdminError> {
    let text: Option<String> = fields.optional(name)?;
    if text.as_ref().is_some_and(|text| text.chars().count() > REFUSAL_LEN_MAX) {
        return Err(fields.wrong(name, format!("must have at most {REFUSAL_LEN_MAX} characters")));
    }
    Ok(text.as_deref().map(one_line))
}
