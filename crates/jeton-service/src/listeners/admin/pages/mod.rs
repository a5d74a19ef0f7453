//! The admin pages: what `/api/v1` offers, for people.
//!
//! Lists are rendered here, filtered with plain forms and paged with plain links, so they work
//! without scripts. Changes go through the modules in `templates/admin/scripts` to `/api/v1`,
//! which makes every decision.
//!
//! `sign_in`, `overview`, `users`, `user`, `tokens`, `devices`, `activity` and `nodes` are one page
//! each. They share `frame` (the header of each page), `rows` (users, devices and problems in
//! words), `listing`, `search` and `search_form` (what all lists can do), `link_form`, `query`,
//! `error`, `response`, `link` (addresses) and `assets`. `provider` signs a company account in, and
//! `event_text` words the events of `activity`.

mod activity;
mod assets;
mod devices;
mod error;
mod event_text;
mod frame;
mod link;
mod link_form;
mod listing;
mod nodes;
mod overview;
mod provider;
mod query;
mod remedies;
mod resending;
mod response;
mod rows;
mod search;
mod search_form;
mod shown_links;
mod sign_in;
mod tokens;
mod user;
mod users;

#[cfg(test)]
mod tests;

use actix_web::guard::{self, GuardContext};
use actix_web::http::{Method, header};
use actix_web::web::{self, ServiceConfig};
use actix_web::{FromRequest, Handler, HttpResponse, Resource};

use crate::sign_in::OPERATOR_CALLBACK_PATH;
use error::PageError;
use link::{ACTIVITY, DEVICES, NODES, OVERVIEW, PROVIDER, SERVER, SIGN_IN, TOKENS, USERS};

/// Adds the pages to the admin listener.
pub(super) fn configure(app: &mut ServiceConfig) {
    assets::configure(app);
    let search = || web::post().to(search_form::submit);
    app.service(page("/", sign_in::start))
        .service(
            web::resource(SIGN_IN)
                .route(web::get().to(sign_in::show))
                .route(web::post().to(sign_in::submit)),
        )
        .route(PROVIDER, web::get().to(provider::begin))
        .route(OPERATOR_CALLBACK_PATH, web::get().to(provider::finish))
        .route("/sign-out", web::post().to(sign_in::sign_out))
        .service(page(OVERVIEW.path, overview::show))
        .service(page(USERS.path, users::show).route(search()))
        .service(page("/users/{name}", user::show))
        .service(page(TOKENS.path, tokens::show).route(search()))
        .service(page(DEVICES.path, devices::show).route(search()))
        .service(page(ACTIVITY.path, activity::show).route(search()))
        .service(page(NODES.path, nodes::show))
        .service(page(SERVER.path, nodes::show))
        .service(
            web::resource("/{path:.*}")
                .guard(guard::fn_guard(accepts_error_page))
                .to(error::not_found),
        );
}

/// Returns the resource of a page, for GET and HEAD.
fn page<F, Args>(path: &'static str, show: F) -> Resource
where
    F: Handler<Args, Output = Result<HttpResponse, PageError>>,
    Args: FromRequest + 'static,
{
    web::resource(path).route(web::get().to(show.clone())).route(web::head().to(show))
}

/// Returns `true` for a browser's request outside of the API. Other requests get their errors as
/// JSON.
fn accepts_error_page(context: &GuardContext<'_>) -> bool {
    let head = context.head();
    let accept = head.headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    head.method == Method::GET
        && !head.uri.path().starts_with("/api/")
        && accept.is_some_and(|accept| accept.contains("text/html"))
}
