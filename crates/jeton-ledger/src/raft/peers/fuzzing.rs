//! What must hold for any bytes from another node: for the fuzzer and its seeds.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::message::{MESSAGE_FORMATS, Request, Response, decode_body, decode_head, encode};

/// A request or a response that is accepted means the same after it is encoded and decoded again.
pub fn message(data: &[u8]) {
    for recode in [recode::<Request>, recode::<Response>] {
        if let Some(once) = recode(data) {
            assert_eq!(recode(&once.0), Some(once), "a message changed");
        }
    }
}

/// Returns a message encoded again, and the value that was read, as text.
fn recode<T: Debug + DeserializeOwned + Serialize>(bytes: &[u8]) -> Option<(Vec<u8>, String)> {
    let (format, head, body) = decode_head(bytes, &MESSAGE_FORMATS).ok()?;
    let body: T = decode_body(body).ok()?;
    let encoded = encode(format, &head, &body);
    Some((encoded.unwrap_or_else(|_| panic!("{body:?} does not encode")), format!("{body:?}")))
}
