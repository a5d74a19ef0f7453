//! The route that delivers a profile:
//!
//! - `GET /rest/GetProfileViaToken?token=T` and `.../T`: the profile, for one use
//! - `HEAD` on both: the headers that `GET` would return; spends nothing

use actix_web::http::{Method, Uri};
use actix_web::{HttpRequest, HttpResponse};

use super::door::WorkerDoor;
use super::refusal::Denial;
use super::{admission, attachment};
use crate::ledger::RequestId;
use crate::redeem::Intent;
use crate::token::url::{REST_PATH, UrlError, token_in_path, token_in_query};

/// Answers `GET` and `HEAD`.
pub(super) async fn get(request: &HttpRequest, door: &WorkerDoor, id: RequestId) -> HttpResponse {
    let token = token_in(request.uri()).map_err(Denial::Link);
    let is_head = request.method() == Method::HEAD;
    let intent = if is_head { Intent::Look } else { Intent::Spend(id) };
    attachment::respond(request, door, admission::redeem(request, door, id, intent, token).await)
}

/// Returns the token in the request target as it was sent. actix's copy of the path is
/// percent-decoded, so it is not used.
fn token_in(uri: &Uri) -> Result<&str, UrlError> {
    if uri.path() == REST_PATH {
        token_in_query(uri.query().unwrap_or_default())
    } else {
        token_in_path(uri.path(), REST_PATH)
    }
}
