//! Any configuration can be read, and its faults name its lines.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_service::node::config::fuzzing::config(data));
