//! A client template that is being fitted to a server. It keeps comments and the order of lines,
//! and notes each change by the line number in the administrator's file.

use std::path::Path;

use jeton_core::profile::server::syntax::{
    ConfigOption, RefusedLine, parse_options, readable_options,
};
use jeton_core::profile::{ClientOptions, Findings, check_template};
use jeton_openvpn::client::{self, ClientRemote, ProfileEdit, ProfileFix, connection_options};
use zeroize::Zeroizing;

pub(super) struct ClientTemplate {
    lines: Vec<TemplateLine>,
    /// A phrase for each change.
    pub(super) changes: Vec<String>,
}

struct TemplateLine {
    text: Zeroizing<String>,
    /// Its number in the administrator's file; `None` for a line that jeton added.
    original_number: Option<usize>,
}

impl ClientTemplate {
    /// Parses `text`, which is the content of `file`.
    pub(super) fn parse(text: &str, file: &Path) -> Result<Self, RefusedLine> {
        parse_options(text.as_bytes(), file)?;
        let lines = text.lines().zip(1..).map(|(line, number)| TemplateLine {
            text: Zeroizing::new(line.to_owned()),
            original_number: Some(number),
        });
        Ok(Self { lines: lines.collect(), changes: Vec::new() })
    }

    /// Returns the text with all changes so far.
    pub(super) fn text(&self) -> Zeroizing<String> {
        // Reserved up front, because a reallocation would leave an unwiped copy of a key.
        let len = self.lines.iter().map(|line| line.text.len() + 1).sum();
        let mut text = Zeroizing::new(String::with_capacity(len));
        for line in &self.lines {
            text.push_str(&line.text);
            text.push('\n');
        }
        text
    }

    pub(super) fn options(&self) -> ClientOptions {
        ClientOptions::parse(&self.text())
    }

    pub(super) fn has(&self, option: &str) -> bool {
        self.options().has(option)
    }

    pub(super) fn remotes(&self) -> Vec<ClientRemote> {
        client::remotes(self.options().as_slice())
    }

    /// Rejects a template that `jeton serve` would refuse. The findings have the line numbers of
    /// the administrator's file.
    pub(super) fn check(&self) -> Result<(), Findings> {
        let Err(mut findings) = check_template(&self.text()) else { return Ok(()) };
        for finding in &mut findings.0 {
            finding.line = finding.line.and_then(|number| self.original_number(number));
        }
        Err(findings)
    }

    /// Applies `fix`. A new line takes the place of the last line that it overrides.
    pub(super) fn apply(&mut self, fix: &ProfileFix, why: &str) {
        let block = fix.connection.and_then(|index| self.connection(index));
        let mut overridden = match &block {
            Some(block) => connection_options(block),
            None => readable_options(&self.text()),
        };
        overridden.retain(|option| fix.options.contains(&option.name()));

        if let ProfileEdit::Write(line) = &fix.edit {
            match (overridden.pop_if(|last| !last.is_inline), &block) {
                (Some(last), _) => self.replace(last.place.line, line, why),
                (None, Some(block)) => self.insert(last_line(block), line, why),
                (None, None) if overridden.is_empty() => self.add(line, why),
                // A block stands where a line belongs. `check` rejects that template.
                (None, None) => return,
            }
        }
        self.delete(&overridden, why);
    }

    /// Removes the options outside of `<connection>` blocks that are `unwanted`.
    pub(super) fn remove(&mut self, unwanted: impl Fn(&ConfigOption) -> bool, why: &str) {
        let mut options = readable_options(&self.text());
        options.retain(unwanted);
        self.delete(&options, why);
    }

    /// Returns the line that now has this `number`.
    pub(super) fn line(&self, number: usize) -> Option<&str> {
        self.lines.get(number - 1).map(|line| line.text.as_str())
    }

    /// Replaces the line that now has this `number`.
    pub(super) fn replace(&mut self, number: usize, new: &str, why: &str) {
        self.changes.push(format!("{} is now `{new}`: {why}", self.describe(number)));
        if let Some(line) = self.lines.get_mut(number - 1) {
            line.text = Zeroizing::new(new.to_owned());
        }
    }

    /// Adds a line or a block at the end, or else above the `<connection>` blocks, which inherit
    /// only what precedes them.
    pub(super) fn add(&mut self, text: &str, why: &str) {
        let number = self.connection(0).map_or(self.lines.len() + 1, |block| block.place.line);
        self.insert(number, text, why);
    }

    /// Inserts `text` above line `number`. The note shows only the tag of a block.
    fn insert(&mut self, number: usize, text: &str, why: &str) {
        let first_line = text.lines().next().unwrap_or_default();
        self.changes.push(format!("`{first_line}` is added: {why}"));

        for (line, index) in text.lines().zip(number - 1..) {
            let text = Zeroizing::new(line.to_owned());
            self.lines.insert(index, TemplateLine { text, original_number: None });
        }
    }

    /// Deletes `options`, which are in the order of their lines.
    fn delete(&mut self, options: &[ConfigOption], why: &str) {
        for option in options {
            let line = self.describe(option.place.line);
            self.changes.push(format!("{line}, `{}`, is left out: {why}", option.name()));
        }
        for option in options.iter().rev() {
            self.lines.drain(option.place.line - 1..last_line(option));
        }
    }

    /// Returns the `<connection>` block with this index, counted from 0.
    fn connection(&self, index: usize) -> Option<ConfigOption> {
        let options = readable_options(&self.text()).into_iter();
        options.filter(|option| option.is_inline && option.name() == "connection").nth(index)
    }

    fn original_number(&self, number: usize) -> Option<usize> {
        self.lines.get(number - 1)?.original_number
    }

    fn describe(&self, number: usize) -> String {
        match self.original_number(number) {
            Some(number) => format!("line {number}"),
            None => "an added line".to_owned(),
        }
    }
}

/// Returns the number of the last line of `option`. For a block, that is its closing tag.
fn last_line(option: &ConfigOption) -> usize {
    if option.is_inline {
        option.place.line + option.value().lines().count() + 1
    } else {
        option.place.line
    }
}
