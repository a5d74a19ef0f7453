//! The route that delivers a profile:
//!
//! - `GET /rest/GetProfileViaToken?token=T` and `.../T`: the profile, for one use
//! - `HEAD` on both: the headers that `GET` would return; spends nothing
//!
//! Chat and mail programs find this link inside an import link. So a known preview bot gets the share
//! page, and so does the browser inside an app, which may not save a file.

use actix_web::http::Method;
use actix_web::{HttpRequest, HttpResponse};
use jeton_core::token::url::{REST_PATH, UrlError, token_in_path, token_in_query};
use jeton_ledger::RequestId;
use jeton_redeem::Intent;

use super::agent::UserAgent;
use super::listener::{PublicListener, WorkerListener};
use super::refusal::Denial;
use crate::listeners::public::{attachment, attempt, share};

/// Answers `GET` and `HEAD`.
pub(super) async fn get(
    request: &HttpRequest,
    listener: &WorkerListener,
    id: RequestId,
) -> HttpResponse {
    let token = token_in(request, listener).map_err(Denial::Link);
    let agent = UserAgent::from_request(request);
    if agent.is_bot() || (agent.reads_pages() && agent.is_in_app()) {
        // Boxed, so that the future of a download does not grow.
        return Box::pin(share::show(request, listener, id, token)).await;
    }
    let is_head = request.method() == Method::HEAD;
    let intent = if is_head { Intent::Look } else { Intent::Spend(id) };
    let decision = attempt::redeem(request, listener, id, intent, token).await;
    attachment::respond(request, listener, decision).await
}

/// Returns the token in the request target as it was sent. actix's copy of the path is
/// percent-decoded, so it is not used.
fn token_in<'a>(request: &'a HttpRequest, listener: &PublicListener) -> Result<&'a str, UrlError> {
    match listener.own_path(request) {
        REST_PATH => token_in_query(request.uri().query().unwrap_or_default()),
        path => token_in_path(path, REST_PATH),
    }
}
