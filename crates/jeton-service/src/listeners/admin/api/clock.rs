//! `POST /api/v1/clock`: trusts the clock of this machine.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::node::{NewClockTrust, TrustedClock};
use jeton_core::token::{AdminRole, UnixSeconds};
use jeton_ledger::{ClockFault, LedgerError, Unavailable, Unready};

use super::body::RequestBody;
use super::error_responses::BodyErrors;
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable};
use crate::service::health::caught_up_at;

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
    let trusted = listener.change(operator, "trusted the clock of a node".to_owned(), trust).await;
    trusted.map_err(|error| explain(error, caught_up_at(&listener.service.ledger.status())))?;
    Ok(Json(TrustedClock { now: listener.service.now(), log_time_before }))
}

/// Replaces the error of a ledger that is still ahead, whose usual advice is to trust the clock. The
/// clock reaches that ledger at `caught_up_at`.
fn explain(error: AdminError, caught_up_at: UnixSeconds) -> AdminError {
    let AdminError::Ledger(LedgerError::Unavailable(Unavailable::Unready(why))) = &error else {
        return error;
    };
    if matches!(why, Unready::Clock(ClockFault::Ledger(_))) {
        return AdminError::LedgerAhead(caught_up_at);
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ledger_that_stays_ahead_says_when_links_work_again() {
        let at = UnixSeconds::new(1_790_018_000);
        for (fault, has_time) in
            [(ClockFault::Ledger(-18_000), true), (ClockFault::OtherClocks(90), false)]
        {
            let unready = Unavailable::Unready(Unready::Clock(fault));
            let error = explain(LedgerError::Unavailable(unready).into(), at);
            assert_eq!(error.to_string().contains(&at.to_string()), has_time, "{error}");
            assert_eq!(error.hint().contains("trust-clock"), !has_time, "{error}");
        }
    }
}
