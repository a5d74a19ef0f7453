//! `cargo bench --bench operations`: the time of each operation of the core.

#![allow(clippy::unwrap_used, missing_docs, reason = "a benchmark panics on errors")]

#[path = "support/operations.rs"]
mod operations;

use std::env;
use std::hint::black_box;

use criterion::{BatchSize, Criterion, Throughput, criterion_group};
use jeton_core::keyring::Keyring;
use jeton_core::token::{KeyPurpose, TrustedKey, verify};
use jeton_ledger::log::{FileDisk, LedgerId, Log, Record, SegmentLen};
use jeton_ledger::snapshot;

use operations::{key, mint, spent, use_once};

criterion_group!(benches, tokens, uses, appends, snapshots);

fn main() {
    // `cargo test` may skip tests, of which this has none. `criterion_main` would reject that.
    if env::args().all(|argument| argument != "--skip") {
        benches();
        Criterion::default().configure_from_args().final_summary();
    }
}

fn tokens(criterion: &mut Criterion) {
    let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key().verifying_key() };
    let keys = Keyring::new([("a key".into(), trusted)]).unwrap();
    let (key, token) = (key(), mint(0, &key()));
    criterion.bench_function("mint", |bencher| bencher.iter(|| mint(black_box(1), &key)));
    criterion.bench_function("verify", |bencher| {
        bencher.iter(|| verify(black_box(&token), &keys).unwrap());
    });
}

fn uses(criterion: &mut Criterion) {
    let (mut state, mut number) = (spent(0..1_000), 1_000);
    criterion.bench_function("use a link, in the state", |bencher| {
        bencher.iter(|| {
            use_once(&mut state, number);
            number += 1;
        });
    });
}

/// Appends to a log on this disk, with its `fdatasync`.
fn appends(criterion: &mut Criterion) {
    let dir = tempfile::tempdir_in(".").unwrap();
    let disk = Box::new(FileDisk::new(dir.path()));
    let mut log = Log::create(disk, LedgerId([1; 16]), SegmentLen::default()).unwrap();
    let mut group = criterion.benchmark_group("append to the log");
    let mut next = 0;
    for entries in [1, 100] {
        group.throughput(Throughput::Elements(entries));
        group.bench_function(format!("{entries} at once"), |bencher| {
            let records = || {
                let indices = next..next + entries;
                next = indices.end;
                indices.map(|index| Record::Entry { index, bytes: vec![1; 125].into() }).collect()
            };
            let append = |records: Vec<_>| log.append(&records).unwrap();
            bencher.iter_batched(records, append, BatchSize::PerIteration);
        });
    }
}

fn snapshots(criterion: &mut Criterion) {
    let state = spent(0..1_000);
    let bytes = snapshot::encode(&state);
    let mut group = criterion.benchmark_group("snapshot of 1,000 links");
    group.throughput(Throughput::Bytes(bytes.len() as u64));
    group.bench_function("write", |bencher| bencher.iter(|| snapshot::encode(&state)));
    group.bench_function("read", |bencher| bencher.iter(|| snapshot::decode(&bytes).unwrap()));
}
