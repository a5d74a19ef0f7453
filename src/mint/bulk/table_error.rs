//! Why a table is refused, and the limits of tables.

use std::{fmt, io};

use thiserror::Error;

/// The most bytes of a table, which is held in memory, and of an unpacked workbook: a million lines
/// with a name and an address, or 100,000 of a directory's export with all its columns.
pub(super) const LEN_MAX: usize = 64 << 20;

/// The most bytes of a line. A cell may hold a photograph.
pub(super) const LINE_LEN_MAX: usize = 8 << 20;

/// The most lines, as in Excel and LibreOffice.
pub(super) const LINES_MAX: usize = 1 << 20;

/// The most cells of a line, as in Excel and LibreOffice.
pub(super) const CELLS_MAX: usize = 1 << 14;

/// The number of errors, names or lines that a message has. Further ones are only counted.
const NAMED_MAX: usize = 5;

/// The most columns that a message lists.
const LISTED_MAX: usize = 40;

/// The most characters of a cell that a message repeats.
const EXCERPT_LEN_MAX: usize = 60;

const HINT: &str = "the header names the columns: user, and optionally profile_type, expires, uses \
                    and network";

/// Why a file of orders was rejected.
#[derive(Debug, Error)]
pub(super) enum TableError {
    #[error("cannot be read")]
    Read(#[from] io::Error),
    #[error("larger than the limit of {} MiB", LEN_MAX >> 20)]
    TooLong,
    #[error("line {line} is longer than the limit of {} MiB", LINE_LEN_MAX >> 20)]
    LineTooLong { line: u64 },
    #[error("more lines than the limit of {LINES_MAX}")]
    TooManyLines,
    #[error("line {line} has more cells than the limit of {CELLS_MAX}")]
    TooManyCells { line: u64 },
    #[error("line {line} is not UTF-8")]
    NotUtf8 { line: u64 },
    #[error("it begins like UTF-16, but is none")]
    NotUtf16,
    #[error("line {line} has a NUL character")]
    Nul { line: u64 },
    #[error("it is {0}, which jeton does not read")]
    Format(&'static str),
    #[error("the workbook is damaged: {0}")]
    Workbook(String),
    #[error("the workbook is too large: {0}")]
    LargeWorkbook(&'static str),
    #[error("{what}; its sheets are {}", listed(sheets))]
    Worksheet { what: &'static str, sheets: Vec<String> },
    #[error("line {line} has an opening quote without a closing one")]
    OpenQuote { line: u64 },
    #[error("the quote that line {opened} opens ends in line {line}, but more text follows it")]
    TextAfterQuote { opened: u64, line: u64 },
    #[error("line {line} is not aligned with the columns of the header")]
    Misaligned { line: u64 },
    #[error("empty: the line with the names of the columns is missing")]
    Empty,
    #[error("line {line} has no column `{}`; it has {}", excerpt(wanted), listed(columns))]
    NoUser { line: u64, wanted: String, columns: Vec<String> },
    #[error(
        "line {line} has several columns that may be the user: {}. All its columns: {}",
        listed(candidates),
        listed(columns)
    )]
    SeveralUsers { line: u64, candidates: Vec<String>, columns: Vec<String> },
    #[error("line {line}, `{}`, may be a header or a user", excerpt(text))]
    HeaderOrUser { line: u64, text: String },
    #[error("line {line} has the column `{name}`: did you mean `{column}`?")]
    MisspelledColumn { line: u64, name: String, column: &'static str },
    #[error("line {line} has the column `{}` twice", excerpt(column))]
    RepeatedColumn { line: u64, column: String },
    #[error("{}", .0.joined("; "))]
    Lines(FirstFew<LineError>),
    #[error("there is no line after the first that names a user")]
    NoOrder,
}

/// The error of a line, or of one of its cells.
#[derive(Debug)]
pub(super) struct LineError {
    pub(super) line: u64,
    pub(super) column: Option<String>,
    pub(super) what: String,
    /// The hint, if the cell itself is not the cause.
    pub(super) hint: Option<String>,
}

/// The first items of a list for a message, and the number of the others.
#[derive(Debug)]
pub(super) struct FirstFew<T> {
    named: Vec<T>,
    more: usize,
}

impl TableError {
    pub(super) fn hint(&self) -> String {
        let hint = match self {
            Self::Read(_) => return "name a readable file, or `-` for stdin".to_owned(),
            Self::TooLong | Self::TooManyLines | Self::LargeWorkbook(_) => {
                "split the table, or export fewer columns"
            }
            Self::LineTooLong { .. } | Self::TooManyCells { .. } => {
                "check that this is the right file, and that it has its line ends"
            }
            Self::NotUtf8 { .. } | Self::NotUtf16 | Self::Nul { .. } => {
                "save it as `CSV UTF-8`, which spreadsheets offer beside plain CSV, or as .xlsx; in \
                 PowerShell, add `-Encoding UTF8`"
            }
            Self::Format(_) | Self::Workbook(_) => {
                "save it as .xlsx without a password, or as `CSV UTF-8`"
            }
            Self::Worksheet { .. } => "choose a sheet of the workbook with --worksheet NAME",
            Self::OpenQuote { .. } | Self::TextAfterQuote { .. } => {
                "close it, or double a quote that is part of the text"
            }
            Self::Misaligned { .. } => "export the table as CSV",
            Self::NoUser { .. } | Self::SeveralUsers { .. } | Self::HeaderOrUser { .. } => {
                "choose the column of the VPN's user names with --user-column NAME; if the header \
                 is missing, give --no-header"
            }
            Self::MisspelledColumn { .. } => {
                "correct its name, or rename it if it means another thing"
            }
            Self::Lines(errors) => {
                let hint = errors.named.first().and_then(|error| error.hint.as_deref());
                hint.unwrap_or("correct the cell; `jeton mint --help` describes the values")
            }
            Self::Empty | Self::RepeatedColumn { .. } | Self::NoOrder => HINT,
        };
        format!("{hint}; nothing was minted")
    }
}

impl fmt::Display for LineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.column {
            Some(column) => write!(f, "line {}, column `{column}`: {}", self.line, self.what),
            None => write!(f, "line {}: {}", self.line, self.what),
        }
    }
}

impl<T> Default for FirstFew<T> {
    fn default() -> Self {
        Self { named: Vec::new(), more: 0 }
    }
}

impl<T: fmt::Display> FirstFew<T> {
    /// Adds an item, which is only made if it is named.
    pub(super) fn add(&mut self, item: impl FnOnce() -> T) {
        if self.named.len() < NAMED_MAX {
            self.named.push(item());
        } else {
            self.more += 1;
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    /// Returns `text` and the items after it, if there are any.
    pub(super) fn remark(&self, text: &str) -> Option<String> {
        (!self.is_empty()).then(|| format!("{text}: {}", self.joined(", ")))
    }

    fn joined(&self, separator: &str) -> String {
        let more = (self.more > 0).then(|| format!("and {} more", self.more));
        self.named.iter().map(T::to_string).chain(more).collect::<Vec<_>>().join(separator)
    }
}

/// Returns the start of a text from the table, for a message.
pub(super) fn excerpt(text: &str) -> String {
    let mut characters = text.chars();
    let start: String = characters.by_ref().take(EXCERPT_LEN_MAX).collect();
    if characters.next().is_some() { start + "..." } else { start }
}

/// Returns the names of columns or sheets, for a message.
pub(super) fn listed(names: &[String]) -> String {
    let mut names = names.iter().filter(|name| !name.is_empty());
    let first = names.by_ref().take(LISTED_MAX).map(|name| format!("`{}`", excerpt(name)));
    let first = first.collect::<Vec<_>>().join(", ");
    match names.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
