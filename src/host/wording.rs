//! Short lists for a plan that has to fit on one screen. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Lists `paths`, and names a directory only once: `a and b in /etc; /run/c`.
pub(crate) fn paths(paths: &[PathBuf]) -> String {
    let mut directories: BTreeMap<&Path, BTreeSet<String>> = BTreeMap::new();
    for path in paths {
        let name = path.file_name().unwrap_or_default().display().to_string();
        directories.entry(path.parent().unwrap_or(path)).or_default().insert(name);
    }

    let mut groups = Vec::new();
    for (dir, mut names) in directories {
        let last = names.pop_last().unwrap_or_default();
        if names.is_empty() {
            groups.push(dir.join(last).display().to_string());
        } else {
            let others = Vec::from_iter(names).join(", ");
            groups.push(format!("{others} and {last} in {}", dir.display()));
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_each_file_and_each_directory_once() {
        let files = ["/run/d", "/etc/c", "/etc/a", "/etc/b", "/etc/a"].map(PathBuf::from);
        assert_eq!(paths(&files), "a, b and c in /etc; /run/d");
    }
}
