//! Request ids: where they come from and how logs show them.
//!
//! Each request draws its id from the kernel. Ids that were drawn ahead would be used again by a
//! restored snapshot of a virtual machine, and a repeated id is not counted.

use std::fmt::Debug;
use std::io;

use jeton_core::os::random;
use jeton_core::text::hex;
use jeton_ledger::RequestId;

/// A source of request ids. Each id must be new: the ledger takes two requests with the same id for
/// one.
pub trait RequestIds: Debug + Send + Sync {
    /// Returns the next id.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no id. The request is then refused unread.
    fn next(&self) -> io::Result<RequestId>;
}

/// Request ids from the system's random source.
#[derive(Clone, Copy, Debug, Default)]
pub struct RandomRequestIds;

impl RequestIds for RandomRequestIds {
    fn next(&self) -> io::Result<RequestId> {
        random::bytes().map(RequestId).map_err(io::Error::other)
    }
}

/// Reads what [`to_hex`] wrote.
pub(super) fn from_hex(text: &str) -> Option<RequestId> {
    hex::parse_lower(text).map(RequestId)
}

/// Returns a request id as 32 hexadecimal digits.
pub(super) fn to_hex(id: RequestId) -> String {
    hex::lower(&id.0)
}
