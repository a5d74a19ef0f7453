//! `make bench`: jeton's operations, each next to its lower bound.
//!
//! Each line alternates between two measurements and prints the medians of both and of their ratio.
//! On a shared machine only the ratio means much.
#![allow(clippy::disallowed_methods, reason = "it reads its own files, which need no limit")]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    clippy::cast_precision_loss,
    reason = "a benchmark prints its results and panics on errors"
)]

mod support;

use std::fs::File;
use std::hint::black_box;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use ed25519_dalek::{Signature, Signer as _, VerifyingKey};
use jeton_core::keyring::Keyring;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::profile::{Profile, ProfileError, ProfileSource};
use jeton_core::token::{
    Batch, Claims, KeyPurpose, Lifetime, Nonce, ProfileKind, Purpose, SigningKey, Token,
    TrustedKey, UnixSeconds, UseLimit, UserName, sign, verify,
};
use jeton_ledger::{Ledger, Platform, RequestId};
use jeton_mint::Minter;
use jeton_redeem::cache::CacheSizes;
use jeton_redeem::{Attempt, Intent, Redeemer};
use sha2::{Digest as _, Sha256};

use self::support::figures::{is_filtered, print_rates, report, size};
use self::support::{lone_ledger, spend_for};

fn main() {
    if is_filtered() {
        return;
    }
    println!("{:<50} {:>12} {:>12} {:>8}", "jeton | its bound", "jeton", "bound", "ratio");
    let runtime = support::runtime();
    let token = sign(&claims(), &key()).unwrap();
    let dir = tempfile::tempdir_in(".").unwrap();
    let ledger: Arc<dyn Ledger> = runtime.block_on(lone_ledger(dir.path()));
    let redeemer = redeemer(Arc::clone(&ledger));

    let keys = keyring();
    let (public, message, signature) = raw_signature(&token);
    pair(
        "verify a token | dalek's verify_strict",
        || per_second(2_000, || drop(black_box(verify(black_box(token.as_str()), &keys)))),
        || per_second(2_000, || drop(black_box(public.verify_strict(&message, &signature)))),
    );
    let minter = Minter::new(&key(), "https://vpn.example.com".parse().unwrap());
    let raw_key = ed25519_dalek::SigningKey::from_bytes(&[7; 32]);
    let claims = claims();
    pair(
        "mint a token, in the program | dalek's sign",
        || per_second(2_000, || drop(black_box(minter.sign(black_box(&claims))))),
        || per_second(2_000, || _ = black_box(raw_key.sign(black_box(&message)))),
    );
    report_shared("sign", &|| _ = black_box(raw_key.sign(black_box(&message))));
    report_shared("verify", &|| drop(black_box(public.verify_strict(&message, &signature))));
    pair(
        "verify it again, cached | SHA-256 of its text",
        || per_second(20_000, || drop(black_box(redeemer.keys.verify(black_box(token.as_str()))))),
        || {
            per_second(20_000, || {
                black_box(Sha256::digest(black_box(token.as_str().as_bytes())));
            })
        },
    );
    pair(
        "redeem an unlimited token | dalek's verify_strict",
        || runtime.block_on(redemptions_per_second(&redeemer, &token)),
        || per_second(2_000, || drop(black_box(public.verify_strict(&message, &signature)))),
    );
    for clients in [1, 64, 1_024] {
        pair(
            &format!("spend, {clients} at once | write + fdatasync"),
            || runtime.block_on(spends_per_second(&ledger, clients)),
            || syncs_per_second(dir.path()),
        );
    }
}

/// Alternates between both measurements; prints the medians, in operations per second.
fn pair(name: &str, mut ours: impl FnMut() -> f64, mut bound: impl FnMut() -> f64) {
    let rounds: Vec<_> = (0..size(15, 1)).map(|_| (ours(), bound())).collect();
    print_rates(name, &rounds);
}

/// Reports the seconds that an operation takes if all processors share the work.
fn report_shared(name: &str, operation: &(dyn Fn() + Sync)) {
    let (processors, times) = (thread::available_parallelism().unwrap().get(), size(5_000, 1));
    let round = |_| {
        let (started, work) = (Instant::now(), || (0..times).for_each(|_| operation()));
        thread::scope(|scope| (0..processors).for_each(|_| _ = scope.spawn(work)));
        started.elapsed().as_secs_f64() / (processors * times) as f64
    };
    report(name, (0..5).map(round));
}

fn per_second(times: u32, mut operation: impl FnMut()) -> f64 {
    let started = Instant::now();
    for _ in 0..times {
        operation();
    }
    f64::from(times) / started.elapsed().as_secs_f64()
}

async fn redemptions_per_second(redeemer: &Redeemer, token: &Token) -> f64 {
    let started = Instant::now();
    let times = 5_000;
    for _ in 0..times {
        let intent = Intent::Spend(RequestId([0; 16]));
        let client = [127, 0, 0, 1].into();
        let attempt = Attempt {
            token: token.as_str(),
            client,
            intent,
            public_key: None,
            platform: Platform::Unknown,
            is_import: false,
        };
        black_box(redeemer.redeem(attempt).await.unwrap().profile.text());
    }
    f64::from(times) / started.elapsed().as_secs_f64()
}

async fn spends_per_second(ledger: &Arc<dyn Ledger>, clients: u32) -> f64 {
    let started = Instant::now();
    let granted = spend_for(Duration::from_millis(300), ledger, clients).await;
    f64::from(granted) / started.elapsed().as_secs_f64()
}

/// Measures the lower bound for a durable record on this disk: one sector written over zeros that
/// are already allocated, and one `fdatasync`.
fn syncs_per_second(dir: &Path) -> f64 {
    let path = dir.join("bound");
    let file = File::create(&path).unwrap();
    file.write_all_at(&vec![0; 1 << 20], 0).unwrap();
    file.sync_all().unwrap();
    let started = Instant::now();
    let mut times = 0_u32;
    while started.elapsed() < Duration::from_millis(300) {
        let offset = u64::from(times % 2_048) * 512;
        file.write_all_at(&[0xa5; 512], offset).unwrap();
        file.sync_data().unwrap();
        times += 1;
    }
    f64::from(times) / started.elapsed().as_secs_f64()
}

fn key() -> SigningKey {
    SigningKey::from_seed(&[7; 32])
}

fn keyring() -> Keyring {
    let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key().verifying_key() };
    Keyring::new([("bench".into(), trusted)]).unwrap()
}

fn claims() -> Claims {
    Claims {
        purpose: Purpose::Profile(ProfileKind::UserLocked),
        nonce: Nonce::new(Batch([0; 4]), [1; 12]),
        issued_at: SystemClock.now(),
        lifetime: Lifetime::MAX,
        uses: UseLimit::Unlimited,
        user: UserName::new("alice").unwrap(),
        network: None,
    }
}

/// Returns the key of a token, its signed message and its signature. The time of a verification depends
/// on their bits, so the bound must verify the same ones.
fn raw_signature(token: &Token) -> (VerifyingKey, Vec<u8>, Signature) {
    let envelope = BASE64_URL_SAFE_NO_PAD.decode(token.as_str()).unwrap();
    let (signed, signature) = envelope.split_last_chunk().unwrap();
    let key = VerifyingKey::from_bytes(&key().verifying_key().to_bytes()).unwrap();
    let (message, signature) = ([b"jeton token v1\0", signed].concat(), signature.into());
    key.verify_strict(&message, &signature).unwrap();
    (key, message, signature)
}

fn redeemer(ledger: Arc<dyn Ledger>) -> Redeemer {
    let sizes = CacheSizes::default();
    Redeemer::new(keyring(), Box::new(OneProfile), ledger, sizes)
}

/// One profile of typical length, held in memory.
#[derive(Debug)]
struct OneProfile;

impl ProfileSource for OneProfile {
    fn users(&self) -> Result<Vec<UserName>, ProfileError> {
        Ok(Vec::new())
    }

    fn load(&self, _: &UserName, _: ProfileKind, _: UnixSeconds) -> Result<Profile, ProfileError> {
        Ok(Profile::new("x".repeat(6_000).into(), None))
    }

    fn files(&self, _: &UserName, _: ProfileKind) -> Vec<PathBuf> {
        Vec::new()
    }
}
