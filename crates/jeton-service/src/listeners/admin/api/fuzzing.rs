//! What must hold for any body of a request: for the fuzzer and its seeds.

use jeton_core::text::plain_text::steers;

use super::fields::Fields;
use crate::listeners::admin::error::AdminError;

/// No error can steer a terminal, and a revocation is read as the command line writes it.
pub fn body(data: &[u8]) {
    read(data, super::mint::read);
    read(data, super::access_server::read);
    read(data, super::members::read);
    read(data, super::access_server::password);
    read(data, super::records::read);
    read(data, super::names::read);
    read(data, super::owners::read);
    read(data, super::staff::read);
    read(data, super::staff::read_table);
    read(data, super::staff_runs::read);
    if let Some(revocation) = read(data, super::revocations::read) {
        let written = serde_json::to_vec(&revocation).unwrap_or_default();
        assert_eq!(read(&written, super::revocations::read), Some(revocation));
    }
}

fn read<T>(json: &[u8], take: fn(&mut Fields) -> Result<T, AdminError>) -> Option<T> {
    let read = Fields::from_json(json).and_then(|fields| fields.read(take));
    read.inspect_err(|error| assert!(!error.to_string().contains(steers), "{error:?}")).ok()
}
