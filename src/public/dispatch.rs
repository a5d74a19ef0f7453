//! From a request to the handler of its [`Route`].
//!
//! This is one function and not actix's router with its extractors, which allocates and moves a
//! future for each layer of each request.

use actix_web::dev::{Payload, ServiceRequest, ServiceResponse};
use actix_web::http::{Method, header};
use actix_web::{HttpRequest, HttpResponse};

use super::door::WorkerDoor;
use super::route::Route;
use super::{connect, crl, health, profile, request_log, response, share};
use crate::ledger::RequestId;

/// Gives a request an id, handles it, and logs it.
pub(super) async fn dispatch(request: ServiceRequest, door: &WorkerDoor) -> ServiceResponse {
    let (request, body) = request.into_parts();
    let begun = request_log::begin();
    let response = match door.request_ids.next() {
        Ok(id) => {
            // This path is percent-decoded, so no handler takes a token from it.
            let route = Route::of(request.match_info().as_str());
            let response = handle(route, &request, body, door, id).await;
            if let Some(begun) = begun {
                request_log::write_line(route, request.method(), response.status(), id, begun);
            }
            response
        }
        Err(error) => {
            tracing::error!(target: "jeton::request", %error, "no randomness for a request id");
            response::unavailable(&request)
        }
    };
    ServiceResponse::new(request, response)
}

async fn handle(
    route: Option<Route>,
    request: &HttpRequest,
    body: Payload,
    door: &WorkerDoor,
    id: RequestId,
) -> HttpResponse {
    if has_unwanted_body(request) {
        return response::unwanted_body(request);
    }
    let Some(route) = route else { return response::no_such_page(request) };
    if let Err(allowed) = route.check(request.method()) {
        return response::not_allowed(request, allowed);
    }
    let is_post = request.method() == Method::POST;
    // Boxed, because each request would have the size of the largest future.
    match route {
        Route::ProfileByQuery | Route::ProfileByPath => profile::get(request, door, id).await,
        Route::Share if is_post => Box::pin(share::press(request, body, door, id)).await,
        Route::Share => Box::pin(share::view(request, door, id)).await,
        Route::Connect if is_post => Box::pin(connect::find(request, body, door)).await,
        Route::Connect => connect::show(door),
        Route::Crl => Box::pin(crl::get(request, door)).await,
        Route::Alive => health::alive(),
        Route::Ready => health::ready(door),
    }
}

/// Returns `true` for a `GET` or `HEAD` with a body. It can smuggle a request: one hop takes the
/// bytes after the head for a body, the next one for a request.
fn has_unwanted_body(request: &HttpRequest) -> bool {
    let headers = request.headers();
    let mut digits = headers.get_all(header::CONTENT_LENGTH).flat_map(|length| length.as_bytes());
    matches!(*request.method(), Method::GET | Method::HEAD)
        && (headers.contains_key(header::TRANSFER_ENCODING) || digits.any(|digit| *digit != b'0'))
}
