//! Registers the handler of each [`Route`] with actix's router.
//!
//! The router matches the percent-decoded path, so no handler takes a token from it.

use std::sync::Arc;

use actix_service::{ServiceFactory, fn_service};
use actix_web::dev::{Payload, ServiceRequest, ServiceResponse};
use actix_web::http::{Method, header};
use actix_web::web::{self, ServiceConfig};
use actix_web::{Error, HttpRequest, HttpResponse};

use super::door::WorkerDoor;
use super::route::Route;
use super::{connect, crl, health, profile, request_log, response, share};
use crate::ledger::RequestId;
use crate::token::url::SHARE_PATH;

/// Adds all routes. The first one that matches gets a request.
pub(super) fn configure(app: &mut ServiceConfig, door: &WorkerDoor) {
    for route in [Route::ProfileByQuery, Route::ProfileByPath] {
        add(app, door, route, async |request, _, door, id| profile::get(request, door, id).await);
    }
    // The scope of the share page matches its prefix alone, too.
    let nothing = || endpoint(door, None, async |request, _, _, _| response::no_such_page(request));
    app.service(web::service(SHARE_PATH).finish(nothing())).default_service(nothing());
    add(app, door, Route::Share, async |request, body, door, id| match *request.method() {
        Method::POST => share::press(request, body, door, id).await,
        _ => share::view(request, door, id).await,
    });
    add(app, door, Route::Connect, async |request, body, door, _| match *request.method() {
        Method::POST => connect::find(request, body, door).await,
        _ => connect::show(door),
    });
    add(app, door, Route::Crl, async |request, _, door, _| crl::get(request, door).await);
    add(app, door, Route::Alive, async |_, _, _, _| health::alive());
    add(app, door, Route::Ready, async |_, _, door, _| health::ready(door));
}

fn add<H>(app: &mut ServiceConfig, door: &WorkerDoor, route: Route, handler: H)
where
    H: AsyncFn(&HttpRequest, Payload, &WorkerDoor, RequestId) -> HttpResponse + Copy + 'static,
{
    let endpoint = endpoint(door, Some(route), handler);
    match route.prefix() {
        // A scope compares a prefix. A pattern would run a regular expression over the token.
        Some(prefix) => app.service(web::scope(prefix).default_service(endpoint)),
        None => app.service(web::service(route.pattern()).finish(endpoint)),
    };
}

/// Returns a service that gives a request an id, checks its method and body, passes it to `handler`,
/// and logs it.
fn endpoint<H>(
    door: &WorkerDoor,
    route: Option<Route>,
    handler: H,
) -> impl ServiceFactory<
    ServiceRequest,
    Config = (),
    Response = ServiceResponse,
    Error = Error,
    InitError = (),
> + use<H>
where
    H: AsyncFn(&HttpRequest, Payload, &WorkerDoor, RequestId) -> HttpResponse + Copy + 'static,
{
    let door = Arc::clone(door);
    fn_service(move |request: ServiceRequest| {
        let door = Arc::clone(&door);
        async move {
            let (request, body) = request.into_parts();
            let begun = request_log::begin();
            let id = match door.request_ids.next() {
                Ok(id) => id,
                Err(error) => {
                    tracing::error!(target: "jeton::request", %error, "no randomness for a request id");
                    let response = response::unavailable(&request);
                    return Ok(ServiceResponse::new(request, response));
                }
            };
            let response = if has_unwanted_body(&request) {
                response::unwanted_body(&request)
            } else if let Some(Err(allowed)) = route.map(|route| route.check(request.method())) {
                response::not_allowed(&request, allowed)
            } else {
                handler(&request, body, &door, id).await
            };
            if let Some(begun) = begun {
                request_log::write_line(route, request.method(), response.status(), id, begun);
            }
            Ok(ServiceResponse::new(request, response))
        }
    })
}

/// Returns `true` for a `GET` or `HEAD` with a body. It can smuggle a request: one hop takes the
/// bytes after the head for a body, the next one for a request.
fn has_unwanted_body(request: &HttpRequest) -> bool {
    let headers = request.headers();
    let mut digits = headers.get_all(header::CONTENT_LENGTH).flat_map(|length| length.as_bytes());
    matches!(*request.method(), Method::GET | Method::HEAD)
        && (headers.contains_key(header::TRANSFER_ENCODING) || digits.any(|digit| *digit != b'0'))
}
