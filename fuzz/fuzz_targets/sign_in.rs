//! No cookie and no answer of a sign-in provider is accepted without its signature.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_service::sign_in::fuzzing::sign_in(data));
