//! Checks that the parser accepts each `jeton` command in a message.
#![allow(clippy::disallowed_methods, reason = "it reads the source files, which need no limit")]

use std::fs;
use std::path::Path;

use clap::error::ErrorKind;
use clap::{Command, CommandFactory as _, value_parser};
use proc_macro2::{TokenStream, TokenTree};

use super::Root;

/// Adds the string literals of the production code at or below `path`.
fn read_texts(path: &Path, texts: &mut Vec<String>) {
    if path.file_stem().unwrap().to_string_lossy().ends_with("tests") {
        return;
    }
    if path.is_dir() {
        fs::read_dir(path).unwrap().for_each(|entry| read_texts(&entry.unwrap().path(), texts));
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let code = fs::read_to_string(path).unwrap();
        let code = code.split("\n#[cfg(test)]\nmod tests {").next().unwrap();
        if code.contains("jeton ") {
            add_literals(code.parse().unwrap(), texts);
        }
    }
}

fn add_literals(code: TokenStream, texts: &mut Vec<String>) {
    for token in code {
        match token {
            TokenTree::Ident(name) if name == "doc" => return,
            TokenTree::Group(group) => add_literals(group.stream(), texts),
            TokenTree::Literal(literal) => {
                if let syn::Lit::Str(text) = syn::Lit::new(literal) {
                    texts.push(text.value());
                }
            }
            TokenTree::Ident(_) | TokenTree::Punct(_) => {}
        }
    }
}

/// Lets a placeholder such as `NAME` or `{id}` pass for any value.
fn with_any_values(command: Command) -> Command {
    let command = command.mut_args(|arg| {
        let is_free = arg.get_action().takes_values() && arg.get_possible_values().is_empty();
        if is_free { arg.value_parser(value_parser!(String)) } else { arg }
    });
    command.mut_subcommands(with_any_values)
}

/// Returns each command in `text` and whether it parses. A command is in backticks, or ends a line
/// after a colon. Unless the text says to run it, it may be a name that lacks its arguments.
fn commands_in(text: &str, parser: &mut Command) -> Vec<(String, bool)> {
    let mut found = Vec::new();
    for (start, _) in text.match_indices("jeton ") {
        let (before, rest) = text.split_at(start);
        let line = rest.split(['`', '\n', '|', '>', ';', ',']).next().unwrap();
        // A placeholder at the end of a word stands for further options.
        let words = line.split_whitespace().map(|word| match word.split_once('{') {
            Some((start, _)) if !start.is_empty() => start,
            Some(_) | None => word,
        });
        let words: Vec<_> = words.collect();
        let name = words.get(1).copied().unwrap_or_default();
        let is_quoted = before.ends_with('`') && !name.starts_with('{') && name != "COMMAND";
        let is_shown = before.ends_with(": ") && parser.find_subcommand(name).is_some();
        if !is_quoted && !is_shown {
            continue;
        }

        // A placeholder may contain the required options.
        let is_order =
            !line.contains('{') && (is_shown || before.to_lowercase().ends_with("run `"));
        let parses = parser.try_get_matches_from_mut(&words).err().is_none_or(|error| {
            let mut rejected = error.context().map(|(_, value)| value.to_string());
            let is_incomplete = matches!(
                error.kind(),
                ErrorKind::MissingRequiredArgument
                    | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
            );
            let lacks_value = error.kind() == ErrorKind::InvalidValue
                && words.last().is_some_and(|word| word.starts_with("--"));
            !error.use_stderr()
                || rejected.any(|value| value.starts_with('{'))
                || (!is_order && (is_incomplete || lacks_value))
        });
        found.push((line.to_owned(), parses));
    }
    found
}

#[test]
fn every_command_in_a_message_parses() {
    let mut texts = Vec::new();
    for dir in ["src", "crates"] {
        read_texts(&Path::new(env!("CARGO_MANIFEST_DIR")).join(dir), &mut texts);
    }
    let mut parser = with_any_values(Root::command());
    let mut found: Vec<_> = texts.iter().flat_map(|text| commands_in(text, &mut parser)).collect();
    assert!(found.len() > 300, "only {} commands were found", found.len());
    found.retain(|(_, parses)| !parses);
    assert_eq!(found, []);
}

#[test]
fn a_wrong_command_is_noticed() {
    let mut parser = with_any_values(Root::command());
    for (text, parses) in [
        ("run `jeton user block {user}`", true),
        ("`jeton user block` ends access", true),
        ("run `jeton user block`", false),
        ("see `jeton stats`", false),
        ("`jeton list --format yaml` lists them", false),
        ("to undo it: jeton revoke --bunch {batch}", false),
    ] {
        assert_eq!(commands_in(text, &mut parser)[0].1, parses, "{text}");
    }
}
