//! No body of a request causes an error that can steer a terminal.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton::admin::fuzzing::body(data));
