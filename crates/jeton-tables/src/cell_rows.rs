//! Splits the text of a table into lines and cells.
//!
//! The `csv` crate reads any text as some table, so that two stray quotes swallow the lines between
//! them. This reader refuses what RFC 4180 does not allow after a quoted cell.

use std::borrow::Cow;

use super::table_error::{CELLS_MAX, TableError};

/// How the cells of a line are separated.
#[derive(Clone, Debug)]
pub(super) enum Separator {
    /// By this character.
    Character(char),
    /// By blanks, so that each further cell begins after this many characters.
    Aligned(Vec<usize>),
}

/// A line of a table, or several if a quoted cell has line breaks.
#[derive(Clone)]
pub(super) struct TableLine<'a> {
    /// The number of its first line, from 1.
    pub(super) number: u64,
    /// The text of its first line.
    pub(super) text: &'a str,
    /// Whether it has several lines.
    pub(super) is_folded: bool,
    /// Its cells, without quotes and the blanks around them.
    pub(super) cells: Vec<Cow<'a, str>>,
}

/// Where a line begins in the text of a table.
#[derive(Clone, Copy)]
pub(super) struct LineStart {
    /// The length of the text from there to its end.
    pub(super) bytes_left: usize,
    /// The number of the line, from 1.
    pub(super) number: u64,
}

/// The lines of a table from one place on. The iterator ends after an error.
#[derive(Clone)]
pub(super) struct TableLines<'a> {
    rest: &'a str,
    /// The number of the line that `rest` begins in.
    number: u64,
    separator: &'a Separator,
}

impl<'a> TableLines<'a> {
    /// Reads `text` from `start` on.
    pub(super) fn new(text: &'a str, start: LineStart, separator: &'a Separator) -> Self {
        let rest = text.get(text.len() - start.bytes_left..).unwrap_or_default();
        Self { rest, number: start.number, separator }
    }

    /// Returns where the next line begins.
    pub(super) const fn next_start(&self) -> LineStart {
        LineStart { bytes_left: self.rest.len(), number: self.number }
    }

    fn line(&mut self) -> Result<TableLine<'a>, TableError> {
        let number = self.number;
        let (text, after) = first_line(self.rest);
        let cells = match self.separator {
            // A quote in a comment opens no cell.
            Separator::Character(separator) if text.contains('"') && !text.starts_with("# ") => {
                self.with_quotes(*separator)?
            }
            Separator::Character(separator) => {
                self.rest = after;
                text.split(*separator).take(CELLS_MAX + 1).map(|cell| trim(cell).into()).collect()
            }
            Separator::Aligned(starts) => {
                self.rest = after;
                aligned(text, starts).ok_or(TableError::Misaligned { line: number })?
            }
        };
        self.number += 1;
        if cells.len() > CELLS_MAX {
            return Err(TableError::TooManyCells { line: number });
        }
        Ok(TableLine { number, text, is_folded: self.number > number + 1, cells })
    }

    fn with_quotes(&mut self, separator: char) -> Result<Vec<Cow<'a, str>>, TableError> {
        let mut cells = Vec::new();
        while cells.len() <= CELLS_MAX {
            let cell = match self.quoted(separator)? {
                Some(cell) => cell,
                None => {
                    let len = self.rest.find([separator, '\n']).unwrap_or(self.rest.len());
                    let (cell, rest) = self.rest.split_at(len);
                    self.rest = rest;
                    trim(cell).into()
                }
            };
            cells.push(cell);
            let Some(rest) = self.rest.strip_prefix(separator) else { break };
            self.rest = rest;
        }
        self.rest = self.rest.strip_prefix('\n').unwrap_or(self.rest);
        Ok(cells)
    }

    /// Reads a cell if it is in quotes.
    fn quoted(&mut self, separator: char) -> Result<Option<Cow<'a, str>>, TableError> {
        let is_padding = |c: char| c != separator && c != '\n' && is_blank(c);
        let Some(inside) = self.rest.trim_start_matches(is_padding).strip_prefix('"') else {
            return Ok(None);
        };
        // After a blank, a quote may also be part of the text.
        let is_certain = self.rest.starts_with('"');
        let Some((cell, after)) = split_at_closing_quote(inside) else {
            return if is_certain {
                Err(TableError::OpenQuote { line: self.number })
            } else {
                Ok(None)
            };
        };

        let after = after.trim_start_matches(is_padding);
        let line = self.number + cell.matches('\n').count() as u64;
        if !after.is_empty() && !after.starts_with([separator, '\n']) {
            let error = TableError::TextAfterQuote { opened: self.number, line };
            return if is_certain { Err(error) } else { Ok(None) };
        }
        self.rest = after;
        self.number = line;

        let cell = trim(cell);
        let is_plain = !cell.contains('"') && !cell.contains('\r');
        Ok(Some(if is_plain {
            cell.into()
        } else {
            cell.replace("\"\"", "\"").replace('\r', "\n").into()
        }))
    }
}

impl<'a> Iterator for TableLines<'a> {
    type Item = Result<TableLine<'a>, TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        (!self.rest.is_empty()).then(|| self.line().inspect_err(|_| self.rest = ""))
    }
}

impl TableLine<'_> {
    /// Returns a cell, which is empty if the line or the table lacks it.
    pub(super) fn cell(&self, at: Option<usize>) -> &str {
        at.and_then(|at| self.cells.get(at)).map_or("", |cell| cell)
    }

    /// Returns the cells that are not empty.
    pub(super) fn filled(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(|cell| &**cell).filter(|cell| !cell.is_empty())
    }
}

/// Returns the first line of `text`, and the lines after it.
pub(super) fn first_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// Files that `cat` has joined have a byte order mark in the middle.
fn is_blank(c: char) -> bool {
    c.is_whitespace() || c == '\u{feff}' || c == '\u{200b}'
}

fn trim(cell: &str) -> &str {
    cell.trim_matches(is_blank)
}

/// Splits `text` at the first quote that is not doubled.
fn split_at_closing_quote(text: &str) -> Option<(&str, &str)> {
    let mut rest = text;
    loop {
        let (_, after) = rest.split_once('"')?;
        match after.strip_prefix('"') {
            Some(after) => rest = after,
            None => return Some((text.get(..text.len() - after.len() - 1)?, after)),
        }
    }
}

/// Cuts a line before each of `starts`; `None` if that would cut a word. A footer such as
/// `(2 rows affected)` is one cell.
fn aligned<'a>(line: &'a str, starts: &[usize]) -> Option<Vec<Cow<'a, str>>> {
    if line.starts_with(['(', '#']) || line.ends_with(" selected.") {
        return Some(vec![trim(line).into()]);
    }

    let mut cells = Vec::new();
    let mut rest = line;
    let mut done = 0;
    for start in starts {
        let len = rest.char_indices().nth(start - done).map_or(rest.len(), |(at, _)| at);
        let (cell, after) = rest.split_at(len);
        if !after.is_empty() && !cell.ends_with(' ') {
            return None;
        }
        cells.push(trim(cell).into());
        rest = after;
        done = *start;
    }
    cells.push(trim(rest).into());
    Some(cells)
}
