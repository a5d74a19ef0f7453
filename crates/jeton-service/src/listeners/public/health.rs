//! Health checks: whether this node is alive and whether it can deliver profiles.
//!
//! Anyone may ask, so the reason contains no path, name or system error. The log and the admin listener
//! have the details.

use actix_web::http::StatusCode;
use actix_web::{HttpRequest, HttpResponse};
use jeton_net::http_server::{UnknownClient, note_health_check};

use super::listener::PublicListener;
use crate::service::health::links::{LEDGER_HEADER, NO_CLIENT_HEADER};

pub(super) fn alive(request: &HttpRequest) -> HttpResponse {
    note_health_check(request);
    line(StatusCode::OK, "ok\n")
}

pub(super) fn ready(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    note_health_check(request);
    match listener.readiness() {
        Ok(()) => line(StatusCode::OK, "ok\n"),
        Err(why) => line(StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {why}\n")),
    }
}

/// Answers the link check of any node.
pub(super) fn identify(request: &HttpRequest, listener: &PublicListener) -> HttpResponse {
    let mut response = HttpResponse::Ok();
    response.insert_header((LEDGER_HEADER, listener.ledger_mark().unwrap_or_default()));
    // Unlike a recipient, the checking node may have an address in `trusted_proxies`.
    let is_announced =
        request.peer_addr().is_some_and(|peer| listener.proxies.announces(peer.ip()));
    if !is_announced && listener.client(request).is_err_and(|it| it != UnknownClient::OnlyProxies) {
        response.insert_header((NO_CLIENT_HEADER, "1"));
    }
    response.finish()
}

fn line(status: StatusCode, text: impl Into<String>) -> HttpResponse {
    HttpResponse::build(status).content_type("text/plain; charset=utf-8").body(text.into())
}
