//! No greeting between nodes is accepted without the shared secret.
#![no_main]

use jeton_service::listeners::cluster::fuzzing::join_message;

libfuzzer_sys::fuzz_target!(|data: &[u8]| join_message(data));
