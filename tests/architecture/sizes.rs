//! Files are short, sources are ASCII, and a name stands for one type.

use std::collections::BTreeMap;

use super::source::{CRATES, Place, Source, all_sources, planted};

/// The share of types that have the name of another type must stay below this.
const SHARED_NAMES_PERCENT: usize = 3;

/// By convention, the fields of a type that are behind its lock. Not counted.
const CONVENTIONAL_NAME: &str = "Inner";

/// The most lines of a file, without its tests.
const FILE_LINES: usize = 500;

/// Returns the names of two or more types, each with the places of the types.
fn shared_names<'a>(
    sources: impl IntoIterator<Item = &'a Source>,
) -> BTreeMap<&'a str, Vec<String>> {
    let mut names = BTreeMap::<&str, Vec<String>>::new();
    for file in sources {
        for Place { name, line } in &file.types {
            names.entry(name).or_default().push(format!("{}:{line}", file.path));
        }
    }
    names.retain(|name, places| places.len() > 1 && *name != CONVENTIONAL_NAME);
    names
}

/// With `--nocapture`, this prints the size of each crate's production code.
#[test]
fn sources_are_ascii_and_short() {
    for (name, sources) in CRATES.iter() {
        println!("{name}: {} lines", sources.iter().map(|file| file.lines).sum::<usize>());
        for file in sources {
            assert!(file.lines <= FILE_LINES, "{name}: {} has {} lines", file.path, file.lines);
            assert!(file.code.is_ascii(), "{name}: {} is not ASCII", file.path);
        }
    }
}

#[test]
fn counts_the_lines_of_a_file_without_its_tests() {
    let sources = planted(&[("lib.rs", "fn f() {\n}\n#[cfg(test)]\nmod tests {\n}\n")]);
    assert_eq!(sources[0].lines, 2);
}

#[test]
fn few_types_share_a_name() {
    let shared = shared_names(all_sources());
    let all: usize = all_sources().map(|file| file.types.len()).sum();
    assert!(shared.values().flatten().count() * 100 < SHARED_NAMES_PERCENT * all, "{shared:#?}");
}

#[test]
fn finds_a_name_of_two_types_and_no_type_of_tests() {
    let sources = planted(&[
        ("lib.rs", "mod a; mod b; struct Alone; #[cfg(test)] mod tests;"),
        ("a.rs", "struct Row;\nfn f() { enum Wire {} }"),
        ("b.rs", "\ntrait Row {}\ntype Wire = u8;\n#[cfg(test)] mod tests { struct Alone; }"),
    ]);
    let shared = shared_names(&sources);
    assert_eq!(shared.keys().copied().collect::<Vec<_>>(), ["Row", "Wire"]);
    assert_eq!(shared.get("Row").unwrap(), &["a.rs:1", "b.rs:2"]);
}
