//! The rules for ended downloads have one encoding.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_ledger::fuzzing::download_rules(data));
