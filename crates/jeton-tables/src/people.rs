//! Separates the people of a table from its other lines, which get no link.
//!
//! A line that is certainly no person is passed over. A doubtful line is refused, so that the
//! administrator decides.

use jeton_api::names::cleaned;
use jeton_api::texts::cell::without_apostrophe;

use super::account_state::{AccountColumns, DirectoryEntry};
use super::appearance::{Appearance, CellAddress, CellOrigin};
use super::cell_rows::{TableLine, TableLines};
use super::column_names::{is_in, is_known, key};
use super::excerpts::excerpt;
use super::table_error::TableError;

/// The labels of a row of totals in Excel and LibreOffice, as [`key`] returns them.
const TOTALS: &str = "total totals grandtotal subtotal sum count summe gesamt gesamtsumme \
    gesamtergebnis ergebnis zwischensumme insgesamt anzahl totalg\u{e9}n\u{e9}ral somme totale \
    totaal totalgeneral suma summa razem \u{438}\u{442}\u{43e}\u{433}\u{43e} \u{5408}\u{8a08} \
    \u{5408}\u{8ba1}";

/// What a footer counts, as in `2 rows in set`.
const COUNTED: &str = "row rows record records user users entries people zeile zeilen";

/// What stands in a cell for a missing value.
const MISSING: [&str; 8] = ["NULL", "\\N", "(null)", "<null>", "None", "NaN", "n/a", "N/A"];

/// What a line of a table is.
pub(super) enum LineKind {
    Person,
    /// A group in the export of a directory.
    Group,
    /// A line that is passed over, with its description.
    Other(&'static str),
    /// A line whose name may not be a user's, with the reason.
    Doubtful(String),
    /// A line whose cells may not fit the header, with the reason.
    Misfit(String),
}

/// The lines below the header, without blank ones and rules.
pub(super) struct People<'a> {
    lines: TableLines<'a>,
    /// The names of the columns; empty without a header.
    header: &'a [String],
    user: usize,
    accounts: &'a AccountColumns,
    appearance: &'a Appearance,
    /// Whether the names so far have blanks; `None` before the first.
    names_have_blanks: Option<bool>,
}

impl<'a> People<'a> {
    pub(super) const fn new(
        lines: TableLines<'a>,
        header: &'a [String],
        user: usize,
        accounts: &'a AccountColumns,
        appearance: &'a Appearance,
    ) -> Self {
        Self { lines, header, user, accounts, appearance, names_have_blanks: None }
    }

    fn kind(&mut self, line: &TableLine<'_>, is_after_gap: bool) -> LineKind {
        let user = line.cell(Some(self.user));
        let first = line.filled().next().unwrap_or_default();
        let is_alone = line.filled().count() == 1;

        // A first column may have a number such as `#1001`, an error such as `#N/A`, or a type.
        let is_number =
            first.strip_prefix('#').is_some_and(is_number) && first != user && !is_alone;
        let is_value = is_number || is_error(first) || first.starts_with("#microsoft.graph.");
        if is_comment(line.cell(Some(0))) && !is_value {
            return LineKind::Other("a comment");
        }
        if let Some(kind) = self.as_header(line) {
            return kind;
        }

        let has_only_numbers =
            || line.filled().skip(1).all(|cell| !cell.contains(char::is_alphabetic));
        if (is_alone && is_count(first))
            || (is_total(first) && has_only_numbers())
            || is_total(user)
        {
            return LineKind::Other("a total");
        }
        match self.accounts.entry(line) {
            DirectoryEntry::Group => return LineKind::Group,
            DirectoryEntry::Other => return LineKind::Other("not a user's account"),
            DirectoryEntry::Person => {}
        }

        let name = user_name(user);
        if line.cells.len() == 1 && !line.text.contains('"') && name.contains([';', '\t', '|']) {
            return LineKind::Misfit(format!(
                "`{}` looks like several cells, with a separator other than the first line's",
                excerpt(name)
            ));
        }
        // In a table of one column, such a line may as well be a user with an odd name.
        if is_alone
            && self.header.len() > 1
            && first == user
            && first.contains(": ")
            && is_remark(first)
        {
            return LineKind::Other("not a person");
        }
        if let Some(doubt) = self.doubt(name, line, is_after_gap) {
            return LineKind::Doubtful(format!("`{}` {doubt}", excerpt(name)));
        }
        self.names_have_blanks = Some(name.contains(' ') || self.names_have_blanks == Some(true));
        LineKind::Person
    }

    /// Returns why `name` may not be a user's name.
    fn doubt(&self, name: &str, line: &TableLine<'_>, is_after_gap: bool) -> Option<&'static str> {
        let is_alone = line.filled().count() == 1;
        let is_quoted = line.text.contains('"');
        let doubt = if MISSING.contains(&name) || is_error(name) || is_punctuation(name) {
            "stands for a missing value"
        } else if name.starts_with('#') {
            "looks like a comment"
        } else if name.ends_with("...") || name.ends_with('\u{2026}') {
            "is cut off"
        } else if name.split_once("E+").is_some_and(|(digits, _)| is_decimal(digits)) {
            "is a number that a spreadsheet has rounded"
        } else if name.starts_with("X'") && name.ends_with('\'') {
            "is a name that csvde has written in hexadecimal; export with `csvde -u`"
        } else if is_alone && !is_quoted && self.is_sentence(name, is_after_gap) {
            "looks like a remark; if it is a user, put it in double quotes"
        } else {
            return None;
        };
        Some(doubt)
    }

    fn is_sentence(&self, text: &str, is_after_gap: bool) -> bool {
        if text.ends_with(':') || text.contains(": ") {
            return true;
        }
        let Some((start, last_word)) = text.rsplit_once(' ') else { return false };
        let ends_unlike_a_name = last_word.starts_with(char::is_numeric)
            || (start.contains(' ') && last_word.starts_with(char::is_lowercase));
        self.names_have_blanks == Some(false) && (is_after_gap || ends_unlike_a_name)
    }

    /// Returns `true` if the line shows nothing. A formula without a result may show a user.
    fn is_blank(&self, line: &TableLine<'_>) -> bool {
        let user = CellAddress { line: line.number, column: self.user };
        line.filled().next().is_none() && self.appearance.origin(user) != CellOrigin::MissingResult
    }

    /// Recognizes the header of a second table, as `cat a.csv b.csv` leaves it.
    fn as_header(&self, line: &TableLine<'_>) -> Option<LineKind> {
        let first = line.filled().next()?;
        if first.len() <= 5 && first.to_ascii_lowercase().starts_with("sep=") {
            return Some(LineKind::Other("a header"));
        }

        let named = self.header.iter().filter(|name| !name.is_empty());
        let same = |cell: &str, name: &str| cell.eq_ignore_ascii_case(name);
        let user = self.header.get(self.user).map_or("user", String::as_str);
        if !line.filled().any(|cell| same(cell, user) || same(cell, "username")) {
            return None;
        }

        let mut pairs = line.cells.iter().zip(self.header);
        if !self.header.is_empty()
            && line.filled().count() == named.clone().count()
            && pairs.all(|(cell, name)| same(cell, name))
        {
            return Some(LineKind::Other("the header again"));
        }

        let is_name =
            |cell: &&str| is_known(&key(cell)) || named.clone().any(|name| same(cell, name));
        let names = line.filled().take(100).filter(is_name).count();
        (names * 2 > line.filled().take(100).count())
            .then(|| LineKind::Misfit("it looks like the header of another table".to_owned()))
    }
}

impl<'a> Iterator for People<'a> {
    type Item = Result<(TableLine<'a>, LineKind), TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        let mut is_after_gap = false;
        loop {
            let line = match self.lines.next()? {
                Ok(line) => line,
                Err(error) => return Some(Err(error)),
            };
            if !self.is_blank(&line) && !is_rule(line.text) {
                let kind = self.kind(&line, is_after_gap);
                return Some(Ok((line, kind)));
            }
            is_after_gap = true;
        }
    }
}

/// Returns the name in a cell, without what keeps a spreadsheet from evaluating it: an apostrophe,
/// or `="007"`. A pasted `Name <ADDRESS>` stands for the address, and a `,` or `;` at the end is left
/// over from a list.
pub(super) fn user_name(cell: &str) -> &str {
    let formula = cell.strip_circumfix("=\"", '"');
    let name = formula.filter(|text| !text.contains('"'));
    cleaned(name.unwrap_or_else(|| without_apostrophe(cell)))
}

/// Returns `true` if a cell is empty, or stands for a missing value.
pub(super) fn is_blank(cell: &str) -> bool {
    ["", "-", "\u{2013}", "\u{2014}", "null"].contains(&cell) || MISSING.contains(&cell)
}

/// Returns `true` for a text that can be neither the name nor the address of a person: it has several
/// words, and a digit or a colon, or more words than a name has.
pub(super) fn is_remark(text: &str) -> bool {
    const NAME_WORDS_MAX: usize = 6;
    let words = text.split_whitespace().count();
    let has_figure = text.contains(|c: char| c == ':' || c.is_ascii_digit());
    !text.contains('@') && (words > NAME_WORDS_MAX || (words > 1 && has_figure))
}

/// Returns `true` if the first cell of a line makes it a comment.
pub(super) fn is_comment(cell: &str) -> bool {
    ["#", "//", "-- ", ";"].iter().any(|start| cell.starts_with(start))
}

/// Returns `true` for a line that only draws a table, such as `+----+----+` or a fence of Markdown.
pub(super) fn is_rule(line: &str) -> bool {
    if line.starts_with("```") {
        return true;
    }
    let is_box = |c: char| matches!(c, '\u{2500}'..='\u{257f}');
    line.chars().all(|c| is_box(c) || "-=+|:,; \t".contains(c))
        && (line.contains("--") || line.contains("==") || line.contains('\u{2500}'))
}

fn is_punctuation(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| "-_.?*\"'\u{2013}\u{2014}".contains(c))
}

/// Returns `true` for the result of a formula that failed, such as `#N/A` or `#REF!`.
fn is_error(cell: &str) -> bool {
    cell.strip_prefix('#').is_some_and(|word| {
        ["N/A", "NV"].contains(&word)
            || (word.ends_with(['!', '?'])
                && !word.contains(|c: char| c.is_lowercase() || c == ' '))
    })
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_decimal(text: &str) -> bool {
    text.split(['.', ',']).all(is_number)
}

/// Returns `true` for a database's footer, such as `(2 rows)` or `2 rows in set (0.00 sec)`.
fn is_count(cell: &str) -> bool {
    let mut words = cell.trim_start_matches('(').split(' ');
    let is_bracketed = cell.starts_with('(') && cell.ends_with(')');
    words.next().is_some_and(is_decimal)
        && words.next().is_some_and(|word| is_bracketed || is_in(COUNTED, &key(word)))
}

/// Returns `true` for a label such as `Total`, `TOTAL:` or `Total: 12 users`. A name in lower
/// case, such as `sum`, is a person's.
fn is_total(cell: &str) -> bool {
    if cell.starts_with(char::is_lowercase) && !cell.starts_with("total") {
        return false;
    }
    let label = cell.split([':', '(']).next().unwrap_or(cell);
    let label = label
        .rsplit_once(' ')
        .filter(|(_, last)| is_number(last) || is_in(COUNTED, &key(last)))
        .map_or(label, |(label, _)| label);
    is_in(TOTALS, &key(label))
}
