//! What must hold for any configuration: for the fuzzer and its seeds.

use std::path::Path;

use super::{Config, Environment, Origin};
pub use jeton_openvpn::server::fuzzing::server_config;

/// Any text can be read, and each fault names a line that it has, or its end.
pub fn config(data: &[u8]) {
    let Ok(text) = str::from_utf8(data) else { return };
    let (_, faults) = Config::parse(text, &Environment::default(), Path::new("jeton.toml"));
    let lines = 1..=text.split('\n').count();
    for fault in faults {
        assert!(!matches!(fault.origin, Origin::Line(line) if !lines.contains(&line)), "{fault}");
    }
}
