//! Short lists for a plan that has to fit on one screen. Pure.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;

/// The width of a screen in columns.
const COLUMNS: usize = 100;

/// Returns `true` if the last line of `start` has room for `more` columns.
pub(crate) fn has_room(start: &str, more: usize) -> bool {
    start.rsplit('\n').next().unwrap_or_default().chars().count() + more < COLUMNS
}

/// Joins `items` as in `a, b and c`.
pub(crate) fn listed(items: &[impl Borrow<str>]) -> String {
    match items.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {}", others.join(", "), last.borrow()),
        Some(_) | None => items.concat(),
    }
}

/// Lists `paths`, and names a directory only once: `a and b in /etc; /run/c`.
pub(crate) fn paths(paths: &[PathBuf]) -> String {
    let mut directories: BTreeMap<&Path, BTreeSet<String>> = BTreeMap::new();
    for path in paths {
        let name = path.file_name().unwrap_or_default().display().to_string();
        directories.entry(path.parent().unwrap_or(path)).or_default().insert(name);
    }

    let mut groups = Vec::new();
    for (dir, names) in directories {
        groups.push(match Vec::from_iter(names).as_slice() {
            [only] => dir.join(only).display().to_string(),
            names => format!("{} in {}", listed(names), dir.display()),
        });
    }
    groups.join("; ")
}

/// Puts each of `lines` on an indented line of its own.
pub(crate) fn indented(lines: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut text = String::new();
    for line in lines {
        text.push_str("\n    ");
        text.push_str(line.as_ref());
    }
    text
}

/// Returns the sentence, after a space, that a CRL expires `at` this time; nothing if it never does.
pub(crate) fn crl_expiry(at: Option<UnixSeconds>, now: UnixSeconds) -> String {
    const DAY_S: u64 = 86_400;
    let Some(at) = at else { return String::new() };
    let days = (at.get().saturating_sub(now.get()) + DAY_S / 2) / DAY_S;
    format!(" It expires in {}, at {at}.", counted(days, "day"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_each_file_and_each_directory_once() {
        let files = ["/run/d", "/etc/c", "/etc/a", "/etc/b", "/etc/a"].map(PathBuf::from);
        assert_eq!(paths(&files), "a, b and c in /etc; /run/d");
    }
}
