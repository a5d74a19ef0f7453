//! `GET /metrics`: the metrics, for a monitoring system. They contain no user, no token and no
//! address, but the ids of nodes. From another machine they need a token, except at `metrics.listen`.

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use jeton_access::activity::metrics::CONTENT_TYPE;

use crate::listeners::admin::AdminError;
use crate::listeners::admin::listener::AdminListener;

/// Show the metrics of this node
///
/// The format is OpenMetrics text. The manual explains each metric.
#[utoipa::path(
    get,
    path = "/metrics",
    operation_id = "metrics",
    security(()),
    responses((status = 200, description = "The metrics", body = String,
        content_type = "application/openmetrics-text")),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<HttpResponse, AdminError> {
    listener.enter_to_monitor(&request)?;
    Ok(match listener.service.metrics.show(&listener.service.readings()) {
        Ok(text) => HttpResponse::Ok().content_type(CONTENT_TYPE).body(text),
        Err(std::fmt::Error) => HttpResponse::InternalServerError().finish(),
    })
}
