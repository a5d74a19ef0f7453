//! The body of a request, as bytes.
//!
//! It is parsed only after the sender was admitted, so that others learn nothing from what is wrong
//! with it.

use std::pin::Pin;

use actix_web::dev::Payload;
use actix_web::http::StatusCode;
use actix_web::web::Bytes;
use actix_web::{FromRequest, HttpRequest};
use jeton_net::http_server::body;

use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::request_fault::RequestFault;

/// The most bytes a request body may have.
const BODY_MAX: usize = 16 * 1024;

/// The bytes of a body. They may hold a token, so there is no `Debug`.
pub(super) struct RequestBody(pub(super) Bytes);

impl FromRequest for RequestBody {
    type Error = AdminError;
    type Future = Pin<Box<dyn Future<Output = Result<Self, AdminError>>>>;

    fn from_request(_: &HttpRequest, payload: &mut Payload) -> Self::Future {
        Box::pin(Self::read(payload.take(), BODY_MAX))
    }
}

impl RequestBody {
    /// Reads a body of at most `len_max` bytes.
    pub(super) async fn read(payload: Payload, len_max: usize) -> Result<Self, AdminError> {
        body::read(payload, len_max).await.map(Self).map_err(|status| match status {
            StatusCode::PAYLOAD_TOO_LARGE => AdminError::TooLarge,
            _ => RequestFault::BodyIncomplete.into(),
        })
    }
}
