//! What the pages and the messages say: each test that they name exists, and no command in them has
//! a secret among its arguments.

use std::fs;
use std::path::{Path, PathBuf};

use super::source::all_sources;

/// Returns the files below `dir` with one of the `extensions`, but for what is installed or built.
fn files(dir: &str, extensions: &[&str]) -> Vec<PathBuf> {
    let (mut dirs, mut found) = (vec![Path::new(env!("CARGO_MANIFEST_DIR")).join(dir)], Vec::new());
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') || ["node_modules", "target"].contains(&name.as_str()) {
                continue;
            }
            if entry.file_type().unwrap().is_dir() {
                dirs.push(entry.path());
            } else if name.rsplit_once('.').is_some_and(|(_, end)| extensions.contains(&end)) {
                found.push(entry.path());
            }
        }
    }
    found
}

fn read(path: &PathBuf) -> String {
    fs::read_to_string(path).unwrap()
}

#[test]
fn every_test_that_a_page_names_exists() {
    let code: String = files("", &["rs", "py"]).iter().map(read).collect();
    let mut pages = files("", &["md"]);
    pages.retain(|page| {
        page.ends_with("tests/claims.md") || page.parent().unwrap().ends_with("docs/internals")
    });
    let text: String = pages.iter().map(read).collect();
    let is_test = |name: &&str| {
        name.matches('_').count() > 2
            && name.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'_')
    };
    let names: Vec<_> = text.split('`').filter(is_test).collect();
    assert!(names.len() > 10, "the names were found");
    let is_there =
        |name: &&str| ["fn", "def"].iter().any(|word| code.contains(&format!("{word} {name}(")));
    let missing: Vec<_> = names.into_iter().filter(|name| !is_there(name)).collect();
    assert!(missing.is_empty(), "there are no tests {missing:?}");
}

/// Other users see the arguments of every process. So the commands in our texts read secrets from
/// stdin.
#[test]
fn no_text_puts_a_secret_into_the_arguments_of_a_command() {
    for source in all_sources() {
        assert_eq!(secret_argument(&source.code), None, "{}", source.path);
    }
    let pages = files("", &["md"]);
    assert!(pages.iter().any(|page| page.parent().unwrap().ends_with("docs/guide")));
    for page in pages.iter().chain(&files("packaging", &["txt"])) {
        assert_eq!(secret_argument(&read(page)), None, "{}", page.display());
    }
}

/// Returns the first line of `text` with a command that has a token, a link with one, or a join
/// line among its arguments.
fn secret_argument(text: &str) -> Option<String> {
    const SECRETS: [&str; 7] = [
        "Bearer $",
        "-H \"Authorization",
        "$(jeton admin-link",
        "cluster join LINE",
        "cluster join jeton-join",
        "jeton inspect http",
        "jeton revoke http",
    ];
    const LINKS: [&str; 4] = ["token=", "/t/", "{download}", "{share}"];
    // A backslash at the end of a line continues it, in Rust as in a shell.
    let text = text.replace("\\\n", " ").replace('\\', "");
    let is_secret = |line: &str| {
        let fetched = line.split_once("curl ").map_or("", |(_, arguments)| arguments);
        SECRETS.iter().any(|secret| line.contains(secret))
            || LINKS.iter().any(|link| fetched.contains(link))
    };
    let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.into_iter().find(|line| is_secret(line))
}

#[test]
fn a_secret_argument_is_found() {
    for text in [
        "curl -H \"Authorization: Bearer $(jeton admin-link --format token)\" http://localhost/",
        "curl -H \\\"Authorization: Bearer $token\\\" http://localhost/",
        "xdg-open \"$(jeton admin-link)\"",
        "on the new machine: jeton cluster join \\\n     LINE --dir /etc/jeton",
        "curl -sS '{download}'",
        "jeton inspect https://vpn.example.com/t/AT8",
    ] {
        assert!(secret_argument(text).is_some(), "{text}");
    }
    for text in [
        "jeton admin-link --format header | curl -H @- http://localhost/",
        "echo 'url = \"{download}\"' | curl -K -",
        "jeton cluster join - --dir /etc/jeton",
    ] {
        assert_eq!(secret_argument(text), None);
    }
}
