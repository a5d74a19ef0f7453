//! The operations whose instructions `make instructions` counts: `instructions OPERATION TIMES`.

#![allow(clippy::unwrap_used, reason = "it panics on errors")]

#[path = "support/operations.rs"]
mod operations;

use std::hint::black_box;

use jeton_core::keyring::Keyring;
use jeton_core::token::{KeyPurpose, TrustedKey, verify};
use jeton_ledger::snapshot;

use operations::{key, mint, spent};

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [operation, times] = arguments.as_slice() else { panic!("usage: OPERATION TIMES") };
    let numbers = 0..times.parse().unwrap();
    match operation.as_str() {
        "mint" => {
            let key = key();
            numbers.for_each(|number| drop(black_box(mint(number, &key))));
        }
        "verify" => {
            let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key().verifying_key() };
            let keys = Keyring::new([("a key".into(), trusted)]).unwrap();
            let token = mint(0, &key());
            numbers.for_each(|_| drop(black_box(verify(black_box(&token), &keys).unwrap())));
        }
        "spend" => drop(black_box(spent(numbers))),
        "snapshot" => {
            let state = spent(0..1_000);
            numbers.for_each(|_| drop(black_box(snapshot::encode(&state))));
        }
        "restore" => {
            let bytes = snapshot::encode(&spent(0..1_000));
            numbers.for_each(|_| drop(black_box(snapshot::decode(&bytes).unwrap())));
        }
        unknown => panic!("no such operation: {unknown}"),
    }
}
