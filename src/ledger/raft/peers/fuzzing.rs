//! What must hold for any bytes from another node: for the fuzzer and its seeds.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::message::{MESSAGE_FORMATS, Request, Response, decode_body, decode_head, encode};

/// A request or a response that is accepted means the same after it is encoded and decoded again.
pub fn message(data: &[u8]) {
    for recode in [recode::<Request>, recode::<Response>] {
        if let Some(once) = recode(data) {
            assert_eq!(recode(&once), Some(once), "a message changed");
        }
    }
}

fn recode<T: DeserializeOwned + Serialize>(bytes: &[u8]) -> Option<Vec<u8>> {
    let (format, head, body) = decode_head(bytes, &MESSAGE_FORMATS).ok()?;
    encode(format, &head, &decode_body::<T>(body).ok()?).ok()
}
