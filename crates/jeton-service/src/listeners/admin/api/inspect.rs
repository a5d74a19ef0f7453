//! `POST /api/v1/inspect`: what a download with a token would do now. It spends nothing.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::inspection::{Forecast, Question, Would};
use jeton_core::token::{AdminRole, Purpose, VerifiedToken};
use jeton_ledger::Platform;
use jeton_redeem::{Attempt, Intent, Refusal};

use super::body::RequestBody;
use super::error_responses::BodyErrors;
use super::fields::Fields;
use crate::listeners::admin::listener::client_address;
use crate::listeners::admin::{AdminError, AdminListener};

/// Check a link without using it
///
/// Role: viewer.
#[utoipa::path(
    post,
    path = "/api/v1/inspect",
    operation_id = "inspect_token",
    request_body = Question,
    responses((status = 200, description = "What a download would do", body = Forecast), BodyErrors),
)]
pub(super) async fn inspect(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<Forecast>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    let (token, client): (String, _) = Fields::from_body(&request, &body)?
        .read(|fields| Ok((fields.required("token")?, fields.optional("client")?)))?;
    let client = client.unwrap_or_else(|| client_address(&request));
    let attempt = Attempt {
        token: &token,
        client,
        intent: Intent::Look,
        public_key: None,
        platform: Platform::Unknown,
        is_import: false,
    };
    let forecast = match listener.service.redeemer.redeem(attempt).await {
        Ok(delivery) => Forecast {
            would: Would::Deliver,
            uses_left: delivery.uses_left,
            needs: delivery.profile.needs(),
            ends_at: Some(delivery.ends_at),
            profile_valid_until: delivery.valid_until,
            ..refusal_forecast(Some(&delivery.token))
        },
        Err(refused) => Forecast {
            code: Some(refused.refusal.reason().to_string()),
            reason: Some(cause_of(&refused.refusal)),
            ..refusal_forecast(refused.token.as_deref())
        },
    };
    Ok(Json(forecast))
}

/// Describes a refusal for an administrator, who needs the cause that recipients are not told. For
/// example, only the ledger's own error tells a short outage from a rollback.
fn cause_of(refusal: &Refusal) -> String {
    if let Refusal::LedgerUnavailable(error) = refusal {
        return error.to_string();
    }
    if let Refusal::NoProfile(error) | Refusal::ProfileUnreadable(error) = refusal {
        return format!("{refusal}: {error}");
    }
    refusal.to_string()
}

/// Returns the forecast that a token is refused, without the reason.
fn refusal_forecast(token: Option<&VerifiedToken>) -> Forecast {
    let claims = token.map(VerifiedToken::claims);
    Forecast {
        would: Would::Refuse,
        code: None,
        reason: None,
        user: claims.map(|claims| claims.user.clone()),
        profile_type: claims.and_then(|claims| match claims.purpose {
            Purpose::Profile(kind) => Some(kind),
            Purpose::Admin(_) => None,
        }),
        uses_left: None,
        needs: None,
        ends_at: None,
        profile_valid_until: None,
        expires_at: claims.map(|claims| claims.expires_at()),
    }
}
