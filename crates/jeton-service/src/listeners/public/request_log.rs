//! One log line for each request, for debugging: its route, status and duration.
//!
//! Path, query and headers are not logged, because they may contain a token. Health checks are not
//! logged either. The lines need `log.level = "debug"`, because any client could fill the disk with
//! them. The redemption log has what operators need.

use std::time::Instant;

use actix_web::http::{Method, StatusCode};
use jeton_ledger::RequestId;

use super::request_id;
use super::route::Route;

/// Returns the start of a request, unless no lines are written.
pub(super) fn begin() -> Option<Instant> {
    tracing::enabled!(target: "jeton::request", tracing::Level::INFO).then(Instant::now)
}

/// Writes the line of a request that was answered with `status`.
pub(super) fn write_line(
    route: Option<Route>,
    method: &Method,
    status: StatusCode,
    id: RequestId,
    begun: Instant,
) {
    if matches!(route, Some(Route::Alive | Route::Ready | Route::LinkCheck)) {
        return;
    }
    tracing::info!(
        target: "jeton::request",
        route = route.map_or("none", Route::pattern),
        method = name_of(method),
        status = status.as_u16(),
        micros = u64::try_from(begun.elapsed().as_micros()).unwrap_or(u64::MAX),
        request_id = request_id::to_hex(id),
    );
}

/// Returns the name of a standard method, or `OTHER`: clients can invent names.
fn name_of(method: &Method) -> &'static str {
    match *method {
        Method::GET => "GET",
        Method::HEAD => "HEAD",
        Method::POST => "POST",
        Method::PUT => "PUT",
        Method::DELETE => "DELETE",
        Method::PATCH => "PATCH",
        Method::OPTIONS => "OPTIONS",
        Method::CONNECT => "CONNECT",
        Method::TRACE => "TRACE",
        _ => "OTHER",
    }
}
