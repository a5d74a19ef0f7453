//! `POST /api/v1/records`: records tokens that were minted elsewhere, so that lists show them
//! before their first use.

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json};
use futures_util::future::try_join_all;
use jeton_api::json::records::{
    CORRECTED_MAX, LINK_RECORDS_MAX, LinkRecord, NewLinkRecords, NewRecord, NewRecords,
    RECORDS_MAX, RecordRequest, Recorded,
};
use jeton_core::token::{
    self, AdminRole, ProfileKind, Purpose, TimeError, VerifiedToken, VerifyError,
};
use jeton_ledger::EmailOutcome;
use jeton_redeem::Refusal;

use super::body::RequestBody;
use super::error_responses::RecordErrors;
use super::fields::Fields;
use super::mint::language;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::links::recording::record_one;
use crate::listeners::admin::links::renewed::renewed_device;
use crate::listeners::admin::listener::AdminListener;

/// Record links that were minted elsewhere
///
/// Role: operator. If one of them is refused, none is recorded.
#[utoipa::path(
    post,
    path = "/api/v1/records",
    operation_id = "record_tokens",
    request_body = RecordRequest,
    responses(
        (status = 200, description = "The claims of the tokens", body = Recorded),
        RecordErrors,
    ),
)]
pub(super) async fn record(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<Recorded>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let asked = Fields::from_body(&request, &body)?.read(read)?;
    let is_one = matches!(asked, RecordRequest::One(_));
    let links = asked.into_links();

    // A batch would fill the cache of verified tokens with links that nobody has opened yet.
    let keys = listener.service.redeemer.keys.keyring();
    let verify = move |link: LinkRecord| (token::verify(&link.token, &*keys), link);
    // The listener has one thread, and signatures take most of this request's time.
    let verified: Vec<_> = web::block(move || links.into_iter().map(verify).collect()).await?;

    let renewals = verified.iter().filter(|(_, link)| link.renews.is_some());
    let tokens = renewals.filter_map(|(token, _)| token.as_ref().ok());
    let users: Vec<_> = tokens.map(|token| token.claims().user.clone()).collect();
    let people =
        if users.is_empty() { None } else { Some(listener.service.people_near(&users).await?) };

    let mut changes = Vec::new();
    for (token, link) in verified {
        let (token, kind) = check(&listener, token)?;
        let device = match (&people, &link.renews) {
            (Some(people), Some(name)) => {
                Some(renewed_device(&listener, people, &token.claims().user, name)?)
            }
            _ => None,
        };
        changes.push(record_one(&listener, operator.clone(), token, kind, link, device));
    }
    let mut recorded = try_join_all(changes).await?;

    if is_one && let Some(only) = recorded.pop() {
        return Ok(Json(Recorded::One(only)));
    }
    Ok(Json(Recorded::Several(recorded)))
}

/// Takes `tokens`, or else `token`, or else `links`.
pub(super) fn read(fields: &mut Fields) -> Result<RecordRequest, AdminError> {
    Ok(if fields.has("token") && !fields.has("tokens") {
        let token = fields.required("token")?;
        RecordRequest::One(NewRecord { token, note: fields.optional("note")? })
    } else if fields.has("links") && !fields.has("tokens") {
        let links = fields.objects("links", LINK_RECORDS_MAX, |fields| {
            Ok(LinkRecord {
                token: fields.required("token")?,
                note: fields.optional("note")?,
                renews: fields.optional("renews")?,
                mailed_to: fields.address("mailed_to")?,
                outcome: fields.one_of("outcome", &EmailOutcome::ALL, EmailOutcome::as_str)?,
                problem: fields.optional("problem")?,
                language: language(fields)?.map(|language| language.to_string()),
                corrects: fields.list_or_empty("corrects", CORRECTED_MAX, "email addresses")?,
                exclusive: fields.switch("exclusive")?,
                from_staff_job: fields.switch("from_staff_job")?,
            })
        })?;
        RecordRequest::Detailed(NewLinkRecords { links })
    } else {
        let tokens = fields.list("tokens", RECORDS_MAX, "tokens")?;
        RecordRequest::Several(NewRecords { tokens, note: fields.optional("note")? })
    })
}

/// Returns a token that still gives profiles, and their kind.
fn check(
    listener: &AdminListener,
    token: Result<VerifiedToken, VerifyError>,
) -> Result<(VerifiedToken, ProfileKind), AdminError> {
    let token = token.map_err(|_| AdminError::NotAProfileToken)?;
    let Purpose::Profile(kind) = token.claims().purpose else {
        return Err(AdminError::NotAProfileToken);
    };
    if let Err(TimeError::Expired(at)) = token.claims().validate_time(listener.service.now()) {
        return Err(AdminError::Dead(Refusal::Expired(at)));
    }
    if listener.service.ledger.standing(&token)?.before_ledger {
        return Err(AdminError::Dead(Refusal::BeforeLedger));
    }
    Ok((token, kind))
}
