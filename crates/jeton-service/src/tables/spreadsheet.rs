//! The text of a table that a spreadsheet or an export wrote: its encoding and its limits.

use std::mem;

use jeton_core::text::encoding::{self, EncodingError};

use super::appearance::Appearance;
use super::table_error::{LEN_MAX, LINE_LEN_MAX, LINES_MAX, TableError};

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
    /// Reads UTF-8, or UTF-16, which spreadsheets call `Unicode text`. `bytes` may be the start of
    /// a file that is longer than [`LEN_MAX`].
    pub(super) fn decode(mut bytes: Vec<u8>) -> Result<Self, TableError> {
        let start = encoding::without_bom(&bytes);
        if let Some((_, format)) = OTHER_FORMATS.iter().find(|(magic, _)| start.starts_with(magic))
        {
            return Err(TableError::Format(format));
        }
        if encoding::is_utf16(&bytes) && bytes.len() <= LEN_MAX {
            let mut text = encoding::from_utf16(&bytes).ok_or(TableError::NotUtf16)?;
            bytes = mem::take(&mut *text).into_bytes();
        }
        check_limits(&bytes)?;

        let mut text = match String::from_utf8(bytes) {
            // Most tables need no copy.
            Ok(text) if !text.contains('\r') && !text.starts_with('\u{feff}') => text,
            Ok(text) => normalized(text.as_bytes())?,
            Err(error) => normalized(error.as_bytes())?,
        };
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

fn normalized(bytes: &[u8]) -> Result<String, TableError> {
    match encoding::decode(bytes) {
        Ok(mut text) => Ok(mem::take(&mut *text)),
        Err(EncodingError::NotUtf8 { line }) => Err(TableError::NotUtf8 { line: line as u64 }),
        Err(_) => Err(TableError::NotUtf8 { line: 1 }),
    }
}

/// Rejects the table by the first limit that it exceeds.
fn check_limits(bytes: &[u8]) -> Result<(), TableError> {
    // Old programs of the Macintosh end lines with CR alone.
    let start = bytes.get(..LINE_LEN_MAX).unwrap_or(bytes);
    let end = if start.contains(&b'\n') { b'\n' } else { b'\r' };

    let mut rest = bytes;
    let mut line = 0_usize;
    while !rest.is_empty() {
        line += 1;
        if line > LINES_MAX {
            return Err(TableError::TooManyLines);
        }
        let start = rest.get(..=LINE_LEN_MAX).unwrap_or(rest);
        let len = memchr::memchr(end, start).unwrap_or(start.len());
        if len > LINE_LEN_MAX {
            return Err(TableError::LineTooLong { line: line as u64 });
        }
        rest = rest.get(len + 1..).unwrap_or_default();
    }
    if bytes.len() > LEN_MAX { Err(TableError::TooLong) } else { Ok(()) }
}
