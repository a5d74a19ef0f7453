//! The metadata in a tls-crypt-v2 key is read as it was written.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_core::profile::fuzzing::key_metadata(data));
