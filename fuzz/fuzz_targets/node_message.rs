//! An accepted message between nodes is encoded and decoded unchanged.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_ledger::raft::fuzzing::message(data));
