//! The forms of pages. These are in UTF-8; actix-web's own reader has 0.2 MB of other encodings.

use actix_web::http::StatusCode;
use actix_web::web::{Payload, Query};
use actix_web::{HttpMessage as _, HttpRequest};
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::BODY_TIME;

/// The most bytes of a form.
const LEN_MAX: usize = 16 * 1024;

/// Reads the form in the body of a request, which must arrive within [`BODY_TIME`]. On failure,
/// returns the status of the response.
pub(crate) async fn read<T: DeserializeOwned>(
    request: &HttpRequest,
    body: Payload,
) -> Result<T, StatusCode> {
    if !request.content_type().eq_ignore_ascii_case("application/x-www-form-urlencoded") {
        return Err(StatusCode::UNSUPPORTED_MEDIA_TYPE);
    }
    let body = timeout(BODY_TIME, body.to_bytes_limited(LEN_MAX)).await;
    let body = body.map_err(|_| StatusCode::REQUEST_TIMEOUT)?;
    let body = body.map_err(|_| StatusCode::PAYLOAD_TOO_LARGE)?;
    let form = body.ok().and_then(|body| Query::from_query(&String::from_utf8_lossy(&body)).ok());
    form.map(Query::into_inner).ok_or(StatusCode::BAD_REQUEST)
}
