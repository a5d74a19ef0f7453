//! A table gives at most one order a line, and none that is forbidden.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_tables::fuzzing::orders(data));
