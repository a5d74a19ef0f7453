//! Pure files read no clock, draw no randomness, start no thread and do no I/O. A file is pure if a
//! sentence of its head comment is `Pure`, or if it is in the core's `token/` or the ledger's `state/`.

use super::source::{CRATES, Source, planted};

/// The beginnings of the paths that a pure file does not name.
const IMPURE: [&str; 15] = [
    "std::fs",
    "std::io",
    "std::time",
    "std::thread",
    "std::env",
    "std::process",
    "std::os",
    "std::net::Tcp",
    "std::net::Udp",
    "crate::os::",
    "jeton_core::os::",
    "getrandom::",
    "rand::",
    "rustix::",
    "tokio::",
];

fn is_pure(file: &Source) -> bool {
    let head = file.code.lines().map_while(|line| line.strip_prefix("//!")).collect::<String>();
    head.split(['.', ':']).any(|sentence| sentence.trim() == "Pure")
        || ["token/", "state/"].iter().any(|dir| file.path.starts_with(dir))
}

fn impurities(sources: &[Source]) -> Vec<String> {
    let named = sources.iter().filter(|file| is_pure(file));
    let named = named.flat_map(|file| file.named().map(move |path| (file, path.join("::"))));
    let impure = named.filter(|(_, path)| IMPURE.iter().any(|banned| path.starts_with(banned)));
    impure.map(|(file, path)| format!("{}: {path}", file.path)).collect()
}

#[test]
fn the_core_has_no_clock_no_randomness_and_no_io() {
    for (name, sources) in CRATES.iter() {
        assert_eq!(impurities(sources), [""; 0], "{name}");
    }
    // These do not leave the check by losing their mark.
    for name in [
        "command",
        "download_rules",
        "note",
        "query",
        "snapshot",
        "log/frame",
        "log/head",
        "log/record",
        "log/state",
    ] {
        let path = format!("{name}.rs");
        assert!(
            CRATES["jeton-ledger"].iter().any(|file| file.path == path && is_pure(file)),
            "{path}"
        );
    }
}

#[test]
fn finds_what_is_impure_in_a_marked_file() {
    let count = |code: &str| impurities(&planted(&[("lib.rs", code)])).len();
    for code in [
        "use std::{fmt, fs};",
        "fn f() { std::thread::scope(g) }",
        "use crate::os::processors;",
        "use jeton_core::os::clock::Clock;",
        "fn f() { assert!(getrandom::u32().is_ok()); }",
    ] {
        assert_eq!(count(&format!("//! A table. Pure.\n{code}")), 1, "{code}");
        assert_eq!(count(&format!("//! A table.\n//!\n//! Pure: it reads nothing.\n{code}")), 1);
        assert_eq!(count(&format!("//! A table.\n{code}")), 0, "{code}");
    }
}
