//! Each call that `clippy.toml` bans. If clippy stops noticing one, its `expect` is unfulfilled, and
//! `make lint` fails.

#![expect(dead_code, reason = "only clippy reads it")]

use ed25519_dalek::{Signature, SigningKey, Verifier as _};

fn clocks() {
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = std::time::SystemTime::now();
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = std::time::UNIX_EPOCH.elapsed();
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = jiff::Timestamp::now();
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = jiff::ZonedDateTime::now();
}

fn lax_verification(key: &SigningKey, signature: &Signature) {
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = key.verifying_key().verify(b"", signature);
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = key.verify(b"", signature);
}

#[cfg(feature = "server")]
fn default_curve() {
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = rcgen::KeyPair::generate();
}

fn unlimited_reads(mut file: std::fs::File) {
    use std::io::Read as _;

    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = std::fs::read("");
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = std::fs::read_to_string("");
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = std::io::read_to_string(&file);
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = file.read_to_end(&mut Vec::new());
    #[expect(clippy::disallowed_methods, reason = "banned")]
    let _ = file.read_to_string(&mut String::new());
}
