//! jeton's tokens next to those of PASETO and JWT, with the same claims and kind of signature.

#![allow(clippy::unwrap_used, reason = "a benchmark panics on errors")]

#[path = "../../support/figures.rs"]
mod figures;
#[allow(dead_code, reason = "operations of the ledger, too")]
#[path = "../../support/operations.rs"]
mod operations;

use std::hint::black_box;
use std::time::Instant;

use jeton_core::keyring::Keyring;
use jeton_core::token::{KeyPurpose, TrustedKey, verify};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use pasetors::Public;
use pasetors::keys::{AsymmetricPublicKey, AsymmetricSecretKey};
use pasetors::token::UntrustedToken;
use pasetors::version4::{PublicToken, V4};
use serde_json::{Value, json};

use figures::{print_rates, size};
use operations::{key, mint};

fn main() {
    let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key().verifying_key() };
    let (key, keys) = (key(), Keyring::new([("a key".into(), trusted)]).unwrap());
    let ((paseto_key, paseto_public), (jwt_key, jwt_public)) = other_keys();
    let mint_ours = || mint(black_box(1), &key);
    let ours = mint_ours();
    let verify_ours = || verify(black_box(&ours), &keys).unwrap();

    let token = paseto(&paseto_key);
    compare("mint a token | mint a PASETO (pasetors)", mint_ours, || paseto(&paseto_key));
    compare("verify a token | verify a PASETO", verify_ours, || {
        let token = UntrustedToken::<Public, V4>::try_from(black_box(&token)).unwrap();
        let trusted = PublicToken::verify(&paseto_public, &token, None, None).unwrap();
        serde_json::from_str::<Value>(trusted.payload()).unwrap()
    });

    let (token, rules) = (jwt(&jwt_key), Validation::new(Algorithm::EdDSA));
    compare("mint a token | mint a JWT (jsonwebtoken)", mint_ours, || jwt(&jwt_key));
    compare("verify a token | verify a JWT", verify_ours, || {
        jsonwebtoken::decode::<Value>(black_box(&token), &jwt_public, &rules).unwrap()
    });
}

/// Alternates between two operations, and prints their rates.
fn compare<T, U>(name: &str, ours: impl Fn() -> T, other: impl Fn() -> U) {
    let rounds: Vec<_> =
        (0..size(15, 1)).map(|_| (per_second(&ours), per_second(&other))).collect();
    print_rates(name, &rounds);
}

fn per_second<T>(operation: impl Fn() -> T) -> f64 {
    let (started, times) = (Instant::now(), size(1_000, 1));
    (0..times).for_each(|_| drop(black_box(operation())));
    f64::from(times) / started.elapsed().as_secs_f64()
}

/// The same claims as those of [`mint`], for the others' tokens.
fn claims() -> Value {
    json!({
        "sub": "alice@example.com", "kind": "user-locked", "jti": "AQEBAQAAAAAAAAAAAAAAAA",
        "iat": 1_800_000_000_u64, "exp": 4_000_000_000_u64, "uses": 1,
    })
}

/// Returns both halves of [`key`] as the others take them: for PASETO, and for JWT.
fn other_keys() -> ((AsymmetricSecretKey<V4>, AsymmetricPublicKey<V4>), (EncodingKey, DecodingKey))
{
    let (seed, public) = (key().dangerous_seed(), key().verifying_key().to_bytes());
    let secret = AsymmetricSecretKey::from(&[*seed, public].concat()).unwrap();
    // RFC 8410, section 7: the fixed bytes before the seed.
    let pkcs8 =
        [b"\x30\x2e\x02\x01\0\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20", &seed[..]].concat();
    (
        (secret, AsymmetricPublicKey::from(&public).unwrap()),
        (EncodingKey::from_ed_der(&pkcs8), DecodingKey::from_ed_der(&public)),
    )
}

fn paseto(key: &AsymmetricSecretKey<V4>) -> String {
    PublicToken::sign(key, claims().to_string().as_bytes(), None, None).unwrap()
}

fn jwt(key: &EncodingKey) -> String {
    jsonwebtoken::encode(&Header::new(Algorithm::EdDSA), &claims(), key).unwrap()
}
