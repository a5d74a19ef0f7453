//! Runs the seeds of all fuzz targets, including crashes that were found, and random bytes through
//! the functions that the targets call. Needs no fuzzer and no nightly toolchain.

use std::fs;
use std::path::{Path, PathBuf};

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};

/// A property that must hold for any bytes.
type Body = fn(&[u8]);

/// The fuzz targets and the functions that they call.
const TARGETS: &[(&str, Body)] = &[
    ("download_rules", jeton_ledger::fuzzing::download_rules),
    ("key_file", jeton_core::keyring::fuzzing::key_file),
    ("key_metadata", jeton_core::profile::fuzzing::key_metadata),
    ("ledger_links", jeton_ledger::fuzzing::links),
    ("ledger_replay", jeton_ledger::fuzzing::replay_with_each_restart),
    ("log_damage", jeton_ledger::log::fuzzing::damage),
    ("log_frames", jeton_ledger::log::fuzzing::frames),
    ("log_record", jeton_ledger::log::fuzzing::record),
    ("profile_index", jeton_core::profile::fuzzing::index),
    ("profile_lint", jeton_core::profile::fuzzing::lint),
    ("profile_template", jeton_core::profile::fuzzing::profile_template),
    ("snapshot", jeton_ledger::fuzzing::snapshot),
    ("token_forge", jeton_core::token::fuzzing::token_forge),
    ("token_text", jeton_core::token::fuzzing::token_text),
    ("url_query", jeton_core::token::fuzzing::url_query),
    #[cfg(feature = "server")]
    ("admin_body", jeton_service::listeners::admin::fuzzing::body),
    #[cfg(feature = "server")]
    ("config", jeton_service::node::config::fuzzing::config),
    #[cfg(feature = "server")]
    ("http_framing", jeton_net::fuzzing::framing),
    #[cfg(feature = "server")]
    ("join_message", jeton_service::listeners::cluster::fuzzing::join_message),
    #[cfg(feature = "server")]
    ("node_message", jeton_ledger::raft::fuzzing::message),
    #[cfg(feature = "server")]
    ("orders_csv", jeton_tables::fuzzing::orders),
    #[cfg(feature = "server")]
    ("server_config", jeton_service::node::config::fuzzing::server_config),
    #[cfg(feature = "server")]
    ("sign_in", jeton_service::sign_in::fuzzing::sign_in),
];

fn fuzz_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz").join(name)
}

/// Returns the names in a directory below `fuzz/`, without their extension, sorted.
#[cfg(feature = "server")]
fn names(dir: &str) -> Vec<String> {
    let entries = fs::read_dir(fuzz_path(dir)).unwrap();
    let stem = |path: PathBuf| path.file_stem().unwrap().to_str().unwrap().to_owned();
    let mut names: Vec<_> = entries.map(|entry| stem(entry.unwrap().path())).collect();
    names.sort();
    names
}

#[test]
#[cfg(feature = "server")]
fn every_target_is_listed_and_has_seeds() {
    let mut expected: Vec<_> = TARGETS.iter().map(|(name, _)| *name).collect();
    expected.sort_unstable();
    assert_eq!(names("fuzz_targets"), expected);
    assert_eq!(names("seeds"), expected);
}

#[test]
fn the_properties_hold_for_every_seed() {
    for (name, body) in TARGETS {
        let mut count = 0;
        for entry in fs::read_dir(fuzz_path("seeds").join(name)).unwrap() {
            let path = entry.unwrap().path();
            let data = fs::read(&path).unwrap();
            println!("{}", path.display());
            body(&data);
            count += 1;
        }
        assert!(count >= 3, "{name} has {count} seeds");
    }
}

/// The same inputs in every run: random bytes, and seeds with a part replaced.
#[test]
fn the_properties_hold_for_random_bytes() {
    for (name, body) in TARGETS {
        let config = ProptestConfig {
            cases: 1_024,
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(0x6675_7a7a),
            ..ProptestConfig::default()
        };
        let mut seeds: Vec<_> = fs::read_dir(fuzz_path("seeds").join(name))
            .unwrap()
            .map(|e| e.unwrap().path())
            .collect();
        seeds.sort();
        let seeds: Vec<_> = seeds.into_iter().map(|path| fs::read(path).unwrap()).collect();
        let bytes = prop::collection::vec(any::<u8>(), 0..=64);
        let spliced = (prop::sample::select(seeds), any::<prop::sample::Index>(), bytes.clone())
            .prop_map(|(mut seed, at, part)| {
                let start = at.index(seed.len() + 1);
                let end = seed.len().min(start + part.len() / 2);
                seed.splice(start..end, part);
                seed
            });
        let inputs = prop_oneof![bytes, spliced];
        TestRunner::new(config)
            .run(&inputs, |data| {
                body(&data);
                Ok(())
            })
            .unwrap_or_else(|error| panic!("{name}: {error}"));
    }
}
