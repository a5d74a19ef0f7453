//! Any configuration of a VPN server is read or refused by line, and no secret of it is kept.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| jeton_service::node::config::fuzzing::server_config(data));
