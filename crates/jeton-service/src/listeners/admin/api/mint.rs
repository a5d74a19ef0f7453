//! `POST /api/v1/tokens`: mints a token, if this node has a signing key.

use std::num::NonZeroU32;

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, rt};
use jeton_api::json::tokens::{MintedToken, NewToken};
use jeton_api::texts::share::Language;
use jeton_core::token::{AdminRole, Lifetime, ProfileKind, UseLimit};
use jeton_ledger::{LedgerError, OutcomeUnknown};
use jeton_mint::expiry::SENT_LIFETIME_S;
use serde_json::Value;

use super::body::RequestBody;
use super::error_responses::MintErrors;
use super::fields::{Fields, integer};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::links::idempotency::{KEY_LENS, mint_once};
use crate::listeners::admin::listener::AdminListener;

/// Mint a link
///
/// The token is in the ledger before the response is sent. A token that would give no profile is
/// not minted. With `email`, its share link is sent; `mail.sent` says whether that worked. Role:
/// operator.
#[utoipa::path(
    post,
    path = "/api/v1/tokens",
    operation_id = "mint_token",
    request_body = NewToken,
    responses((status = 201, description = "The token", body = MintedToken), MintErrors),
)]
pub(super) async fn mint(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<HttpResponse, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let new = Fields::from_body(&request, &body)?.read(read)?;
    // A handler is dropped when its client disconnects, but the outcome of an email must be recorded.
    let task = rt::spawn(async move { mint_once(&listener, operator, new).await });
    let aborted = |_| LedgerError::OutcomeUnknown(OutcomeUnknown::Aborted);
    Ok(HttpResponse::Created().json(task.await.map_err(aborted)??))
}

pub(super) fn read(fields: &mut Fields) -> Result<NewToken, AdminError> {
    let email = fields.address("email")?;
    let usual_s = if email.is_some() { SENT_LIFETIME_S } else { Lifetime::HOUR.seconds() };
    Ok(NewToken {
        user: fields.required("user")?,
        profile_type: fields.one_of("profile_type", &ProfileKind::ALL, ProfileKind::as_str)?,
        lifetime: lifetime(fields, usual_s)?,
        uses: uses(fields)?,
        network: fields.optional("network")?,
        note: fields.optional("note")?,
        email,
        renews: fields.optional("renews")?,
        exclusive: fields.switch("exclusive")?,
        include_guests: fields.switch("include_guests")?,
        replaces: fields.switch("replaces")?,
        language: language(fields)?,
        idempotency_key: idempotency_key(fields)?,
    })
}

fn idempotency_key(fields: &mut Fields) -> Result<Option<String>, AdminError> {
    let key: Option<String> = fields.optional("idempotency_key")?;
    if key.as_ref().is_some_and(|key| !KEY_LENS.contains(&key.chars().count())) {
        let what = format!("must have {} to {} characters", KEY_LENS.start(), KEY_LENS.end());
        return Err(fields.wrong("idempotency_key", what));
    }
    Ok(key)
}

pub(super) fn language(fields: &mut Fields) -> Result<Option<Language>, AdminError> {
    fields.one_of("language", &Language::all().collect::<Vec<_>>(), Language::tag)
}

pub(super) fn lifetime(fields: &mut Fields, usual_s: u32) -> Result<Lifetime, AdminError> {
    let seconds = fields.number("lifetime", 1..=Lifetime::MAX.seconds())?.unwrap_or(usual_s);
    Lifetime::from_seconds(seconds).map_err(|error| fields.wrong("lifetime", error.to_string()))
}

fn uses(fields: &mut Fields) -> Result<UseLimit, AdminError> {
    let given = match fields.take_optional("uses") {
        None => return Ok(UseLimit::ONCE),
        Some(Value::String(text)) if text == "unlimited" => return Ok(UseLimit::Unlimited),
        Some(value) => integer(&value).and_then(NonZeroU32::new),
    };
    given.map(UseLimit::Limited).ok_or_else(|| {
        let what = format!("must be an integer from 1 to {}, or \"unlimited\"", u32::MAX);
        fields.wrong("uses", what)
    })
}
