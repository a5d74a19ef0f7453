//! The body of a request, as bytes.
//!
//! It is parsed only after the sender was admitted, so that others learn nothing from what is wrong
//! with it.

use std::pin::Pin;

use actix_web::dev::Payload;
use actix_web::http::StatusCode;
use actix_web::web::Bytes;
use actix_web::{FromRequest, HttpRequest};
use jeton_api::json::staff::STAFF_MAX;
use jeton_net::http_server::body;

use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::request_fault::RequestFault;

/// The most bytes a request body may have.
const BODY_MAX: usize = 16 * 1024;

/// Maximum number of JSON values in a body. This leaves room for five lists of [`STAFF_MAX`] names, and
/// for as many rows of 14 values.
const VALUES_MAX: usize = 20 * STAFF_MAX;

/// Maximum number of objects and arrays among them, each of which takes many times the memory of a
/// name. A row of a staff list has one of each.
const CONTAINERS_MAX: usize = 2 * STAFF_MAX + 1_000;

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
        body::read(payload, len_max).await.map(Self).map_err(AdminError::of_body)
    }
}

impl AdminError {
    /// Returns the error for the `status` with which a body could not be read.
    pub(in crate::listeners::admin) fn of_body(status: StatusCode) -> Self {
        match status {
            StatusCode::PAYLOAD_TOO_LARGE => Self::TooLarge,
            StatusCode::UNSUPPORTED_MEDIA_TYPE => RequestFault::NoForm.into(),
            _ => RequestFault::BodyIncomplete.into(),
        }
    }
}

/// Rejects `json` with too many values, before the parser allocates them. Parsed values can take a
/// hundred times the size of their text, so a limit on bytes is not enough.
pub(super) fn check_value_count(json: &[u8]) -> Result<(), RequestFault> {
    let (mut containers, mut commas) = (0, 0);
    let (mut is_in_string, mut is_escaped) = (false, false);
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_in_string = !is_in_string,
            b'\\' if is_in_string => is_escaped = true,
            b'[' | b'{' if !is_in_string => containers += 1,
            b',' if !is_in_string => commas += 1,
            _ => {}
        }
    }
    // Each value but the outermost follows a comma, or is the first in its container.
    if containers > CONTAINERS_MAX {
        Err(RequestFault::TooMany { what: "objects and arrays", max: CONTAINERS_MAX })
    } else if containers + commas >= VALUES_MAX {
        Err(RequestFault::TooMany { what: "values", max: VALUES_MAX })
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(item: &str, count: usize) -> String {
        format!("[{}{item}]", format!("{item},").repeat(count - 1))
    }

    #[test]
    fn admits_the_largest_staff_list() {
        let row = r#"{"user":"a","addresses":["a@b","c@d"],"line":1,"meaning":"staff","until":null,"cause":""}"#;
        let names = list(r#""a""#, STAFF_MAX);
        let lists =
            ["a", "b", "c", "d", "e"].map(|field| format!(r#""{field}":{names},"#)).concat();
        let body = format!(r#"{{{lists}"rows":{}}}"#, list(row, STAFF_MAX));
        assert!(check_value_count(body.as_bytes()).is_ok());
    }

    #[test]
    fn counts_values_and_containers_but_nothing_inside_strings() {
        for (item, count, is_admitted) in [
            ("0", VALUES_MAX - 1, true),
            ("0", VALUES_MAX, false),
            ("{}", CONTAINERS_MAX - 1, true),
            ("{}", CONTAINERS_MAX, false),
            (r#""\"{[""#, CONTAINERS_MAX, true),
            (r#""\\",[]"#, CONTAINERS_MAX, false),
        ] {
            assert_eq!(
                check_value_count(list(item, count).as_bytes()).is_ok(),
                is_admitted,
                "{item}"
            );
        }
    }
}
