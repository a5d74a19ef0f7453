//! The routes of OpenVPN Access Server's Web API that a script needs to mint a link.
//!
//! The login keeps no session. It returns the admin token with a prefix, by which a later request
//! shows that it expects Access Server's responses. So each request is admitted like any other.
//!
//! Source: the responses of Access Server 3.1.0 and 3.2 that OpenVPN's `as-mcp-server` has recorded.

use std::num::NonZeroU32;

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use jeton_api::json::access_server::{AuthToken, LoginProperties, NewTokenUrl, PasswordLogin};
use jeton_api::json::tokens::MintedToken;
use jeton_core::token::{AdminRole, Lifetime, ProfileKind, UseLimit};
use jeton_mint::Order;

use super::body::RequestBody;
use super::error_responses::{LoginErrors, MintErrors, RoleErrors};
use super::fields::Fields;
use super::mint::lifetime;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::links::minting::{MintOptions, mint_and_record};
use crate::listeners::admin::listener::{
    AdminListener, LOGIN_PREFIX, is_logged_in, token_in_headers,
};

/// Log in with Access Server's API
///
/// The password is an admin token, and the user name is ignored. Role: operator.
#[utoipa::path(
    post,
    path = "/api/auth/login/userpassword",
    operation_id = "log_in_with_password",
    security(()),
    request_body = PasswordLogin,
    responses((status = 200, description = "The auth token", body = AuthToken), LoginErrors),
)]
pub(super) async fn log_in(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> HttpResponse {
    let password = Fields::from_body(&request, &body).and_then(|fields| fields.read(password));
    respond(password.and_then(|password| {
        auth_token(&request, &listener, password.trim()).map_err(|error| {
            let is_undecided = matches!(error, AdminError::Ledger(_));
            if is_undecided { error } else { AdminError::Login(Box::new(error)) }
        })
    }))
}

/// Renew a login with Access Server's API
///
/// Returns the same auth token, as long as its admin token is valid. Role: operator.
#[utoipa::path(
    post,
    path = "/api/auth/token/renew",
    operation_id = "renew_login",
    responses((status = 200, description = "The auth token", body = AuthToken), RoleErrors),
)]
pub(super) async fn renew(request: HttpRequest, listener: Data<AdminListener>) -> HttpResponse {
    respond(token_in_headers(&request).and_then(|token| {
        let renewed = auth_token(&request, &listener, token.ok_or(AdminError::NoToken)?)?;
        Fields::none(&request).map(|()| renewed)
    }))
}

/// Mint a link with Access Server's API
///
/// For scripts that use its Web API. The admin token may also be in the header
/// `X-OpenVPN-As-AuthToken`. A request with an auth token from the login, with `lifetime` or with
/// `usages` gets Access Server's response, which has the status 200. Role: operator.
#[utoipa::path(
    post,
    path = "/api/token-url",
    operation_id = "mint_token_url",
    request_body = NewTokenUrl,
    responses(
        (status = 200, description = "The import link", body = String, content_type = "application/json"),
        (status = 201, description = "The token", body = MintedToken),
        MintErrors,
    ),
)]
pub(super) async fn token_url(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<HttpResponse, AdminError> {
    let fields = Fields::from_body(&request, &body);
    let has_limits = fields.as_ref().is_ok_and(|body| body.has("lifetime") || body.has("usages"));
    let minting = async {
        let operator = listener.enter(&request, AdminRole::Operator)?;
        let order = order_of(fields?.read(read)?);
        mint_and_record(&listener, operator, order, MintOptions::default()).await
    };
    let minted = minting.await.map(|(_, answer)| answer);
    if has_limits || is_logged_in(&request) {
        return Ok(respond(minted.map(|minted| minted.import_url)));
    }
    Ok(HttpResponse::Created().json(minted?))
}

/// Returns a result as Access Server does: with the status 200, or with a `reason`.
fn respond(result: Result<impl serde::Serialize, AdminError>) -> HttpResponse {
    match result {
        Ok(body) => HttpResponse::Ok().json(body),
        Err(error) => error.response_with_reason(),
    }
}

/// Admits the holder of an admin token who may mint links.
fn auth_token(
    request: &HttpRequest,
    listener: &AdminListener,
    admin_token: &str,
) -> Result<AuthToken, AdminError> {
    let holder = listener.holder_of(request, admin_token, AdminRole::Operator)?;
    Ok(AuthToken {
        auth_token: format!("{LOGIN_PREFIX}{admin_token}"),
        expires_after: holder.expires_at,
        renewable_until: holder.expires_at,
        user_properties: LoginProperties {
            username: holder.name,
            user_type: "admin",
            requires_mfa_enrollment: false,
        },
    })
}

/// Takes the fields of a [`PasswordLogin`], and returns the password.
pub(super) fn password(fields: &mut Fields) -> Result<String, AdminError> {
    for ignored in ["username", "request_admin", "totp"] {
        fields.take_optional(ignored);
    }
    fields.required("password")
}

pub(super) fn read(fields: &mut Fields) -> Result<NewTokenUrl, AdminError> {
    let kind = fields.one_of("profile_type", &ProfileKind::ALL, ProfileKind::access_server_name)?;
    let usages = fields.number("usages", 1..=u32::MAX)?.and_then(NonZeroU32::new);
    Ok(NewTokenUrl {
        username: fields.required("username")?,
        profile_type: kind,
        lifetime: lifetime(fields, Lifetime::HOUR.seconds())?,
        usages: usages.map_or(UseLimit::ONCE, UseLimit::Limited),
    })
}

fn order_of(new: NewTokenUrl) -> Order {
    let NewTokenUrl { username: user, profile_type, lifetime, usages: uses } = new;
    Order { user, kind: profile_type.unwrap_or_default(), lifetime, uses, network: None }
}
