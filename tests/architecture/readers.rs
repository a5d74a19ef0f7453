//! Files are read by `os::input`, which has a limit and puts no byte of them into an error.

use crate::source::{SOURCES, Source, planted};

/// The files that may read in other ways: the reader itself, and those of jeton's own formats.
const EXEMPT: [&str; 3] = ["os/input.rs", "ledger/", "activity/audit_file.rs"];

/// The ends of the paths of functions that read without a limit.
const FUNCTIONS: [&str; 5] =
    ["fs::read", "fs::read_to_string", "io::read_to_string", "::pem_file_iter", "::from_pem_file"];

/// The calls of methods that do.
const METHODS: [&str; 2] = [".read_to_end(&", ".read_to_string(&"];

fn other_readers(sources: &[Source]) -> Vec<String> {
    let mut found = Vec::new();
    for file in sources.iter().filter(|file| !EXEMPT.iter().any(|it| file.path.starts_with(it))) {
        let paths = file.named().map(|path| path.join("::"));
        let functions = paths.filter(|path| FUNCTIONS.iter().any(|end| path.ends_with(end)));
        let methods = METHODS.into_iter().filter(|call| file.code.contains(call));
        let calls = functions.chain(methods.map(str::to_owned));
        found.extend(calls.map(|call| format!("{}: {call}", file.path)));
    }
    found
}

#[test]
fn files_are_read_by_the_one_reader() {
    assert_eq!(other_readers(&SOURCES), [""; 0], "use `os::input`");
}

#[test]
fn finds_another_reader() {
    let count = |code: &str| other_readers(&planted(&[("lib.rs", code)])).len();
    for code in [
        "use std::fs::read_to_string;",
        "fn f() { std::fs::read(path); }",
        "fn f() { paths.map(fs::read_to_string); }",
        "fn f() { file.read_to_end(&mut bytes); }",
        "fn f() { PrivateKeyDer::from_pem_file(path); }",
    ] {
        assert_eq!(count(code), 1, "{code}");
    }
    assert_eq!(count("fn f() { fs::read_dir(path); input::text(path, 9); }"), 0);
}
