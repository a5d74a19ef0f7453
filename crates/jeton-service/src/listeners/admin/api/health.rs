//! `GET /healthz` and `GET /readyz`: whether jeton is running, and whether it could grant a use
//! now. They need no token: monitoring systems have none, and a node that cannot check tokens must
//! still say why. The reason is complete, so other machines need a token for it, except at
//! `metrics.listen`; the public listener leaves out paths and nodes.

use actix_web::http::StatusCode;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use jeton_core::problem::Problem;

use crate::listeners::admin::AdminError;
use crate::listeners::admin::listener::AdminListener;

/// Whether jeton is running
#[utoipa::path(
    get,
    path = "/healthz",
    operation_id = "healthz",
    security(()),
    responses((status = 200, description = "jeton is running", body = String, content_type = "text/plain")),
)]
pub(super) async fn alive() -> HttpResponse {
    text(StatusCode::OK, "ok\n")
}

/// Whether jeton could count a use of a link now
#[utoipa::path(
    get,
    path = "/readyz",
    operation_id = "readyz",
    security(()),
    responses(
        (status = 200, description = "jeton is ready", body = String, content_type = "text/plain"),
        (status = 503, description = "jeton is not ready, for instance because its disk failed or \
                                      its cluster has no majority",
            body = String, content_type = "text/plain"),
    ),
)]
pub(super) async fn ready(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, AdminError> {
    listener.enter_to_monitor(&request)?;
    Ok(match listener.service.ledger.status().ready {
        Ok(()) => text(StatusCode::OK, "ok\n"),
        Err(why) => {
            let mut reasons = vec![why.to_string()];
            reasons.extend(
                listener.service.cluster.peer_errors().iter().map(Problem::to_unnamed_line),
            );
            let reasons = reasons.join("; ");
            text(StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {reasons}\n"))
        }
    })
}

fn text(status: StatusCode, text: impl Into<String>) -> HttpResponse {
    HttpResponse::build(status).content_type("text/plain; charset=utf-8").body(text.into())
}
