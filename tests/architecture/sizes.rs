//! Files and functions are short, sources are ASCII, and a name stands for one type.

use std::collections::BTreeMap;

use crate::source::{Place, SOURCES, Source, planted};

/// The share of types that have the name of another type must stay below this.
const SHARED_NAMES_PERCENT: usize = 3;

/// By convention, the fields of a type that are behind its lock. Not counted.
const CONVENTIONAL_NAME: &str = "Inner";

/// The most lines of a function's body.
const FUNCTION_LINES: usize = 70;

/// The most lines of a file, without its tests.
const FILE_LINES: usize = 500;

/// Returns the names of two or more types, each with the places of the types.
fn shared_names(sources: &[Source]) -> BTreeMap<&str, Vec<String>> {
    let mut names = BTreeMap::<&str, Vec<String>>::new();
    for file in sources {
        for Place { name, line } in &file.types {
            names.entry(name).or_default().push(format!("{}:{line}", file.path));
        }
    }
    names.retain(|name, places| places.len() > 1 && *name != CONVENTIONAL_NAME);
    names
}

/// Returns the files and the functions that are too long.
fn too_long(sources: &[Source]) -> Vec<String> {
    let mut found = Vec::new();
    for file in sources {
        found.extend((file.lines > FILE_LINES).then(|| file.path.clone()));
        let long = file.functions.iter().filter(|(_, lines)| *lines > FUNCTION_LINES);
        found.extend(long.map(|(Place { name, line }, _)| format!("{}:{line}: {name}", file.path)));
    }
    found
}

/// With `--nocapture`, this prints the size of the production code.
#[test]
fn sources_are_ascii_and_short() {
    let lines =
        |dir| SOURCES.iter().filter(move |file| file.path.starts_with(dir)).map(|file| file.lines);
    println!("{} lines, {} in cli/", lines("").sum::<usize>(), lines("cli/").sum::<usize>());
    assert_eq!(too_long(&SOURCES), [""; 0]);
    for file in SOURCES.iter() {
        assert!(file.code.is_ascii(), "{} is not ASCII", file.path);
    }
}

#[test]
fn finds_one_line_too_many() {
    let count = |text: String| too_long(&planted(&[("lib.rs", &text)])).len();
    let function = |lines| count(format!("fn f() {{\n{}}}\n", "g();\n".repeat(lines)));
    assert_eq!([FUNCTION_LINES, FUNCTION_LINES + 1].map(function), [0, 1]);
    assert_eq!([FILE_LINES, FILE_LINES + 1].map(|lines| count("\n".repeat(lines))), [0, 1]);
}

#[test]
fn few_types_share_a_name() {
    let shared = shared_names(&SOURCES);
    let all: usize = SOURCES.iter().map(|file| file.types.len()).sum();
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
