//! A client template that is being fitted to a server. It keeps every line, and notes each change.
//! Pure.

use std::path::Path;

use zeroize::Zeroizing;

use crate::profile::server::syntax::{ConfigOption, RefusedLine, parse_options};

pub(super) struct ClientTemplate {
    text: Zeroizing<String>,
    /// The options of `text`, and not those that were added.
    options: Vec<ConfigOption>,
    /// The first line of each option that is taken out, and what takes its place.
    replaced: Vec<(usize, Option<String>)>,
    added: Vec<Zeroizing<String>>,
    /// A phrase for each change.
    pub(super) changes: Vec<String>,
}

impl ClientTemplate {
    pub(super) fn parse(text: Zeroizing<String>, file: &Path) -> Result<Self, RefusedLine> {
        let options = parse_options(text.as_bytes(), file)?;
        Ok(Self { text, options, replaced: Vec::new(), added: Vec::new(), changes: Vec::new() })
    }

    /// Returns the options with one of these names that have not been taken out.
    pub(super) fn all(&self, names: &[&str]) -> Vec<&ConfigOption> {
        let is_kept = |option: &&ConfigOption| {
            self.replaced.iter().all(|(line, _)| *line != option.place.line)
        };
        self.options
            .iter()
            .filter(|option| names.contains(&option.name()))
            .filter(is_kept)
            .collect()
    }

    pub(super) fn last(&self, names: &[&str]) -> Option<&ConfigOption> {
        self.all(names).pop()
    }

    /// Takes out the options with one of these names that are `unwanted`.
    pub(super) fn remove(
        &mut self,
        names: &[&str],
        unwanted: impl Fn(&ConfigOption) -> bool,
        why: &str,
    ) {
        let found = self.all(names).into_iter().filter(|option| unwanted(option));
        let found: Vec<_> = found.map(|one| (one.place.line, one.name().to_owned())).collect();
        for (line, name) in found {
            self.changes.push(format!("line {line}, `{name}`, is left out: {why}"));
            self.replaced.push((line, None));
        }
    }

    pub(super) fn replace(&mut self, line: usize, new: String, why: &str) {
        self.changes.push(format!("line {line} is now `{new}`: {why}"));
        self.replaced.push((line, Some(new)));
    }

    /// Adds a line, or a block, of which the note shows only the tag.
    pub(super) fn add(&mut self, lines: Zeroizing<String>, why: &str) {
        self.changes
            .push(format!("`{}` is added: {why}", lines.lines().next().unwrap_or_default()));
        self.added.push(lines);
    }

    /// Makes `line` the only option with one of these names, or takes all of them out.
    pub(super) fn set(&mut self, names: &[&str], line: Option<String>, why: &str) {
        match (self.last(names).map(|option| option.place.line), line) {
            (Some(last), Some(line)) => self.replace(last, line, why),
            (None, Some(line)) => self.add(line.into(), why),
            (_, None) => {}
        }
        self.remove(names, |_| true, why);
    }

    /// Returns the text with all changes.
    pub(super) fn text(&self) -> Zeroizing<String> {
        let new = self.replaced.iter().flat_map(|(_, line)| line).map(String::as_str);
        let new = new.chain(self.added.iter().map(|lines| lines.as_str()));
        // Reserved up front, because a reallocation would leave an unwiped copy of a key.
        let len = self.text.len() + 1 + new.map(|lines| lines.len() + 1).sum::<usize>();
        let (mut text, mut skipped) = (Zeroizing::new(String::with_capacity(len)), 0);
        for (line, number) in self.text.lines().zip(1..) {
            if skipped > 0 {
                skipped -= 1;
            } else if let Some((_, new)) = self.replaced.iter().find(|(at, _)| *at == number) {
                let block =
                    self.options.iter().find(|one| one.place.line == number && one.is_inline);
                skipped = block.map_or(0, |block| block.value().lines().count() + 1);
                text.extend(new.iter().flat_map(|new| [new.as_str(), "\n"]));
            } else {
                text.extend([line, "\n"]);
            }
        }
        text.extend(self.added.iter().flat_map(|lines| [lines.as_str(), "\n"]));
        text
    }
}
