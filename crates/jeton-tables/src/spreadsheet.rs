//! The text of a table that a spreadsheet or an export wrote: its encoding and its limits.

use std::mem;

use jeton_core::text::encoding;

use super::appearance::Appearance;
use super::table_error::{LINE_LEN_MAX, LINES_MAX, TableError};

/// The first bytes of files that people take for tables, and what they are.
const OTHER_FORMATS: [(&[u8], &str); 5] = [
    (b"\xd0\xcf\x11\xe0", "an .xls workbook, or one with a password"),
    (b"%PDF-", "a PDF"),
    (b"{\\rtf", "rich text (RTF)"),
    (b"<?xml", "XML"),
    (b"\x1f\x8b", "compressed with gzip"),
];

/// A copy of a table. Unlike stdin, it can be read twice, and no other program changes it.
pub(super) struct Spreadsheet {
    /// Each line ends in LF. A CR is a line break in a cell of a workbook, which begins no new row.
    pub(super) text: String,
    /// The separator of its cells, if it is known, as it is for a workbook.
    pub(super) separator: Option<char>,
    /// Whether a line may lack the empty cells at its end.
    pub(super) is_ragged: bool,
    pub(super) appearance: Appearance,
}

impl Spreadsheet {
    /// Reads UTF-8, or UTF-16 with a byte order mark, which spreadsheets call `Unicode text`.
    pub(super) fn decode(bytes: Vec<u8>) -> Result<Self, TableError> {
        let start = encoding::without_bom(&bytes);
        if let Some((_, format)) = OTHER_FORMATS.iter().find(|(magic, _)| start.starts_with(magic))
        {
            return Err(TableError::Format(format));
        }
        let mut text = match String::from_utf8(bytes) {
            // Most tables need no copy.
            Ok(text) if !text.contains(['\r', '\0']) && !text.starts_with('\u{feff}') => text,
            Ok(text) => normalized(text.into_bytes())?,
            Err(error) => normalized(error.into_bytes())?,
        };
        check_lines(&text)?;
        if let Some((before, _)) = text.split_once('\0') {
            return Err(TableError::Nul { line: before.split('\n').count() as u64 });
        }
        if is_json(&text) {
            return Err(TableError::Json);
        }

        // MS-DOS ends a file with this character.
        text.truncate(text.trim_end_matches('\x1a').len());
        Ok(Self { text, separator: None, is_ragged: false, appearance: Appearance::default() })
    }
}

/// Returns `true` if `text` begins like an object of JSON, or like an array of objects.
fn is_json(text: &str) -> bool {
    let start: String = text.chars().filter(|c| !c.is_whitespace()).take(3).collect();
    start.starts_with("{\"") || start == "[{\"" || start == "[]"
}

/// Returns `bytes` in UTF-8 with LF, and never holds more than two copies.
fn normalized(bytes: Vec<u8>) -> Result<String, TableError> {
    let utf8 = encoding::to_utf8(&bytes)?;
    drop(bytes);
    Ok(mem::take(&mut *encoding::decode(&utf8)?))
}

/// Rejects a table with too many lines, or with a line that is too long.
fn check_lines(text: &str) -> Result<(), TableError> {
    let mut lines = text.lines();
    if let Some(at) = lines.by_ref().take(LINES_MAX).position(|line| line.len() > LINE_LEN_MAX) {
        return Err(TableError::LineTooLong { line: at as u64 + 1 });
    }
    if lines.next().is_some() { Err(TableError::TooManyLines) } else { Ok(()) }
}
