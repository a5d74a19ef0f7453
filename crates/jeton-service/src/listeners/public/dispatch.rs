//! Registers the handler of each [`Route`] with actix's router.
//!
//! The router matches the percent-decoded path, so no handler takes a token from it.

use std::sync::Arc;

use actix_service::{ServiceFactory, fn_service};
use actix_web::dev::{Payload, ServiceRequest, ServiceResponse};
use actix_web::http::{Method, header};
use actix_web::web::{self, ServiceConfig};
use actix_web::{Error, HttpRequest, HttpResponse};
use jeton_core::token::url::SHARE_PATH;
use jeton_ledger::RequestId;

use super::listener::WorkerListener;
use super::route::Route;
use super::{account_page, connect, crl, health, profile, request_log, response, share};

/// Adds all routes, below the path of the public URL and without it. The first one that matches gets
/// a request.
pub(super) fn configure(app: &mut ServiceConfig, listener: &WorkerListener) {
    let base = listener.public_url().path();
    if !base.is_empty() {
        add_all(app, listener, base);
    }
    add_all(app, listener, "");
}

fn add_all(app: &mut ServiceConfig, listener: &WorkerListener, base: &str) {
    let app = &mut Routes { app, listener, base };
    for route in [Route::ProfileByQuery, Route::ProfileByPath] {
        app.add(route, async |request, _, listener, id| profile::get(request, listener, id).await);
    }
    if base.is_empty() {
        // The scope of the share page matches its prefix alone, too.
        let nothing = || {
            endpoint(listener, None, async |request, _, listener, _| {
                response::no_such_page(request, listener)
            })
        };
        app.app.service(web::service(SHARE_PATH).finish(nothing())).default_service(nothing());
    }
    app.add(Route::LinkCheck, async |request, _, listener, _| health::identify(request, listener));
    app.add(Route::Share, async |request, body, listener, id| match *request.method() {
        Method::POST => share::press(request, body, listener, id).await,
        _ => share::view(request, listener, id).await,
    });
    app.add(Route::Connect, async |request, body, listener, _| match *request.method() {
        Method::POST => connect::find(request, body, listener).await,
        _ => connect::show(request, listener),
    });
    app.add(Route::Crl, async |request, _, listener, _| crl::get(request, listener).await);
    app.add(Route::Alive, async |request, _, _, _| health::alive(request));
    app.add(Route::Ready, async |request, _, listener, _| health::ready(request, listener));
    add_sign_in(app);
}

fn add_sign_in(app: &mut Routes<'_>) {
    app.add(Route::Root, async |_, _, listener, _| {
        response::see_other(&listener.public_path(Route::Account.pattern()))
    });
    for route in [Route::Account, Route::SignIn, Route::Callback] {
        app.add(route, async move |request, body, listener, _| {
            account_page::answer(route, request, body, listener).await
        });
    }
    for route in [Route::UserLogin, Route::AutoLogin] {
        app.add(route, async |request, _, listener, _| response::sign_in_first(request, listener));
    }
}

/// Registers routes below the path `base`.
struct Routes<'a> {
    app: &'a mut ServiceConfig,
    listener: &'a WorkerListener,
    base: &'a str,
}

impl Routes<'_> {
    fn add<H>(&mut self, route: Route, handler: H)
    where
        H: AsyncFn(&HttpRequest, Payload, &WorkerListener, RequestId) -> HttpResponse
            + Copy
            + 'static,
    {
        let endpoint = endpoint(self.listener, Some(route), handler);
        let path = [self.base, route.prefix().unwrap_or_else(|| route.pattern())].concat();
        match route.prefix() {
            // A scope compares a prefix. A pattern would run a regular expression over the token.
            Some(_) => self.app.service(web::scope(&path).default_service(endpoint)),
            None if route == Route::Root && !self.base.is_empty() => {
                self.app.service(web::service([path.as_str(), self.base]).finish(endpoint))
            }
            None => self.app.service(web::service(path).finish(endpoint)),
        };
    }
}

/// Returns a service that gives a request an id, checks its method and body, passes it to `handler`,
/// and logs it.
fn endpoint<H>(
    listener: &WorkerListener,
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
    H: AsyncFn(&HttpRequest, Payload, &WorkerListener, RequestId) -> HttpResponse + Copy + 'static,
{
    let listener = Arc::clone(listener);
    fn_service(move |request: ServiceRequest| {
        let listener = Arc::clone(&listener);
        async move {
            let (request, body) = request.into_parts();
            let begun = request_log::begin();
            let id = match listener.request_ids.next() {
                Ok(id) => id,
                Err(error) => {
                    tracing::error!(target: "jeton::request", %error, "no randomness for a request id");
                    let response = response::unavailable(&request, &listener);
                    return Ok(ServiceResponse::new(request, response));
                }
            };
            let response = if has_unwanted_body(&request) {
                response::unwanted_body(&request, &listener)
            } else if route
                .is_some_and(|it| it.needs_sign_in() && listener.sign_in_at(it).is_none())
            {
                response::no_such_page(&request, &listener)
            } else if let Some(Err(allowed)) = route.map(|route| route.check(request.method())) {
                response::not_allowed(&request, &listener, allowed)
            } else {
                handler(&request, body, &listener, id).await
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
