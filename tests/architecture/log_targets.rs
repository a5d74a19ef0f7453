//! The log targets are promised: filters such as `RUST_LOG=jeton::audit=info` name them. So each log
//! call names its target, which then does not follow the path of its module.

use std::collections::BTreeSet;

use super::source::all_sources;

const RELEASED: &str = include_str!("../compat/log-targets.txt");

const MACROS: [&str; 7] = ["trace", "debug", "info", "warn", "error", "event", "enabled"];

/// Returns the first line of the arguments of each log call in `code` that names no target.
fn calls_without_target(code: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for (at, _) in code.match_indices("!(") {
        let name = code[..at].rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap();
        let arguments = code[at + 2..].trim_start();
        if MACROS.contains(&name) && !arguments.starts_with("target: ") {
            found.extend(arguments.lines().next());
        }
    }
    found
}

/// Returns the targets in `code`. Each is a literal in its call, or the file's `LOG_TARGET`.
fn targets(code: &str) -> impl Iterator<Item = &str> {
    let starts = ["target: \"", "const LOG_TARGET: &str = \""];
    let rests = starts.into_iter().flat_map(|start| code.split(start).skip(1));
    rests.filter_map(|rest| rest.split('"').next())
}

#[test]
fn each_log_call_names_its_target() {
    for file in all_sources() {
        assert_eq!(calls_without_target(&file.code), [""; 0], "{}", file.path);
    }
}

#[test]
fn the_targets_are_those_of_the_list() {
    let found: BTreeSet<_> = all_sources().flat_map(|file| targets(&file.code)).collect();
    let listed: BTreeSet<_> = RELEASED.lines().filter(|line| !line.starts_with('#')).collect();
    assert_eq!(listed.difference(&found).collect::<Vec<_>>(), [&""; 0], "these are gone");
    assert_eq!(found.difference(&listed).collect::<Vec<_>>(), [&""; 0], "list the new ones");
}

#[test]
fn finds_a_call_without_a_target() {
    let code =
        "tracing::warn!(%error, \"a\");\ninfo!(\n    target: \"jeton::x\",\n);\nmy_error!(1);";
    assert_eq!(calls_without_target(code), ["%error, \"a\");"]);
    assert_eq!(targets(code).collect::<Vec<_>>(), ["jeton::x"]);
}
