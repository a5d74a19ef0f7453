//! The table of all routes. The router and the API document are built from it; a test checks that
//! the annotations of the handlers have the same paths.

use std::future::ready;
use std::sync::LazyLock;

use actix_web::http::{Method, header};
use actix_web::web::{self, Data, ServiceConfig};
use actix_web::{HttpResponse, Resource, ResponseError as _, Route, guard};
use utoipa::OpenApi;

use super::totals::Totals;
use super::{
    access_limits, access_server, activity, blocks, clock, devices, downloads, health, inspect,
    invites, ledger_state, loss, members, metrics, mint, names, notice, openapi, overview, owners,
    records, renewals, revocations, servers, session_info, staff, staff_runs, status, tokens,
    user_settings, users, ways_in,
};
use crate::listeners::admin::error::AdminError;

/// One entry of the table.
pub(in crate::listeners::admin) struct ApiRoute {
    pub(in crate::listeners::admin) method: Method,
    pub(in crate::listeners::admin) path: &'static str,
    handler: fn() -> Route,
}

/// Builds the routes and the operations of the document from one table.
macro_rules! routes {
    ($($method:ident $path:literal => $($handler:ident)::+;)*) => {
        /// All routes except the web pages.
        pub(in crate::listeners::admin) static ROUTES: &[ApiRoute] = &[$(ApiRoute {
            method: Method::$method,
            path: $path,
            handler: || web::to($($handler)::+),
        },)*];

        #[derive(OpenApi)]
        #[openapi(paths($($($handler)::+,)*))]
        struct Operations;
    };
}

routes! {
    GET "/api/v1/session" => session_info::show;
    GET "/api/v1/tokens" => tokens::list;
    POST "/api/v1/tokens" => mint::mint;
    POST "/api/token-url" => access_server::token_url;
    POST "/api/auth/login/userpassword" => access_server::log_in;
    POST "/api/auth/token/renew" => access_server::renew;
    POST "/api/v1/records" => records::record;
    GET "/api/v1/access-limits" => access_limits::list;
    GET "/api/v1/renewals" => renewals::plan;
    POST "/api/v1/renewals/reminders" => renewals::remind;
    POST "/api/v1/staff-tables" => staff::table;
    POST "/api/v1/staff-plans" => staff::plan;
    POST "/api/v1/staff-runs" => staff_runs::decide;
    POST "/api/v1/staff-runs/reports" => staff_runs::changes;
    POST "/api/v1/staff-runs/results" => staff_runs::end;
    POST "/api/v1/inspect" => inspect::inspect;
    POST "/api/v1/revocations" => revocations::revoke;
    GET "/api/v1/ended-downloads" => revocations::ended_downloads;
    GET "/api/v1/servers" => servers::list;
    POST "/api/v1/servers" => servers::add;
    POST "/api/v1/servers/removals" => servers::remove;
    GET "/api/v1/downloads" => downloads::list;
    GET "/api/v1/devices" => devices::list;
    POST "/api/v1/devices/labels" => devices::label;
    POST "/api/v1/devices/owners" => owners::assign;
    POST "/api/v1/names" => names::resolve;
    GET "/api/v1/users" => users::list;
    GET "/api/v1/users/{user}" => users::show;
    POST "/api/v1/users/{user}/settings" => user_settings::set;
    PUT "/api/v1/users/{user}/autologin" => users::permit;
    PUT "/api/v1/users/{user}/blocked" => blocks::set;
    POST "/api/v1/blocks" => blocks::add;
    POST "/api/v1/ways-in" => ways_in::list;
    POST "/api/v1/verdicts" => ways_in::verdicts;
    POST "/api/v1/devices/revocations" => ways_in::revoke_device;
    POST "/api/v1/last-days" => user_settings::set_last_days;
    POST "/api/v1/last-days/confirmations" => ways_in::confirm_last_days;
    GET "/api/v1/status" => status::show;
    GET "/api/v1/overview" => overview::show;
    GET "/api/v1/notice" => notice::show;
    GET "/api/v1/state" => ledger_state::show;
    GET "/api/v1/backup" => ledger_state::backup;
    GET "/api/v1/activity" => activity::list;
    GET "/api/v1/cluster" => members::list;
    POST "/api/v1/cluster/changes" => members::change;
    POST "/api/v1/cluster/invites" => invites::invite;
    POST "/api/v1/clock" => clock::trust;
    POST "/api/v1/loss" => loss::acknowledge;
    GET "/metrics" => metrics::show;
    GET "/openapi.json" => openapi::show;
    GET "/healthz" => health::alive;
    GET "/readyz" => health::ready;
}

/// The API document, as the annotations have it.
#[cfg_attr(not(test), expect(dead_code, reason = "the program serves the copy in docs/"))]
pub(in crate::listeners::admin) static DOCUMENT: LazyLock<String> =
    LazyLock::new(|| openapi::describe(Operations::openapi()));

/// Adds the routes to an application. Requests without a route are answered in JSON.
pub(in crate::listeners::admin) fn configure(app: &mut ServiceConfig) {
    app.app_data(Data::new(Totals::default()));
    let mut paths: Vec<_> = ROUTES.iter().map(|route| route.path).collect();
    paths.sort_unstable();
    paths.dedup();
    for path in paths {
        app.service(resource(path));
    }
    app.default_service(web::to(not_found));
}

/// Adds only the routes for monitoring systems.
pub(in crate::listeners::admin) fn configure_monitoring(app: &mut ServiceConfig) {
    for path in ["/metrics", "/healthz", "/readyz"] {
        app.service(resource(path));
    }
    app.default_service(web::to(not_found));
}

fn resource(path: &'static str) -> Resource {
    let mut resource = web::resource(path);
    let mut allowed = Vec::new();
    for route in ROUTES.iter().filter(|route| route.path == path) {
        resource = resource.route((route.handler)().method(route.method.clone()));
        allowed.push(route.method.as_str());
        if route.method == Method::GET {
            resource = resource.route((route.handler)().guard(guard::Head()));
            allowed.push("HEAD");
        }
    }
    let allowed = allowed.join(", ");
    resource.default_service(web::to(move || ready(not_allowed(&allowed))))
}

async fn not_found() -> HttpResponse {
    AdminError::NotFound.error_response()
}

fn not_allowed(allowed: &str) -> HttpResponse {
    let mut response = AdminError::Method.error_response();
    if let Ok(allowed) = header::HeaderValue::from_str(allowed) {
        response.headers_mut().insert(header::ALLOW, allowed);
    }
    response
}
