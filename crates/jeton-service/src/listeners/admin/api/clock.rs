//! `POST /api/v1/clock`: trusts the clock of this machine.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_core::token::AdminRole;

use super::body::RequestBody;
use super::error_responses::BodyErrors;
use super::fields::Fields;
use crate::api::node::{NewClockTrust, TrustedClock};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};

/// Trust the clock of this machine
///
/// Use this only if the clock is right. jeton then trusts it, and if the ledger is ahead of the clock,
/// the ledger's time is set back. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/clock",
    operation_id = "trust_clock",
    request_body = NewClockTrust,
    responses((status = 200, description = "The clock is trusted", body = TrustedClock), BodyErrors),
)]
pub(super) async fn trust(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<TrustedClock>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    Fields::from_body(&request, &body)?.finish()?;
    let log_time_before = listener.service.ledger.status().log_time;
    let trust = |node: Changeable| async move { node.ledger.trust_clock().await };
    listener.change(operator, "trusted the clock of a node".to_owned(), trust).await?;
    Ok(Json(TrustedClock { now: listener.service.now(), log_time_before }))
}
