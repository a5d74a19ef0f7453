//! The bodies of requests, within limits of length and time.

use actix_web::body::{BodyStream, to_bytes_limited};
use actix_web::dev::Payload;
use actix_web::http::StatusCode;
use actix_web::web::{Bytes, Query};
use actix_web::{HttpMessage as _, HttpRequest};
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::BODY_TIME;

/// The most bytes of a form.
const FORM_LEN_MAX: usize = 16 * 1024;

/// Reads a body of up to `len_max` bytes, which must arrive within [`BODY_TIME`]. On failure, returns
/// the status of the response.
pub async fn read(body: Payload, len_max: usize) -> Result<Bytes, StatusCode> {
    timeout(BODY_TIME, to_bytes_limited(BodyStream::new(body), len_max))
        .await
        .map_err(|_| StatusCode::REQUEST_TIMEOUT)?
        .map_err(|_| StatusCode::PAYLOAD_TOO_LARGE)?
        .map_err(|_| StatusCode::BAD_REQUEST)
}

/// Reads the form of a page, as [`read`] does. Forms are in UTF-8.
pub async fn read_form<T: DeserializeOwned>(
    request: &HttpRequest,
    body: Payload,
) -> Result<T, StatusCode> {
    if !request.content_type().eq_ignore_ascii_case("application/x-www-form-urlencoded") {
        return Err(StatusCode::UNSUPPORTED_MEDIA_TYPE);
    }
    let body = read(body, FORM_LEN_MAX).await?;
    let form = Query::from_query(&String::from_utf8_lossy(&body));
    form.map(Query::into_inner).map_err(|_| StatusCode::BAD_REQUEST)
}
