//! Why a table is refused, and the limits of tables.

use std::{fmt, io};

use jeton_api::json::staff::{ColumnQuestion, LIST_LEN_MAX, QuestionKind, STAFF_MAX};
use jeton_core::problem::Problem;
use jeton_core::text::encoding::EncodingError;
use jeton_core::text::shell;
use thiserror::Error;

use super::appearance::CellAddress;
use super::excerpts::{excerpt, listed};
use super::leaver_question::LeaverQuestion;
use super::option_style::OptionStyle;

/// The most bytes of a table, which is held in memory, and of an unpacked workbook: a million lines
/// with a name and an address, or 100,000 of a directory's export with all its columns.
pub(super) const LEN_MAX: usize = 64 << 20;

/// The most bytes of a line. A cell may hold a photograph.
pub(super) const LINE_LEN_MAX: usize = 8 << 20;

/// The most lines, as in Excel and LibreOffice.
pub(super) const LINES_MAX: usize = 1 << 20;

/// The most cells of a line, as in Excel and LibreOffice.
pub(super) const CELLS_MAX: usize = 1 << 14;

/// Maximum number of columns, without the empty cells that spreadsheets write at the end of a line.
/// Each column is surveyed, and copied beside each link.
pub(super) const COLUMNS_MAX: usize = 1_000;

/// The most files in a workbook. One with a hundred sheets has some hundred.
pub(super) const PARTS_MAX: usize = 2_000;

/// The most bytes of a workbook's part that is neither a sheet nor its texts, such as the styles.
pub(super) const MINOR_PART_LEN_MAX: usize = 8 << 20;

/// The most tags of the styles, and the most bytes of one. calamine copies a font into each style
/// that uses it. Excel allows 65,490 styles.
pub(super) const STYLE_TAGS_MAX: usize = 100_000;
pub(super) const STYLE_TAG_LEN_MAX: usize = 2_048;

/// Maximum number of shared strings, which calamine holds in memory. The cells that use this many
/// would not fit into [`LEN_MAX`].
pub(super) const STRINGS_MAX: usize = 2_000_000;

/// Maximum depth of XML elements. The parser keeps the name of each open element.
pub(super) const DEPTH_MAX: usize = 100;

/// The limit that a workbook exceeds.
#[derive(Clone, Copy, Debug, Error)]
pub(super) enum WorkbookLimit {
    #[error("it has more parts than the limit of {PARTS_MAX}")]
    Parts,
    #[error("it has more sheets than the limit of {PARTS_MAX}")]
    Sheets,
    #[error("it unpacks to more than the limit of {} MiB", LEN_MAX >> 20)]
    Unpacked,
    #[error("its cells exceed the limit of {} MiB", LEN_MAX >> 20)]
    Cells,
    #[error("its styles or names exceed the limit of {} MiB", MINOR_PART_LEN_MAX >> 20)]
    MinorPart,
    #[error("its styles exceed the limit of {STYLE_TAGS_MAX} tags of {STYLE_TAG_LEN_MAX} bytes")]
    Styles,
    #[error("it has more shared strings than the limit of {STRINGS_MAX}")]
    Strings,
    #[error("its XML is nested deeper than the limit of {DEPTH_MAX} elements")]
    Depth,
}

/// The number of errors, names or lines that a message has. Further ones are only counted.
const NAMED_MAX: usize = 5;

/// The most characters of the reason why a cell is refused, which may repeat the cell.
const REASON_LEN_MAX: usize = 300;

const HINT: &str = "the header names the columns: user, and optionally profile_type, expires, \
                    uses, network and access_until";

/// Why a table was rejected.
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
    #[error("it has {count} columns, more than the limit of {COLUMNS_MAX}")]
    TooManyColumns { count: usize },
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    #[error("line {line} has a NUL character")]
    Nul { line: u64 },
    #[error("it is {0}, which jeton does not read")]
    Format(&'static str),
    #[error("it is JSON, which jeton does not read")]
    Json,
    #[error("cell {0} {problem}", problem = CellProblem::MissingResult)]
    MissingResult(CellAddress),
    #[error("the workbook is damaged: {0}")]
    Workbook(String),
    #[error("the workbook is too large: {0}")]
    LargeWorkbook(WorkbookLimit),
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
    #[error(
        "the column `{}` seems to have display names, such as `{}`; the user names may be in {}",
        excerpt(column),
        excerpt(example),
        listed(candidates)
    )]
    DisplayNames { column: String, example: String, candidates: Vec<String> },
    #[error("line {line} looks like a person, so the header is missing; it has {}", listed(cells))]
    NoHeader { line: u64, cells: Vec<String> },
    #[error("line {line}, `{}`, may be a header or a user", excerpt(text))]
    HeaderOrUser { line: u64, text: String },
    #[error("line {line} has the column `{name}`: did you mean `{column}`?")]
    MisspelledColumn { line: u64, name: String, column: &'static str },
    #[error("line {line} has the column `{}` twice", excerpt(column))]
    RepeatedColumn { line: u64, column: String },
    #[error("{}", .0.joined("; "))]
    Lines(FirstFew<LineError>),
    /// With the lines that were passed over.
    #[error("the table lists no users{}", .0.remark("; skipped").unwrap_or_default())]
    NoPerson(FirstFew<String>),
    #[error("the table lists groups, but no users")]
    OnlyGroups,
    #[error("the table has no column `{}`; it has {}", excerpt(wanted), listed(columns))]
    NoColumn { wanted: String, columns: Vec<String> },
    #[error("{0}")]
    Question(LeaverQuestion),
    /// An error that an option removes, and the question that would come after it.
    #[error("{0}. jeton also {1}")]
    WithQuestion(Box<Self>, LeaverQuestion),
    #[error(
        "cannot tell whether the future dates under {}, such as `{example}`, are last days of access",
        listed(columns)
    )]
    FutureDates { columns: Vec<String>, example: String },
    /// Each example is a cell of `column`.
    #[error("the table seems to list current staff as well as leavers: {staff}, but {leaver}")]
    WholeExport { column: String, staff: String, leaver: String },
    #[error("the value `{}` is given both as active and as leaving", excerpt(.0))]
    ActiveAndLeaving(String),
    #[error("line {line} has the name `{}`, with a domain", excerpt(name))]
    WindowsDomain { line: u64, name: String },
    /// An error about the header of the table for `jeton device assign`.
    #[error(transparent)]
    OfOwners(Box<Self>),
    #[error("the list has only disabled accounts")]
    NoStaff,
    #[error("the list has {count} {what}, more than the limit of {STAFF_MAX}")]
    TooManyPeople { count: usize, what: &'static str },
    #[error("the names and addresses of the list exceed the limit of {} MiB", LIST_LEN_MAX >> 20)]
    LongNames,
}

/// Why a cell of a workbook cannot be read as a spreadsheet shows it.
#[derive(Clone, Copy, Debug, Error)]
pub(super) enum CellProblem {
    #[error("has a formula without a stored result")]
    MissingResult,
    #[error("is merged with a cell of another column")]
    MergedAcross,
    #[error("is merged with the cell above it, but each row needs a user of its own")]
    MergedDown,
    #[error("has a number format that may show something other than its stored value")]
    Format,
    #[error("is a date, not a name")]
    DateAsName,
}

/// The error of a line, or of one of its cells.
#[derive(Debug, Error)]
pub(super) struct LineError {
    line: u64,
    column: Option<String>,
    what: String,
    /// The hint, if the cell itself is not the cause.
    hint: Option<String>,
}

/// The first items of a list for a message, and the number of the others.
#[derive(Debug)]
pub(super) struct FirstFew<T> {
    named: Vec<T>,
    more: usize,
}

fn future_dates_hint(columns: &[String], style: OptionStyle) -> String {
    let [naming, ignoring] = ["leaving-date-column", "ignore-column"].map(|name| {
        style.given(&Vec::from_iter(columns.iter().map(|column| (name, column.as_str()))))
    });
    format!(
        "add {naming} to end each user's access after that day, or {ignoring} if the dates mean \
         something else"
    )
}

fn user_column_hint(style: OptionStyle) -> String {
    format!("choose the column of the VPN's user names with {}", style.with("user-column", "NAME"))
}

fn whole_export_hint(column: &str) -> String {
    format!(
        "`jeton user sync FILE` blocks only the leavers of such a list. If everyone in the table has \
         left, add `{}`",
        shell::option("--ignore-column", column)
    )
}

impl TableError {
    #[expect(clippy::too_many_lines, reason = "it has one short arm for each error")]
    pub(super) fn hint(&self, style: OptionStyle) -> String {
        let hint = match self {
            Self::Read(_) if style == OptionStyle::Settings => "check the export, and `staff.file`",
            Self::Read(_) => "name a readable file, or `-` for stdin",
            Self::TooLong | Self::TooManyLines | Self::LargeWorkbook(_) => {
                "split the table, or export fewer columns"
            }
            Self::TooManyColumns { .. } => "export fewer columns",
            Self::LineTooLong { .. } | Self::TooManyCells { .. } => {
                "check that this is the right file, and that it has its line ends"
            }
            Self::Encoding(_) | Self::Nul { .. } => {
                "save it as `CSV UTF-8`, which spreadsheets offer as well as plain CSV, or as .xlsx; in \
                 PowerShell, add `-Encoding UTF8`"
            }
            Self::Format(_) | Self::Workbook(_) => {
                "save it as .xlsx without a password, or as `CSV UTF-8`"
            }
            Self::Worksheet { .. } => {
                &format!("choose a sheet of the workbook with {}", style.with("worksheet", "NAME"))
            }
            Self::OpenQuote { .. } | Self::TextAfterQuote { .. } => {
                "close it, or double a quote that is part of the text"
            }
            Self::Misaligned { .. } => "export the table as CSV",
            Self::Json => {
                "export the users as CSV, or convert the file with `jq` and its filter @csv"
            }
            Self::MissingResult(_) => CellProblem::MissingResult.hint(),
            Self::DisplayNames { .. } => &user_column_hint(style),
            Self::NoHeader { .. } => &format!(
                "add a first line that names the columns, such as `user,email,enabled`, or give {} \
                 and {}",
                style.switch("no-header"),
                style.with("user-column", "NUMBER")
            ),
            Self::OnlyGroups => "export the members of a group instead",
            Self::NoPerson(_) => "each user needs a line below the header",
            Self::NoUser { .. } | Self::SeveralUsers { .. } | Self::HeaderOrUser { .. } => {
                let (column, switch) = (user_column_hint(style), style.switch("no-header"));
                return format!("{column}; if the header is missing, give {switch}");
            }
            Self::MisspelledColumn { .. } => {
                "correct the name of the column, or choose a clearly different name if it means \
                 something else"
            }
            Self::Lines(errors) => {
                let hint = errors.named.first().and_then(|error| error.hint.as_deref());
                hint.unwrap_or("correct the cell; `jeton mint --help` describes the values")
            }
            Self::Empty | Self::RepeatedColumn { .. } => HINT,
            Self::NoColumn { .. } => "name a column by its heading, or by its number",
            Self::Question(question) => return question.hint(style),
            Self::WithQuestion(error, question) => {
                return format!("{}. Also {}", error.hint(style), question.hint(style));
            }
            Self::FutureDates { columns, .. } => return future_dates_hint(columns, style),
            Self::WholeExport { column, .. } => return whole_export_hint(column),
            Self::ActiveAndLeaving(_) => &format!(
                "give each value either to {} or to {}",
                style.name("active"),
                style.name("leaving")
            ),
            Self::WindowsDomain { .. } => {
                &format!("if the VPN's users have no domain, add {}", style.switch("drop-domain"))
            }
            Self::OfOwners(_) => {
                "edit only the column `user` of `jeton device list --unassigned --format csv`"
            }
            Self::NoStaff => "export all current staff",
            Self::TooManyPeople { .. } | Self::LongNames => {
                "export only the people who may use the VPN"
            }
        };
        hint.to_owned()
    }

    /// Returns the columns to choose from, if the error is about the column of the users.
    pub(super) fn user_candidates(&self) -> Option<&[String]> {
        if let Self::NoUser { columns, .. }
        | Self::SeveralUsers { columns, .. }
        | Self::DisplayNames { candidates: columns, .. } = self
        {
            return Some(columns);
        }
        None
    }

    /// Returns the questions whose answers remove this error.
    pub(super) fn into_questions(self) -> Vec<ColumnQuestion> {
        let only = |kind, values| vec![ColumnQuestion { kind, column: String::new(), values }];
        if let Some(columns) = self.user_candidates() {
            only(QuestionKind::User, columns.to_vec())
        } else if let Self::HeaderOrUser { text, .. } = self {
            only(QuestionKind::Header, vec![text])
        } else if let Self::WindowsDomain { name, .. } = self {
            only(QuestionKind::Domain, vec![excerpt(&name)])
        } else if let Self::Question(question) = self {
            question.into_api()
        } else if let Self::WithQuestion(error, question) = self {
            error.into_questions().into_iter().chain(question.into_api()).collect()
        } else {
            Vec::new()
        }
    }
}

impl CellProblem {
    /// Returns the error for the cell at `address`, in the column named `column`.
    pub(super) fn at(self, address: CellAddress, column: &str) -> LineError {
        LineError::in_cell(address.line, column, &format!("cell {address} {self}"))
            .with_hint(self.hint())
    }

    const fn hint(self) -> &'static str {
        match self {
            Self::MissingResult => {
                "open the workbook in a spreadsheet, recalculate it, and save it"
            }
            Self::MergedAcross | Self::MergedDown => {
                "unmerge the cells, or delete the row if it is not a person"
            }
            Self::Format | Self::DateAsName => "format the cell as text, and type its value again",
        }
    }
}

impl LineError {
    pub(super) fn in_line(line: u64, what: String) -> Self {
        Self { line, column: None, what, hint: None }
            .with_hint("correct the line, or remove it if it is not a person")
    }

    pub(super) fn in_cell(line: u64, column: &str, reason: &impl fmt::Display) -> Self {
        let what = reason.to_string().chars().take(REASON_LEN_MAX).collect();
        Self { line, column: Some(excerpt(column)), what, hint: None }
    }

    pub(super) fn with_hint(self, hint: &str) -> Self {
        Self { hint: Some(hint.to_owned()), ..self }
    }

    /// Returns the column and the reason, for a message that states the line itself.
    pub(super) fn without_line(&self) -> String {
        let column = self.column.as_ref().map(|column| format!("in the column `{column}`, "));
        column.unwrap_or_default() + &self.what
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

impl<T: fmt::Display> FromIterator<T> for FirstFew<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut few = Self::default();
        few.extend(items);
        few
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

    pub(super) fn extend(&mut self, items: impl IntoIterator<Item = T>) {
        for item in items {
            self.add(|| item);
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    /// Returns `text` and the items after it, if there are any.
    pub(super) fn remark(&self, text: &str) -> Option<String> {
        (!self.is_empty()).then(|| format!("{text}: {}", self.joined(", ")))
    }

    /// Returns [`FirstFew::remark`] as a warning.
    pub(super) fn warning(&self, text: &str) -> Option<String> {
        self.remark(text).map(warning)
    }

    fn joined(&self, separator: &str) -> String {
        let more = (self.more > 0).then(|| format!("and {} more", self.more));
        self.named.iter().map(T::to_string).chain(more).collect::<Vec<_>>().join(separator)
    }
}

/// Returns the remark that warns of `cause`.
pub(super) fn warning(cause: String) -> String {
    Problem::warning(cause).to_remark()
}
