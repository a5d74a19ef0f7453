//! The ledger gives the verdicts that a plain count of each link gives.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_ledger::fuzzing::links(data));
