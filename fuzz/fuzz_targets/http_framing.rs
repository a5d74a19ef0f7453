//! A connection ends each request where actix does.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_net::fuzzing::framing(data));
