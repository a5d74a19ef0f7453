//! A PKI's index is read whole or rejected.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_core::profile::fuzzing::index(data));
