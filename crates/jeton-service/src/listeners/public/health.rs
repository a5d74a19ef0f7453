//! Health checks: whether this node is alive and whether it can deliver profiles.
//!
//! Anyone may ask, so the reason contains no path, name or system error. The log and the admin listener
//! have the details.

use actix_web::HttpResponse;
use actix_web::http::StatusCode;

use super::listener::PublicListener;

pub(super) fn alive() -> HttpResponse {
    line(StatusCode::OK, "ok\n")
}

pub(super) fn ready(listener: &PublicListener) -> HttpResponse {
    match listener.readiness() {
        Ok(()) => line(StatusCode::OK, "ok\n"),
        Err(why) => line(StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {why}\n")),
    }
}

fn line(status: StatusCode, text: impl Into<String>) -> HttpResponse {
    HttpResponse::build(status).content_type("text/plain; charset=utf-8").body(text.into())
}
