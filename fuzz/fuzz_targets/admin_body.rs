//! No body of a request causes an error that can steer a terminal.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_service::listeners::admin::fuzzing::body(data));
