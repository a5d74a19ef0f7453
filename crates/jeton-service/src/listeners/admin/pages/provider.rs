//! Signing in with a company account.
//!
//! - `GET /sign-in/provider`: leads to the provider
//! - `GET /sign-in/callback`: where the provider leads back; opens the session

use actix_web::http::StatusCode;
use actix_web::http::header::{HOST, HeaderMap};
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use askama::Template;
use jeton_core::os::random;

use super::error::{PageError, sentence};
use super::link::{PROVIDER, link, own_address};
use super::query::parse_query;
use super::response::{html, see_other};
use super::sign_in::{SignInProblem, SignInQuery, after_sign_in, form_page};
use crate::listeners::admin::AdminListener;
use crate::listeners::admin::cookies::CookieForm;
use crate::listeners::admin::host::Exposed;
use crate::listeners::admin::listener::client_address;
use crate::sign_in::{
    AccountCode, Callback, RefusedSignIn, SignInAttempt, SignInRefusal, SignInTarget,
    operator_callback,
};

/// Leads on by itself. After a redirect, the browser would still count the request as coming from
/// the provider's site, and withhold the session's `Strict` cookie.
#[derive(Template)]
#[template(path = "admin/signed_in.html")]
struct SignedInPage {
    next: String,
}

pub(super) async fn begin(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let redirect = redirect_address(&request, &listener)?;
    let query: SignInQuery = parse_query(&request)?;
    let next = own_address(&query.next).unwrap_or_default();
    let form = CookieForm::of(&request);
    let mut attempt = match SignInAttempt::begin(next) {
        Ok(attempt) => attempt,
        Err(error) => return refused(&listener, form, next, SignInRefusal::from(error).into()),
    };
    attempt.asks_for_account = query.other;
    let mut response = match listener.service.sign_in.begin_operator(&attempt, redirect).await {
        Ok(provider) => see_other(&provider),
        Err(refusal) => return refused(&listener, form, next, refusal.into()),
    };
    for cookie in attempt.cookies(&form.received(&request)) {
        form.set(&mut response, cookie);
    }
    Ok(response)
}

pub(super) async fn finish(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, PageError> {
    let redirect = redirect_address(&request, &listener)?;
    let form = CookieForm::of(&request);
    let cookies = form.received(&request);
    let Some((attempt, callback)) = find_attempt(&request, &cookies) else {
        return match SignInAttempt::last_code(&cookies) {
            Some(code) => {
                form_page(&listener, StatusCode::FORBIDDEN, "", Some(needs_approval("", code)))
            }
            None => refused(&listener, form, "", SignInRefusal::AttemptLost.into()),
        };
    };
    let removal = attempt.removal();
    let next = own_address(&attempt.memo).unwrap_or_default().to_owned();

    let client = client_address(&request);
    let finished =
        listener.service.sign_in.finish_operator(attempt, callback, redirect, client).await;
    let mut response = match finished {
        Ok(account) => {
            let (operator, session) = listener.sign_in_account(&request, account)?;
            let now = listener.service.now();
            let cookie = listener.sessions.open(session, &request, now, random::bytes)?;
            operator.did("signed in with a company account");
            let mut response = html(StatusCode::OK, &SignedInPage { next: after_sign_in(&next) })?;
            form.set(&mut response, cookie);
            response
        }
        Err(refusal) => refused(&listener, form, &next, refusal)?,
    };
    form.set(&mut response, removal);
    Ok(response)
}

fn find_attempt(request: &HttpRequest, cookies: &HeaderMap) -> Option<(SignInAttempt, Callback)> {
    let callback = Callback::parse(request.query_string())?;
    let target = SignInTarget::AdminPages;
    Some((SignInAttempt::find(cookies, target, &callback.state)?, callback))
}

/// Returns where the provider leads back to: the host at which the browser has its cookies. The
/// provider accepts only the addresses that are registered there.
fn redirect_address(request: &HttpRequest, listener: &AdminListener) -> Result<String, PageError> {
    let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    match host {
        Some(host) if listener.service.sign_in.admits_operators() => {
            Ok(operator_callback(host, request.app_data::<Exposed>().is_some()))
        }
        Some(_) | None => Err(PageError::NotFound),
    }
}

fn refused(
    listener: &AdminListener,
    form: CookieForm,
    next: &str,
    refused: RefusedSignIn,
) -> Result<HttpResponse, PageError> {
    let cause = sentence(&refused.refusal.to_string());
    let code = refused.code();
    let mut problem = if let Some(code) = code {
        needs_approval(&cause, code)
    } else if refused.refusal == SignInRefusal::NotAdmitted {
        let text = "Ask an administrator to add you to a group that `viewers`, `operators` or \
                    `admins` in [sign_in] names.";
        SignInProblem::new("Your account has no role here", text)
    } else {
        SignInProblem::new("The sign-in did not succeed", cause)
    };
    problem.other_account = refused
        .may_be_wrong_account()
        .then(|| link(PROVIDER, &[("next", next), ("other", "true")]));
    problem.account = refused.account;

    let mut response = form_page(listener, refused.refusal.status(), next, Some(problem))?;
    if let Some(code) = code {
        form.set(&mut response, SignInAttempt::code_cookie(code));
    }
    Ok(response)
}

fn needs_approval(cause: &str, code: AccountCode) -> SignInProblem {
    let text = format!("{cause} Ask an administrator to run `jeton user set NAME --adopt {code}`.");
    SignInProblem::new("An administrator must confirm your account", text.trim_start())
}
