//! `POST /api/v1/names`: which users some names mean.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json, Payload};
use jeton_api::json::names::{NameQuery, ResolvedNames};
use jeton_api::json::staff::{LIST_LEN_MAX, STAFF_MAX};
use jeton_api::names::{NamePurpose, NameQuestion, NameSource};
use jeton_core::token::AdminRole;

use super::body::RequestBody;
use super::error_responses::StaffErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;

/// Find the users whom names mean
///
/// This changes nothing. For each name, it returns the user, or the users with similar names. Role:
/// operator.
#[utoipa::path(
    post,
    path = "/api/v1/names",
    operation_id = "resolve_names",
    request_body = NameQuery,
    responses((status = 200, description = "The users", body = ResolvedNames), StaffErrors),
)]
pub(super) async fn resolve(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: Payload,
) -> Result<Json<ResolvedNames>, AdminError> {
    // The role is checked before the node holds a body of this size.
    listener.enter(&request, AdminRole::Operator)?;
    let body = RequestBody::read(body.into_inner(), LIST_LEN_MAX).await?;
    let NameQuery { names, purpose, source } = Fields::from_body(&request, &body)?.read(read)?;
    let names = listener.service.resolve_names(&names, NameQuestion { purpose, source }).await?;
    Ok(Json(ResolvedNames { names }))
}

pub(super) fn read(fields: &mut Fields) -> Result<NameQuery, AdminError> {
    let names = fields.list("names", STAFF_MAX, "names")?;
    let purpose = fields.one_of("purpose", &NamePurpose::ALL, NamePurpose::as_str)?;
    let source = fields.one_of("source", &NameSource::ALL, NameSource::as_str)?;
    Ok(NameQuery {
        names,
        purpose: purpose.ok_or_else(|| fields.wrong("purpose", "is missing"))?,
        source: source.ok_or_else(|| fields.wrong("source", "is missing"))?,
    })
}
