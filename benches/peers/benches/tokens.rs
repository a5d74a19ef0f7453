//! jeton's tokens next to those of PASETO and JWT, with the same claims and kind of signature:
//! `cargo bench --manifest-path benches/peers/Cargo.toml`.

#![allow(clippy::unwrap_used, reason = "a benchmark panics on errors")]

#[allow(dead_code, reason = "operations of the ledger, too")]
#[path = "../../support/operations.rs"]
mod operations;

use std::hint::black_box;

use criterion::{Criterion, criterion_group, criterion_main};
use jeton::keyring::Keyring;
use jeton::token::{KeyPurpose, TrustedKey, verify};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use pasetors::Public;
use pasetors::keys::{AsymmetricPublicKey, AsymmetricSecretKey};
use pasetors::token::UntrustedToken;
use pasetors::version4::{PublicToken, V4};
use serde_json::{Value, json};

use operations::{key, mint};

criterion_group!(benches, mints, verifies);
criterion_main!(benches);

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

fn mints(criterion: &mut Criterion) {
    let (ours, ((paseto_key, _), (jwt_key, _))) = (key(), other_keys());
    let mut group = criterion.benchmark_group("mint");
    group.bench_function("jeton", |bencher| bencher.iter(|| mint(black_box(1), &ours)));
    group.bench_function("PASETO", |bencher| bencher.iter(|| paseto(&paseto_key)));
    group.bench_function("JWT", |bencher| bencher.iter(|| jwt(&jwt_key)));
}

fn verifies(criterion: &mut Criterion) {
    let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key().verifying_key() };
    let keys = Keyring::new([("a key".into(), trusted)]).unwrap();
    let ((paseto_key, paseto_public), (jwt_key, jwt_public)) = other_keys();
    let mut group = criterion.benchmark_group("verify");
    let token = mint(0, &key());
    group.bench_function("jeton", |bencher| {
        bencher.iter(|| verify(black_box(&token), &keys).unwrap());
    });
    let token = paseto(&paseto_key);
    group.bench_function("PASETO", |bencher| {
        bencher.iter(|| {
            let token = UntrustedToken::<Public, V4>::try_from(black_box(&token)).unwrap();
            let trusted = PublicToken::verify(&paseto_public, &token, None, None).unwrap();
            serde_json::from_str::<Value>(trusted.payload()).unwrap()
        });
    });
    let (token, rules) = (jwt(&jwt_key), Validation::new(Algorithm::EdDSA));
    group.bench_function("JWT", |bencher| {
        bencher.iter(|| {
            jsonwebtoken::decode::<Value>(black_box(&token), &jwt_public, &rules).unwrap()
        });
    });
}
