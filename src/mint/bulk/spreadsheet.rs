//! The text of a table that a spreadsheet wrote: its encoding, its separator and its quotes.

use std::io::{self, BufRead, Cursor, Read as _};
use std::mem;

use csv::{Reader, ReaderBuilder, Trim};
use thiserror::Error;

/// The most bytes of a table, which is held in memory: ten million lines with an address each.
const LEN_MAX: u64 = 1 << 30;

/// Why a file is not the text of a table.
#[derive(Debug, Error)]
pub(super) enum TextError {
    #[error("cannot be read")]
    Read(#[from] io::Error),
    #[error("has more than {} MiB", LEN_MAX >> 20)]
    TooLong,
    #[error("line {line} is not UTF-8")]
    NotUtf8 { line: u64 },
    #[error("it begins like UTF-16, but is none")]
    NotUtf16,
    /// UTF-16 without a byte-order mark has many.
    #[error("line {line} has a NUL character")]
    Nul { line: u64 },
    /// Its cell would extend to the end of the file.
    #[error("line {line} has an opening quote without a closing one")]
    OpenQuote { line: u64 },
}

/// A copy of a table, in UTF-8. Unlike stdin, it can be read twice, and no other program changes it.
///
/// Each of its lines ends in LF, and an empty one has a blank. Otherwise `csv` would report the wrong
/// numbers for lines after CR or after an empty line.
pub(super) struct Spreadsheet {
    text: Cursor<Vec<u8>>,
    separator: u8,
}

#[derive(Clone, Copy)]
enum Encoding {
    Utf8,
    /// With the function that reads a code unit.
    Utf16(fn([u8; 2]) -> u16),
}

impl Spreadsheet {
    /// Reads a file in UTF-8, or in UTF-16 with a byte-order mark, which spreadsheets call `Unicode
    /// text`.
    pub(super) fn decode(file: &mut dyn BufRead) -> Result<Self, TextError> {
        Self::decode_up_to(file, LEN_MAX)
    }

    fn decode_up_to(file: &mut dyn BufRead, len_max: u64) -> Result<Self, TextError> {
        let mut start = Vec::new();
        file.take(3).read_to_end(&mut start)?;
        let (encoding, start) = match start.as_slice() {
            [0xff, 0xfe, rest @ ..] => (Encoding::Utf16(u16::from_le_bytes), rest),
            [0xfe, 0xff, rest @ ..] => (Encoding::Utf16(u16::from_be_bytes), rest),
            [0xef, 0xbb, 0xbf, rest @ ..] | rest => (Encoding::Utf8, rest),
        };
        let (mut file, mut copy) = (start.chain(file).take(len_max + 1), String::new());
        let (mut line, mut separator, mut opened, mut is_after_cr) = (0, None, None, false);
        while !file.fill_buf()?.is_empty() {
            let text = encoding.read_line(&mut file, line + 1);
            let text = if file.limit() == 0 { Err(TextError::TooLong) } else { text }?;
            if mem::replace(&mut is_after_cr, text.ends_with('\r')) && text == "\n" {
                continue;
            }
            line += 1;
            let text = text.trim_end_matches(['\r', '\n']);
            if text.contains('\0') {
                return Err(TextError::Nul { line });
            }
            separator = separator.or_else(|| separator_of(text));
            track_quotes(text, line, separator, &mut opened);
            let text = if text.is_empty() && opened.is_none() { " " } else { text };
            copy.extend([text, "\n"]);
        }
        if let Some(line) = opened {
            return Err(TextError::OpenQuote { line });
        }
        Ok(Self { text: Cursor::new(copy.into_bytes()), separator: separator.unwrap_or(b',') })
    }

    /// Returns a reader of its lines, from the first one on.
    pub(super) fn into_lines(mut self) -> Reader<Self> {
        self.text.set_position(0);
        let mut lines = ReaderBuilder::new();
        lines.has_headers(false).flexible(true).delimiter(self.separator).trim(Trim::All);
        lines.from_reader(self)
    }
}

impl io::Read for Spreadsheet {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.text.read(buffer)
    }
}

impl Encoding {
    /// Reads the line with the number `line`, up to and including the first CR, LF or NUL.
    fn read_line(self, file: &mut dyn BufRead, line: u64) -> Result<String, TextError> {
        let Self::Utf16(unit) = self else {
            let mut bytes = Vec::new();
            while !bytes.last().is_some_and(ends_line)
                && let Some(part) = file.fill_buf()?.split_inclusive(ends_line).next()
            {
                let len = part.len();
                bytes.extend_from_slice(part);
                file.consume(len);
            }
            return String::from_utf8(bytes).map_err(|_| TextError::NotUtf8 { line });
        };
        let (mut bytes, mut units) = (file.bytes(), Vec::new());
        while !units.last().is_some_and(ends_line)
            && let Some(first) = bytes.next()
        {
            units.push(unit([first?, bytes.next().ok_or(TextError::NotUtf16)??]));
        }
        String::from_utf16(&units).map_err(|_| TextError::NotUtf16)
    }
}

/// Returns `true` for CR and LF, and for NUL, so that a binary file is not read to its end.
fn ends_line<T: From<u8> + PartialEq>(unit: &T) -> bool {
    *unit == b'\r'.into() || *unit == b'\n'.into() || *unit == 0.into()
}

/// Returns the separator of cells, unless the line is blank. Spreadsheets write semicolons in locales
/// with a decimal comma.
fn separator_of(line: &str) -> Option<u8> {
    let found = b",;\t".iter().copied().find(|separator| line.as_bytes().contains(separator));
    (!line.trim().is_empty()).then(|| found.unwrap_or(b','))
}

/// Sets `opened` to `line` at each quote in its `text` that opens a cell, and clears it at each that
/// closes one.
fn track_quotes(text: &str, line: u64, separator: Option<u8>, opened: &mut Option<u64>) {
    let mut is_first = true;
    for byte in text.bytes() {
        // A doubled quote in quotes closes and opens them again.
        let is_quote = byte == b'"' && (opened.is_some() || is_first);
        if is_quote {
            *opened = opened.xor(Some(line));
        }
        is_first = is_quote || Some(byte) == separator;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(file: &[u8]) -> Result<String, String> {
        // A pipe can end a read at any byte.
        let copy = Spreadsheet::decode(&mut io::BufReader::with_capacity(1, file));
        let lines = copy.map(Spreadsheet::into_lines).map_err(|error| error.to_string())?;
        Ok(io::read_to_string(lines.into_inner()).unwrap())
    }

    #[test]
    fn reads_utf_8_and_marked_utf_16() {
        let text = "user\tuses\r\nJ\u{fc}rgen \u{1f600}\t3\r\n";
        let encoded = |unit: fn(u16) -> [u8; 2], mark: &[u8]| {
            let units = text.encode_utf16().flat_map(unit);
            mark.iter().copied().chain(units).collect::<Vec<_>>()
        };
        let little = encoded(u16::to_le_bytes, b"\xff\xfe");
        let big = encoded(u16::to_be_bytes, b"\xfe\xff");
        let marked = [b"\xef\xbb\xbf", text.as_bytes()].concat();
        for file in [&little, &big, &marked, &text.as_bytes().to_vec()] {
            assert_eq!(decode(file), Ok(text.replace('\r', "")));
        }
        assert_eq!(decode(&little[..little.len() - 1]), Err(TextError::NotUtf16.to_string()));
    }

    #[test]
    fn names_what_is_wrong_with_the_encoding() {
        for (file, message) in [
            (&b"user\nj\xfcrgen\n"[..], "line 2 is not UTF-8"),
            (b"user\nalice\0\n", "line 2 has a NUL character"),
            (b"u\0s\0e\0r\0\n\0", "line 1 has a NUL character"),
            (b"\xff\xfe\x00\xd8", "it begins like UTF-16, but is none"),
        ] {
            assert_eq!(decode(file).unwrap_err(), message);
        }
    }

    #[test]
    fn stops_reading_at_its_limit() {
        let decode = |file: &mut dyn BufRead| Spreadsheet::decode_up_to(file, 11).map(|_| ());
        assert!(decode(&mut &b"user\nalice\n"[..]).is_ok());
        assert!(matches!(decode(&mut &b"user\nalice\nb"[..]), Err(TextError::TooLong)));
        let mut endless = io::BufReader::new(io::repeat(b'a'));
        assert!(matches!(decode(&mut endless), Err(TextError::TooLong)));
    }

    #[test]
    fn stops_reading_at_the_first_nul() {
        let mut file = io::BufReader::new(io::repeat(0).take(1_000_000));
        assert!(matches!(Spreadsheet::decode(&mut file), Err(TextError::Nul { line: 1 })));
        assert!(file.get_ref().limit() > 0);
    }

    #[test]
    fn accepts_closed_quotes_and_quotes_inside_of_a_cell() {
        for text in
            ["user\n\"al\n\nice\"\n", "user\nal\"ice\n", "user\n\"al\"\"ice\"\n", "\"user\"\na\n"]
        {
            assert_eq!(decode(text.as_bytes()).as_deref(), Ok(text));
        }
    }
}
